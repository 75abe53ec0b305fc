package fence

import (
	"slices"
	"time"
)

// Member is one copy of a store, as the other members and applications reach it.
type Member struct {
	// Name is the member's center.
	Name string `json:"name"`
	// Address is host:port of its database.
	Address string `json:"address"`
	// Keeper is host:port of its keeper. It is set only from level 6 on, and only with HoldsPermit.
	Keeper string `json:"keeper,omitempty"`
}

// Task is everything that the keeper of one member needs to carry out an order. A server makes it from committed intent, and signs it. So
// an agent can delay a Task, but can't invent or change one.
type Task struct {
	// Order is the order in force. A store that no switchover has moved yet has the order Open for its primary, with the token 0.
	Order Order `json:"order"`
	// Self is the name of the member that the Task is for.
	Self string `json:"self"`
	// Driver is the name of the driver in the Store, such as "postgres".
	Driver string `json:"driver"`
	// Members are all members, sorted by name.
	Members []Member `json:"members"`
	// Acknowledgements is the number of other members that must have a write before it is acknowledged. It is 0 if the store is asynchronous.
	Acknowledgements int `json:"acknowledgements"`
	// HoldsPermit says that the member may be open only while it has a permit.
	HoldsPermit bool `json:"holdsPermit"`
	// Planned says that the order is known to come from a Planned switchover or a Drill. A step may then refuse what only a Disaster justifies.
	// It is false in a Disaster, and also if a server or an agent of an earlier release passed the order on.
	Planned bool `json:"planned,omitempty"`
	// BreakGlass says that the operator of a Disaster accepts two writers. It is false if a server or an agent of an earlier release
	// passed the order on.
	BreakGlass bool `json:"breakGlass,omitempty"`
	// Maintenance is the start of the member's maintenance, in whole seconds, or zero. The keeper then calls only the steps that keep the store
	// safe, or that an administrator requests. Urgent says that a Disaster needs the order in spite of the maintenance. Drivers can ignore both.
	Maintenance time.Time `json:"maintenance,omitzero"`
	Urgent      bool      `json:"urgent,omitempty"`
	// FailoverAfter is how long a member must fail until the keeper reports it, or 0 without automatic failover.
	FailoverAfter time.Duration `json:"failoverAfter,omitempty"`
}

// Action returns what the member must do.
func (t Task) Action() Action { return t.Order.At(t.Self) }

// ReliesOnPermit reports whether the Task is a fence after which the end of a permit may count as proof.
func (t Task) ReliesOnPermit() bool { return t.Order.Action == Fence && t.HoldsPermit && !t.Planned }

// Others returns all members except the one that the Task is for.
func (t Task) Others() []Member {
	return slices.DeleteFunc(slices.Clone(t.Members), func(m Member) bool { return m.Name == t.Self })
}

// Target returns the member that the order names. For Follow, that is the primary. A Fence names none.
func (t Task) Target() (Member, bool) {
	i := slices.IndexFunc(t.Members, func(m Member) bool { return m.Name == t.Order.Member })
	if i < 0 {
		return Member{}, false
	}
	return t.Members[i], true
}
