package fence

import (
	"cmp"
	"fmt"
)

// Action is the kind of an Order.
type Action int

// The actions, in the order of a switchover. Status is no order: it only reads the member's state. Follow is no order either: it is
// what a member does when another one becomes the primary (Order.At).
const (
	Status Action = iota
	Fence
	CatchUp
	Promote
	Open
	Unfence
	Follow
)

var actions = [...]string{"Status", "Fence", "CatchUp", "Promote", "Open", "Unfence", "Follow"}

func (a Action) String() string {
	if a < 0 || int(a) >= len(actions) {
		return fmt.Sprintf("Action(%d)", int(a))
	}
	return actions[a]
}

// MarshalText returns the action's name, for status pages.
func (a Action) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (a *Action) UnmarshalText(text []byte) (err error) {
	*a, err = ParseAction(string(text))
	return err
}

// ParseAction is the inverse of String.
func ParseAction(s string) (Action, error) {
	for a, name := range actions {
		if s == name {
			return Action(a), nil
		}
	}
	return 0, fmt.Errorf("action: %q: must be one of %v", s, actions)
}

// Position says how far a member's data reaches. Positions are ordered by Epoch, then by Index.
type Position struct {
	// Epoch is the token with which the last entry was written. It is 0 if the store has none.
	Epoch uint64
	// Index is the number of entries, or a log sequence number.
	Index uint64
}

// Compare returns a negative number if p is before q, and a positive one if it is after.
func (p Position) Compare(q Position) int {
	if c := cmp.Compare(p.Epoch, q.Epoch); c != 0 {
		return c
	}
	return cmp.Compare(p.Index, q.Index)
}

// MarshalText returns the position as String does, for status pages.
func (p Position) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (p *Position) UnmarshalText(text []byte) error {
	if _, err := fmt.Sscanf(string(text), "%d.%d", &p.Epoch, &p.Index); err != nil {
		return fmt.Errorf("position %q: must be <epoch>.<index>: %w", text, err)
	}
	return nil
}

func (p Position) String() string { return fmt.Sprintf("%d.%d", p.Epoch, p.Index) }

// Order is a committed StoreOrder.
type Order struct {
	Store  string
	Action Action
	// Member is the center whose member acts. If it is empty, all members act.
	Member string
	// Token is the token that the member must store. It must refuse lower ones.
	Token uint64
	// Switchover and UID are the name and the UID of the switchover that gave the order. Step grows with each order of a
	// switchover.
	Switchover string
	UID        string
	Step       int
	// Position is the position that CatchUp must reach.
	Position Position
}

// For reports whether the order concerns a member.
func (o Order) For(member string) bool { return o.Member == "" || o.Member == member }

// At returns what the order means for a member with a keeper. While another member catches up, it stays fenced. When another member is promoted
// or opened, it follows that one.
func (o Order) At(member string) Action {
	switch {
	case o.For(member):
		return o.Action
	case o.Action == CatchUp:
		return Fence
	}
	return Follow
}

// State is the state of a member, as it reports it.
type State struct {
	// Token is the highest token that the member has stored.
	Token uint64
	// Position says how far its data reaches.
	Position Position
	// Open says that it accepts writes as far as orders are concerned. It may need a permit besides.
	Open bool
	// Primary says that other members copy from it.
	Primary bool
}

// Obeyed returns nil if a member in this state has carried out the order, and otherwise the reason.
func (o Order) Obeyed(s State) error {
	if s.Token > o.Token {
		return fmt.Errorf("%w: it has %d, and the order has %d", ErrLowerToken, s.Token, o.Token)
	}
	if s.Token < o.Token {
		return fmt.Errorf("%w: the member reports token %d, but the order has %d", ErrGarbage, s.Token, o.Token)
	}
	wantOpen := o.Action == Open || o.Action == Unfence
	wantPrimary := wantOpen || o.Action == Promote
	switch {
	case s.Open && !wantOpen:
		return fmt.Errorf("%w: the member reports after %s that it is open", ErrGarbage, o.Action)
	case !s.Open && wantOpen:
		return fmt.Errorf("%w: the member reports after %s that it is closed", ErrGarbage, o.Action)
	case wantPrimary && !s.Primary:
		return fmt.Errorf("%w: the member reports after %s that it is not the primary", ErrGarbage, o.Action)
	case o.Action == CatchUp && s.Position.Compare(o.Position) < 0:
		return fmt.Errorf("%w: the member reports position %s, but must reach %s", ErrGarbage, s.Position, o.Position)
	}
	return nil
}
