package oracle

import (
	"fmt"
	"slices"
	"time"
)

// ShopHistory contains the records of the service that browsers reach through gateways. It has no store, so only guards keep its writers
// apart.
type ShopHistory struct {
	Unitization string
	// Baseline contains the first owner of each shard, a cell.
	Baseline []string
	// Visits contains the writes of browsers.
	Visits []Visit
	// Journal contains the writes of all cells, in the order in which they happened.
	Journal []JournalEntry
}

// The ways in which a browser shows its key.
const (
	KeyHeader   = "header"
	KeyCookie   = "cookie"
	KeyOverride = "override"     // in the header, with a key that has an override
	KeyForged   = "forged shard" // in the header, beside an x-pentad-shard of another unit
)

// KeyWays returns all ways in which a browser shows its key.
func KeyWays() []string { return []string{KeyHeader, KeyCookie, KeyOverride, KeyForged} }

// Visit is a write of a browser, with all its attempts.
type Visit struct {
	ID, Way string
	// Shard is the shard of the key. The browser does not send it.
	Shard      int
	Start, End Time
	// First is the gateway that the browser tried first, and Gateway the one that it tried last.
	First, Gateway string
	// Refused says that every attempt was certainly not applied. If the write was neither acknowledged nor refused, its result is unknown.
	Acknowledged, Refused bool
	// Reason is the last answer or error, if the write was not acknowledged.
	Reason string
	// Repeated counts the attempts after a refusal.
	Repeated int
	// Abandoned says that the browser called a slow handler, and left on purpose.
	Abandoned bool
}

// JournalEntry is a write of a handler.
type JournalEntry struct {
	At    Time   `json:"at"`
	Cell  string `json:"cell"`
	Shard int    `json:"shard"`
	ID    string `json:"id"`
	// Again marks the writes of a slow handler after its first.
	Again bool `json:"again"`
}

// ownership is a period in which cells may write a shard: from the approval of the switchover that gave it to them, until the drill saw
// that the next switchover had drained them. The real period is inside it, so a slow machine causes no violation.
type ownership struct {
	switchover string
	cells      []string
	// until is zero if the period has not ended.
	from, until Time
}

// ownerships returns the periods of each of the shop's shards, in order.
func ownerships(u UnitHistory) map[int][]ownership {
	all := map[int][]ownership{}
	for shard, cell := range u.Shop.Baseline {
		all[shard] = []ownership{{cells: []string{cell}}}
	}
	for _, s := range u.Switchovers {
		if s.Approved == 0 || s.Opened == 0 && s.Done != 0 { // it never began, or was aborted
			continue
		}
		for _, m := range s.Moved {
			for shard := m.From; shard <= m.To && m.Unitization == u.Shop.Unitization; shard++ {
				if n := len(all[shard]); n > 0 {
					all[shard][n-1].until = s.Drained
					all[shard] = append(all[shard], ownership{switchover: s.Name, cells: m.ToCells, from: s.Approved})
				}
			}
		}
	}
	return all
}

// periodOf returns the index of the last period of the entry's cell that began before the entry, or -1.
func periodOf(periods []ownership, e JournalEntry) int {
	for i, p := range slices.Backward(periods) {
		if p.from <= e.At && slices.Contains(p.cells, e.Cell) {
			return i
		}
	}
	return -1
}

// shopWritten checks that each write is by the owner of its key's shard, that each acknowledged write happened once, and that no refused
// write happened.
func shopWritten(u UnitHistory) Finding {
	f := Finding{Rule: RuleShopWritten, Bound: "every one, once"}
	visits, owners, copies := map[string]Visit{}, ownerships(u), map[string]int{}
	for _, v := range u.Shop.Visits {
		visits[v.ID] = v
	}
	for _, e := range u.Shop.Journal {
		if !e.Again {
			copies[e.ID]++
		}
		v, sent := visits[e.ID]
		period := periodOf(owners[e.Shard], e)
		switch {
		case !sent:
			f.violation("cell %s took write %s, which no browser sent through a gateway", e.Cell, e.ID)
		case v.Shard != e.Shard:
			f.violation("write %s (%s) for shard %d is stored under shard %d", e.ID, v.Way, v.Shard, e.Shard)
		case period < 0 || owners[e.Shard][period].until != 0 && owners[e.Shard][period].until < e.At:
			f.violation("cell %s wrote for %s while it did not own shard %d", e.Cell, e.ID, e.Shard)
		case !e.Again && copies[e.ID] > 1:
			f.violation("write %s is stored %d times", e.ID, copies[e.ID])
		case v.Refused:
			f.violation("write %s was refused with %s, but cell %s took it", e.ID, v.Reason, e.Cell)
		}
	}
	acknowledged := 0
	for _, v := range u.Shop.Visits {
		if !v.Acknowledged {
			continue
		}
		if acknowledged++; copies[v.ID] == 0 {
			f.violation("write %s for shard %d was acknowledged by %s, but no cell has it", v.ID, v.Shard, v.Gateway)
		}
	}
	f.Measured = fmt.Sprintf("%d acknowledged writes, %d stored", acknowledged, len(copies))
	return f
}

// Handover is the first write of a shard's next owner.
type Handover struct {
	Switchover string
	// Gap is the time since the last write of the owner before.
	Gap time.Duration
}

// Handovers returns each change of a shard's writer in the shop.
func Handovers(u UnitHistory) []Handover { return followWriters(u, &Finding{}) }

// shopOneWriter checks that no cell writes a shard after its next owner has.
func shopOneWriter(u UnitHistory) Finding {
	f := Finding{Rule: RuleShopOneWriter, Bound: "none"}
	handovers := followWriters(u, &f)
	f.Measured = fmt.Sprintf("%d writes without a fence, %d changes of a shard's writer", len(u.Shop.Journal), len(handovers))
	return f
}

// followWriters reads the journal, and adds a violation for each write of a cell that is not the newest writer of the shard.
func followWriters(u UnitHistory, f *Finding) (handovers []Handover) {
	type writer struct {
		period      int
		first, last JournalEntry
	}
	owners, newest := ownerships(u), map[int]*writer{}
	for _, e := range u.Shop.Journal {
		period, w := periodOf(owners[e.Shard], e), newest[e.Shard]
		switch {
		case w == nil:
			newest[e.Shard] = &writer{period, e, e}
		case period < w.period:
			f.violation("shard %d: cell %s wrote for %s %s after cell %s had begun to write", e.Shard, e.Cell, e.ID, ms(e.At.Sub(w.first.At)), w.first.Cell)
		case period > w.period:
			handovers = append(handovers, Handover{owners[e.Shard][period].switchover, e.At.Sub(w.last.At)})
			newest[e.Shard] = &writer{period, e, e}
		default:
			w.last = e
		}
	}
	return handovers
}

// shopSeen reports a violation for each way of showing a key that no acknowledged write took.
func shopSeen(f *Finding, s ShopHistory) {
	for _, way := range KeyWays() {
		if !slices.ContainsFunc(s.Visits, func(v Visit) bool { return v.Way == way && v.Acknowledged }) {
			f.violation("no acknowledged write through a gateway with: %s", way)
		}
	}
}
