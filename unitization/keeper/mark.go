package keeper

import (
	"encoding/json"
	"errors"
	"fmt"

	"pentad.dev/pentad/unitization/fence"
)

// claim says whether an order may open the member.
type claim string

const (
	// claimUnknown: the driver has not seen the data folder yet.
	claimUnknown claim = ""
	// claimNone: the member is a standby.
	claimNone claim = "none"
	// claimAdopted: the member was a primary when the driver first saw it, and no order has opened it yet.
	claimAdopted claim = "adopted"
	// claimPrimary: an order has promoted or opened the member, and it has followed no other member since.
	claimPrimary claim = "primary"
)

// mark is the content of the token file: what a keeper must remember after a crash.
type mark struct {
	// Ordered says that Order is set. It is the newest order that the keeper has begun.
	Ordered bool        `json:"ordered,omitempty"`
	Order   markedOrder `json:"order,omitzero"`
	// Done says that the member has carried out Order at least once.
	Done  bool  `json:"done,omitempty"`
	Claim claim `json:"claim,omitempty"`
	// Late says that the keeper's first order opened the member under a token above 0. So this keeper has missed the switchover that chose
	// its member, and the machine may have been replaced.
	Late bool `json:"late,omitempty"`
	// Closed says that the member was closed for certain, and that the keeper has not begun to open it since.
	Closed bool `json:"closed,omitempty"`
	// Wrote says that the member was a primary, and has not rejoined yet. WroteUnder is its last token as a primary.
	Wrote      bool   `json:"wrote,omitempty"`
	WroteUnder uint64 `json:"wroteUnder,string,omitempty"`
	// Stray says that the member may have writes that no order allowed. StrayIn is the UID of the switchover whose order was in force then.
	Stray   bool   `json:"stray,omitempty"`
	StrayIn string `json:"strayIn,omitempty"`
	// Resolved says that an operator has decided about stray writes, and that the member has neither followed nor opened since.
	Resolved bool `json:"resolved,omitempty"`
	// Maintenance is the start of the member's maintenance in Unix seconds, or 0. Manual says that a server may have been started by hand: the
	// member has not carried out an order since its last maintenance ended.
	Maintenance int64 `json:"maintenance,omitempty"`
	Manual      bool  `json:"manual,omitempty"`
}

// markedOrder is the part of an order by which the keeper refuses older ones.
type markedOrder struct {
	Token  uint64       `json:"token,string"`
	UID    string       `json:"uid,omitempty"`
	Step   int          `json:"step,omitempty"`
	Action fence.Action `json:"action"`
	// Member is the member that the order names. A Fence names none.
	Member string `json:"member,omitempty"`
}

func marked(o fence.Order) markedOrder {
	return markedOrder{Token: o.Token, UID: o.UID, Step: o.Step, Action: o.Action, Member: o.Member}
}

func (o markedOrder) String() string {
	if o.Member == "" {
		return fmt.Sprintf("%s (token %d, step %d)", o.Action, o.Token, o.Step)
	}
	return fmt.Sprintf("%s of %s (token %d, step %d)", o.Action, o.Member, o.Token, o.Step)
}

func (m *mark) setStray(uid string) { m.Stray, m.StrayIn, m.Resolved = true, uid, false }
func (m *mark) clearStray()         { m.Stray, m.StrayIn, m.Resolved = false, "", false }

func (m mark) encode() ([]byte, error) { return json.Marshal(m) }

// decodeMark is the inverse of encode. A new token file has no data.
func decodeMark(data []byte) (m mark, err error) {
	if len(data) == 0 {
		return m, nil
	}
	if err := json.Unmarshal(data, &m); err != nil {
		return mark{}, err
	}
	switch m.Claim {
	case claimUnknown, claimNone, claimAdopted, claimPrimary:
	default:
		return mark{}, fmt.Errorf("the claim %q is unknown", m.Claim)
	}
	if !m.Ordered && m.Order != (markedOrder{}) {
		return mark{}, errors.New("it has an order, but says that it has none")
	}
	return m, nil
}
