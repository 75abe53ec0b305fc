package link

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"net"
	"regexp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
)

// NonceSize is the length of the random value that a keeper draws at its start, in bytes.
const NonceSize = 32

// Level is the highest level of a Task that this build can read. Keepers and agents of level 4 state no level.
const Level = 6

// ForLevel returns a Task without the fields that a keeper or an agent of that level would refuse.
func ForLevel(t fence.Task, level uint32) fence.Task {
	if level < 6 {
		t.BreakGlass = false
		t.FailoverAfter = 0
		t.Members = slices.Clone(t.Members)
		for i := range t.Members {
			t.Members[i].Keeper = ""
		}
	}
	if level < 5 {
		t.Planned, t.Maintenance, t.Urgent = false, time.Time{}, false
	}
	return t
}

// The limits of a Task.
const (
	maxTaskBytes = 8 << 10
	maxMembers   = 9
	maxText      = 300
	// lastSecond is the end of the year 9999. JSON can't express a later time.
	lastSecond = 253402300799
)

// Drivers write names and addresses into commands and settings, so both may contain only harmless characters.
var (
	label   = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
	address = regexp.MustCompile(`^[a-z0-9\[][-a-zA-F0-9_.:\]]*:[0-9]{1,5}$`)
)

// Content is what a server's signature covers.
type Content struct {
	Task fence.Task
	// Nonce is the random value of the keeper's process.
	Nonce []byte
	// Revision is the revision of the intent from which the server made the Task. It orders Tasks that have the same order.
	Revision uint64
}

// validate returns the first mistake in the content.
func (c Content) validate() error {
	t, o := c.Task, c.Task.Order
	_, named := t.Target()
	switch {
	case len(c.Nonce) != NonceSize:
		return fmt.Errorf("nonce: has %d bytes, but must have %d", len(c.Nonce), NonceSize)
	case !label.MatchString(o.Store):
		return fmt.Errorf("store: %.80q must be a DNS label", o.Store)
	case !label.MatchString(t.Driver):
		return fmt.Errorf("driver: %.80q must be a DNS label", t.Driver)
	case o.Action < fence.Fence || o.Action > fence.Unfence:
		return fmt.Errorf("action: %s must be Fence, CatchUp, Promote, Open or Unfence", o.Action)
	case o.Token == 0 && o.Action != fence.Open:
		return fmt.Errorf("token: must be above 0 for the action %s", o.Action)
	case o.Step < 0 || o.Step > math.MaxInt32:
		return fmt.Errorf("step: %d must be 0 to %d", o.Step, math.MaxInt32)
	case len(o.Switchover) > maxText || len(o.UID) > maxText:
		return fmt.Errorf("switchover: its name and its UID may each have at most %d bytes", maxText)
	case len(t.Members) > maxMembers:
		return fmt.Errorf("members: has %d entries, but may have at most %d", len(t.Members), maxMembers)
	case len(t.Others()) == len(t.Members):
		return fmt.Errorf("self: %.80q must be one of the members", t.Self)
	case o.Action == fence.Fence && o.Member != "":
		return fmt.Errorf("target: %.80q must be empty, because a Fence is for all members", o.Member)
	case o.Action != fence.Fence && !named:
		return fmt.Errorf("target: %.80q must be one of the members", o.Member)
	case t.Acknowledgements < 0 || t.Acknowledgements >= len(t.Members):
		return fmt.Errorf("acknowledgements: %d must be 0 to %d", t.Acknowledgements, len(t.Members)-1)
	case !t.Maintenance.IsZero() && (t.Maintenance.Unix() <= 0 || t.Maintenance.Unix() > lastSecond):
		return fmt.Errorf("maintenance: %s must be in the years 1970 to 9999", t.Maintenance)
	}
	for i, m := range t.Members {
		if !label.MatchString(m.Name) || i > 0 && m.Name <= t.Members[i-1].Name {
			return fmt.Errorf("members[%d].name: %.80q must be a DNS label, and sort after the name before it", i, m.Name)
		}
		if m.Keeper != "" && !isAddress(m.Keeper) {
			return fmt.Errorf("members[%d].keeper: %.80q must be host:port in lower case", i, m.Keeper)
		}
		if !isAddress(m.Address) {
			return fmt.Errorf("members[%d].address: %.80q must be host:port in lower case", i, m.Address)
		}
	}
	return nil
}

