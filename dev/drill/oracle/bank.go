package oracle

import (
	"slices"
	"time"
)

// Accounts of a bank are numbered from 0. Each store has its own.
const (
	BankAccounts   = 100
	OpeningBalance = 1000
)

// BankHistory contains the records of a story with real databases.
type BankHistory struct {
	Stores []BankStore
	// Transfers contains every attempt of every client that reached a member.
	Transfers []Transfer
	// Moves contains each store's part in each switchover, in order of time.
	Moves []StoreMove
	// Copies contains the data of each member at the end.
	Copies []Copy
	// Restored contains the data that a recovery from each store's first base backup and its archive gave at the end.
	Restored []Copy
	// Failover says that the story tests automatic failover. Faults then has each store's part in each fault.
	Failover bool
	Faults   []StoreFault
}

// BankStore is a store at the beginning of the story.
type BankStore struct {
	Name, Primary string
	Members       []string
	Synchronous   bool
	// RollsBack says that a member's recovery from a crash may remove logged commits that waited for another member. They count as lost,
	// although the member's data no longer shows them.
	RollsBack bool
	// Archived says that the members share an archive of their log.
	Archived bool
}

// Outcome is what a client knows about its transfer.
type Outcome int

// The outcomes.
const (
	// Refused transfers failed before the client sent COMMIT, so they did not happen.
	Refused Outcome = iota
	// Unknown transfers failed after the client sent COMMIT. They may have happened.
	Unknown
	// Acknowledged transfers got a successful answer to COMMIT.
	Acknowledged
)

// Booking is a row in the table of transfers. Its ID is unique in the drill.
type Booking struct {
	ID       int64
	From, To int
	Amount   int64
}

// Transfer is one transaction of a client. A client never repeats a transfer.
type Transfer struct {
	Booking
	Store, Client string
	// Stubborn says that the client stays at one member. Other clients look for the primary, as an application does.
	Stubborn bool
	// Member is the center of the database that the client was connected to.
	Member string
	// Commit is when the client sent COMMIT. It is zero if the transfer was refused.
	Start, Commit, End Time
	Outcome            Outcome
}

// StoreMove is what one switchover did to one store.
type StoreMove struct {
	Switchover, Step, Store string
	// From and To are the centers of the primary.
	From, To string
	Disaster bool
	// Automatic says that Pentad began the switchover by itself.
	Automatic bool
	// Fault names a fault that the drill caused during a planned switchover. No bound for speed applies then.
	Fault string
	// Fenced is when the servers had the evidence of the fence, and Opened is when they ordered the new primary to open. Zero means never.
	Fenced, Opened Time
	// WithoutWrites and Loss are from the switchover's status.measured. They are nil if it never had them.
	WithoutWrites *time.Duration
	Loss          *Loss
	// Left has the ids of the transfers at the old primary, read after its fence and before it rejoined. It is nil if the drill couldn't
	// read them.
	Left  []int64
	Parts []Part
}

// MayLose reports whether the move is a Disaster with a new primary. One that only drops a standby has no loss to report.
func (m StoreMove) MayLose() bool { return m.Disaster && m.From != m.To }

// DropsStandby reports whether a pair has gone on with its primary alone. The database's log doesn't show that pause.
func (m StoreMove) DropsStandby() bool { return m.Automatic && m.From == m.To }

// Loss is the loss that Pentad reported.
type Loss struct {
	Transactions int    `json:"transactions"`
	Bytes        int64  `json:"bytes"`
	Uncounted    string `json:"uncounted,omitempty"`
}

// Part is a part of a member's step.
type Part struct {
	Member, Step, Name string
	Took               time.Duration
	// Own says that the database did this work, and that writes had to wait for it.
	Own bool
}

// Copy is the data of a member.
type Copy struct {
	Store, Member string
	// Bookings are sorted by id, and Balances by account.
	Bookings []Booking
	Balances []int64
}

// Equal reports whether two members have the same data.
func (c Copy) Equal(other Copy) bool {
	return slices.Equal(c.Bookings, other.Bookings) && slices.Equal(c.Balances, other.Balances)
}

// turn is a period in which one member may accept writes.
type turn struct {
	member string
	Period
	// end is the move that ended the turn. It is nil for the last turn.
	end *StoreMove
}

// Bank answers questions about a BankHistory.
type Bank struct {
	*BankHistory
	// turns has the turns of each store, in order.
	turns map[string][]turn
	// kept has the transfers at the last primary of each store. A store is missing if that member was not read.
	kept map[string]map[int64]bool
}

// NewBank indexes a history, which must not change afterwards.
func NewBank(h *BankHistory) *Bank {
	b := &Bank{BankHistory: h, turns: map[string][]turn{}, kept: map[string]map[int64]bool{}}
	for _, s := range h.Stores {
		turns := []turn{{member: s.Primary, Period: Period{To: endOfTime}}}
		for i, m := range h.Moves {
			if m.Store == s.Name && m.Opened != 0 {
				last := &turns[len(turns)-1]
				last.To, last.end = m.Fenced, &h.Moves[i]
				turns = append(turns, turn{member: m.To, Period: Period{From: m.Opened, To: endOfTime}})
			}
		}
		b.turns[s.Name] = turns
		if c, read := b.copyAt(s.Name, turns[len(turns)-1].member); read {
			b.kept[s.Name] = map[int64]bool{}
			for _, booking := range c.Bookings {
				b.kept[s.Name][booking.ID] = true
			}
		}
	}
	return b
}

