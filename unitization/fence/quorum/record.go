package quorum

import (
	"encoding/json"
	"fmt"

	"pentad.dev/pentad/unitization/fence"
)

// state is the state of the store. Under one token, it changes only in the order of the constants.
type state string

const (
	// closing: transactions that compare the key fail, but the writers may still have their role.
	closing state = "closing"
	closed  state = "closed"
	// opening: the role exists, but not all writers may have it yet.
	opening state = "opening"
	open    state = "open"
)

// maxRecord limits the value of the key, in bytes.
const maxRecord = 4096

// record is the value of the key. Applications read it, so its format is public (docs/guides/connect/stores/etcd.md).
type record struct {
	// Token is the highest token of all orders.
	Token uint64 `json:"token,string"`
	State state  `json:"state"`
	// Member is the center for which the store is open. It is empty if State is closed.
	Member string `json:"member,omitempty"`
	// Epoch is the token under which the store was last opened.
	Epoch uint64 `json:"epoch,string"`
	// Role lets the writers write under Epoch. It is empty if State is closed, and if no role is configured.
	Role string `json:"role,omitempty"`
}

// decodeRecord ignores unknown fields, because the keepers of one store are upgraded one by one.
func decodeRecord(value []byte) (r record, _ error) {
	if len(value) > maxRecord {
		return record{}, fmt.Errorf("it has %d bytes, but may have at most %d", len(value), maxRecord)
	}
	if err := json.Unmarshal(value, &r); err != nil {
		return record{}, err
	}
	switch {
	case r.State != closing && r.State != closed && r.State != opening && r.State != open:
		return record{}, fmt.Errorf("the state %q is unknown", r.State)
	case (r.State == closed) != (r.Member == ""):
		return record{}, fmt.Errorf("the state %s doesn't fit the member %q", r.State, r.Member)
	case r.Epoch > r.Token:
		return record{}, fmt.Errorf("the epoch %d is above the token %d", r.Epoch, r.Token)
	}
	return r, nil
}

// openedUnder reports whether an order with this token has begun to open the store.
func (r record) openedUnder(token uint64) bool {
	return r.Token == token && (r.State == opening || r.State == open)
}

// entry is the key as a linearizable read has found it. A missing key counts as closed, with the token 0.
type entry struct {
	record
	// modified is the revision of the key's last change, or 0 if the key is missing. revision is the revision of the whole store.
	modified, revision int64
	// clusterID and memberID identify the member that has answered.
	clusterID, memberID uint64
}

// position returns the revision of the fence while the store is closed. So all members report the same position, although users
// outside the fence may go on writing.
func (e entry) position() fence.Position {
	if e.State == closed && e.modified > 0 {
		return fence.Position{Epoch: e.Epoch, Index: uint64(e.modified)}
	}
	return fence.Position{Epoch: e.Epoch, Index: uint64(e.revision)}
}