func isAddress(text string) bool {
	_, _, err := net.SplitHostPort(text)
	return err == nil && len(text) <= maxText && address.MatchString(text)
}

// encode returns the canonical bytes of the content.
func (c Content) encode() ([]byte, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	t, o := c.Task, c.Task.Order
	message := &keeperpb.Task{
		Nonce: c.Nonce, Revision: c.Revision, Store: o.Store, Self: t.Self, Action: o.Action.String(), Target: o.Member, Token: o.Token,
		Switchover: o.Switchover, SwitchoverUid: o.UID, Step: uint32(o.Step), Position: encodePosition(o.Position),
		Driver: t.Driver, Acknowledgements: uint32(t.Acknowledgements), HoldsPermit: t.HoldsPermit, Planned: t.Planned, Urgent: t.Urgent,
		BreakGlass: t.BreakGlass, FailoverAfterMs: uint32(t.FailoverAfter.Milliseconds()),
	}
	if !t.Maintenance.IsZero() {
		message.MaintenanceUnix = t.Maintenance.Unix()
	}
	for _, m := range t.Members {
		message.Members = append(message.Members, &keeperpb.Member{Name: m.Name, Address: m.Address, Keeper: m.Keeper})
	}
	return proto.MarshalOptions{Deterministic: true}.Marshal(message)
}

// Read returns the content of a signed Task without a check of its signature. An agent uses it to see what a server has signed. A keeper must
// use Verify.
func Read(signed *keeperpb.SignedTask) (Content, error) {
	data := signed.GetTask()
	if len(data) > maxTaskBytes {
		return Content{}, fmt.Errorf("task: has %d bytes, but may have at most %d", len(data), maxTaskBytes)
	}
	var m keeperpb.Task
	if err := proto.Unmarshal(data, &m); err != nil {
		return Content{}, fmt.Errorf("task: %w", err)
	}
	action, err := fence.ParseAction(m.GetAction())
	if err != nil {
		return Content{}, err
	}
	c := Content{Nonce: m.GetNonce(), Revision: m.GetRevision(), Task: fence.Task{
		Order: fence.Order{
			Store: m.GetStore(), Action: action, Member: m.GetTarget(), Token: m.GetToken(), Switchover: m.GetSwitchover(),
			UID: m.GetSwitchoverUid(), Step: int(m.GetStep()), Position: decodePosition(m.GetPosition()),
		},
		Self: m.GetSelf(), Driver: m.GetDriver(), Acknowledgements: int(m.GetAcknowledgements()), HoldsPermit: m.GetHoldsPermit(),
		Planned: m.GetPlanned(), Urgent: m.GetUrgent(), BreakGlass: m.GetBreakGlass(),
		FailoverAfter: time.Duration(m.GetFailoverAfterMs()) * time.Millisecond,
	}}
	if since := m.GetMaintenanceUnix(); since != 0 {
		c.Task.Maintenance = time.Unix(since, 0).UTC()
	}
	for _, member := range m.GetMembers() {
		c.Task.Members = append(c.Task.Members, fence.Member{Name: member.GetName(), Address: member.GetAddress(), Keeper: member.GetKeeper()})
	}
	canonical, err := c.encode()
	if err != nil {
		return Content{}, err
	}
	if !bytes.Equal(canonical, data) {
		return Content{}, errors.New("task: has unknown or repeated fields: run the same version of Pentad here as on the servers")
	}
	return c, nil
}

func encodePosition(p fence.Position) *keeperpb.Position {
	return &keeperpb.Position{Epoch: p.Epoch, Index: p.Index}
}

func decodePosition(p *keeperpb.Position) fence.Position {
	return fence.Position{Epoch: p.GetEpoch(), Index: p.GetIndex()}
}