func (b *Bank) copyAt(store, member string) (Copy, bool) {
	i := slices.IndexFunc(b.Copies, func(c Copy) bool { return c.Store == store && c.Member == member })
	if i < 0 {
		return Copy{}, false
	}
	return b.Copies[i], true
}

// turnOf returns the number of the turn in which a transfer was committed. The commit happened at some time between t.Commit and t.End. If
// no turn of the member includes any of that time, inside is false, and the number is the member's last earlier turn, or -1.
func (b *Bank) turnOf(t Transfer) (number int, inside bool) {
	number = -1
	for i, turn := range b.turns[t.Store] {
		if turn.member != t.Member || t.End < turn.From {
			continue
		}
		if number = i; t.Commit <= turn.To {
			return i, true
		}
	}
	return number, false
}

// endedBy returns the move that ended the turn of a transfer, or nil.
func (b *Bank) endedBy(t Transfer) *StoreMove {
	if i, _ := b.turnOf(t); i >= 0 {
		return b.turns[t.Store][i].end
	}
	return nil
}

// missing reports whether the last primary was read, and lacks a transfer.
func (b *Bank) missing(store string, id int64) bool {
	return b.kept[store] != nil && !b.kept[store][id]
}

// store returns the zero BankStore if the name is unknown.
func (b *Bank) store(name string) BankStore {
	if i := slices.IndexFunc(b.Stores, func(s BankStore) bool { return s.Name == name }); i >= 0 {
		return b.Stores[i]
	}
	return BankStore{}
}

// Missing counts the transfers that the old primary of a move got, and that the store lacks at the end.
type Missing struct {
	// Acknowledged and Unknown count them by their outcome.
	Acknowledged int `json:"acknowledged"`
	Unknown      int `json:"unknown"`
	// Least and Most limit how many of them the old primary had committed. They are equal if no outcome is unknown, or if the
	// drill read that member's data and the store doesn't roll back.
	Least int `json:"least"`
	Most  int `json:"most"`
}

// Missing returns what a move lost, according to the drill's own records.
func (b *Bank) Missing(m StoreMove) (n Missing) {
	for _, t := range b.Transfers {
		if t.Store != m.Store || t.Outcome == Refused || !b.missing(t.Store, t.ID) {
			continue
		}
		switch end := b.endedBy(t); {
		case end == nil || end.Switchover != m.Switchover:
		case t.Outcome == Acknowledged:
			n.Acknowledged++
		default:
			n.Unknown++
		}
	}
	n.Least, n.Most = n.Acknowledged, n.Acknowledged+n.Unknown
	if m.Left != nil {
		left := 0
		for _, id := range m.Left {
			if b.missing(m.Store, id) {
				left++
			}
		}
		// If the old primary itself has forgotten acknowledged transfers, they are lost too.
		if n.Least = max(left, n.Acknowledged); !b.store(m.Store).RollsBack || n.Least > n.Most {
			n.Most = n.Least
		}
	}
	return n
}

// Gap returns the period around a move in which no client got an acknowledgement from the store. It is false if there was none before the
// move, or none after it.
func (b *Bank) Gap(m StoreMove) (Period, bool) { return b.gap(m, true) }

// ApplicationGap is like Gap, but leaves the stubborn clients out. So it includes the time in which applications look for the primary.
func (b *Bank) ApplicationGap(m StoreMove) (Period, bool) { return b.gap(m, false) }

func (b *Bank) gap(m StoreMove, stubborn bool) (p Period, known bool) {
	number := slices.IndexFunc(b.turns[m.Store], func(t turn) bool { return t.end != nil && t.end.Switchover == m.Switchover })
	for _, t := range b.Transfers {
		if number < 0 || t.Store != m.Store || t.Stubborn && !stubborn || t.Outcome != Acknowledged {
			continue
		}
		switch i, _ := b.turnOf(t); i {
		case number:
			p.From = max(p.From, t.End)
		case number + 1:
			p.To = earliest(p.To, t.End)
		}
	}
	return p, p.From != 0 && p.To != 0
}

// OwnTime returns how long a switchover had to wait for the work of databases. Its stores take each step together, so the slowest member
// counts in each step.
func (b *Bank) OwnTime(switchover string) (total time.Duration) {
	slowest := map[string]time.Duration{}
	for _, m := range b.Moves {
		sums := map[[2]string]time.Duration{}
		for _, p := range m.Parts {
			if key := [2]string{p.Step, p.Member}; m.Switchover == switchover && p.Own {
				sums[key] += p.Took
				slowest[p.Step] = max(slowest[p.Step], sums[key])
			}
		}
	}
	for _, took := range slowest {
		total += took
	}
	return total
}
