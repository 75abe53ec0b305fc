package oracle_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/dev/drill/oracle"
)

// addShop adds a clean history of the shop. Shard 0 moves from cell w.a to w.b with the first switchover (9.9 s to 10.1 s), and back with
// the second (20.4 s to 25.8 s). Shard 1 stays in x.c. A slow handler of w.a writes until 10 s.
func addShop(u *oracle.UnitHistory) {
	s := &oracle.ShopHistory{Unitization: "shoppers", Baseline: []string{"w.a", "x.c"}}
	u.Switchovers[0].Drained, u.Switchovers[1].Drained = at(10.02), at(25.6)
	for i, to := range []string{"w.b", "w.a"} {
		u.Switchovers[i].Moved = append(u.Switchovers[i].Moved, oracle.MovedRange{Unitization: "shoppers", ToCells: []string{to}})
	}
	for i, e := range []oracle.JournalEntry{
		{At: at(9), Cell: "x.c", Shard: 1}, {At: at(9.5), Cell: "w.a"}, {At: at(10.05), Cell: "w.b"}, {At: at(21), Cell: "w.b"}, {At: at(25.7), Cell: "w.a"},
	} {
		e.ID = fmt.Sprint("v", i)
		s.Journal = append(s.Journal, e)
		s.Visits = append(s.Visits, oracle.Visit{ID: e.ID, Way: oracle.KeyWays()[i%4], Shard: e.Shard, Acknowledged: true})
	}
	s.Visits = append(s.Visits, oracle.Visit{ID: "slow", Abandoned: true}, oracle.Visit{ID: "lost"}, oracle.Visit{ID: "refused", Refused: true})
	u.Shop = s
	journal(u, oracle.JournalEntry{At: at(9.6), Cell: "w.a", ID: "slow"})
	journal(u, oracle.JournalEntry{At: at(10), Cell: "w.a", ID: "slow", Again: true})
}

// journal inserts an entry in the order of time.
func journal(u *oracle.UnitHistory, e oracle.JournalEntry) {
	u.Shop.Journal = append(u.Shop.Journal, e)
	slices.SortFunc(u.Shop.Journal, func(a, b oracle.JournalEntry) int { return int(a.At - b.At) })
}

// Each plant breaks one rule about the shop.
var shopPlants = []unitPlant{
	{"a browser's write is missing", oracle.RuleShopWritten, func(u *oracle.UnitHistory) { u.Shop.Journal = u.Shop.Journal[1:] }, "no cell has it"},
	{"a gateway repeats a write", oracle.RuleShopWritten, func(u *oracle.UnitHistory) {
		journal(u, oracle.JournalEntry{At: at(11), Cell: "w.b", ID: "v1"})
	}, "2 times"},
	{"a gateway keeps a forged shard", oracle.RuleShopWritten, func(u *oracle.UnitHistory) {
		u.Shop.Journal[1].Shard, u.Shop.Journal[1].Cell = 1, "x.c"
	}, "stored under shard 1"},
	{"a cell of another unit takes a write", oracle.RuleShopWritten, func(u *oracle.UnitHistory) { u.Shop.Journal[1].Cell = "x.c" }, "did not own"},
	{"a standby cell takes a write", oracle.RuleShopWritten, func(u *oracle.UnitHistory) { u.Shop.Journal[1].Cell = "w.b" }, "did not own"},
	{"an old owner takes a write", oracle.RuleShopWritten, func(u *oracle.UnitHistory) {
		journal(u, oracle.JournalEntry{At: at(15), Cell: "w.a", ID: "lost"})
	}, "did not own"},
	{"a guard reports too early that it has drained", oracle.RuleShopWritten, func(u *oracle.UnitHistory) {
		journal(u, oracle.JournalEntry{At: at(10.03), Cell: "w.a", ID: "slow", Again: true})
	}, "did not own"},
	{"the target of an aborted switchover takes a write", oracle.RuleShopWritten, func(u *oracle.UnitHistory) { u.Switchovers[0].Opened = 0 }, "did not own"},
	{"a refused write is applied", oracle.RuleShopWritten, func(u *oracle.UnitHistory) {
		journal(u, oracle.JournalEntry{At: at(15), Cell: "w.b", ID: "refused"})
	}, "was refused"},
	{"a direct write is applied", oracle.RuleShopWritten, func(u *oracle.UnitHistory) {
		journal(u, oracle.JournalEntry{At: at(15), Cell: "w.a", ID: "stale"})
	}, "no browser sent"},
	{"a slow handler overlaps with the next owner", oracle.RuleShopOneWriter, func(u *oracle.UnitHistory) {
		journal(u, oracle.JournalEntry{At: at(10.06), Cell: "w.a", ID: "slow", Again: true})
	}, "after cell w.b had begun"},
	{"the second owner overlaps with the first, which is back", oracle.RuleShopOneWriter, func(u *oracle.UnitHistory) {
		journal(u, oracle.JournalEntry{At: at(25.75), Cell: "w.b", ID: "lost"})
	}, "after cell w.a had begun"},
	{"no write with a cookie", oracle.RuleSeen, func(u *oracle.UnitHistory) { u.Shop.Visits[1].Acknowledged = false }, "with: cookie"},
}

func TestAHandoverLastsFromTheLastWriteOfOneOwnerToTheFirstOfTheNext(t *testing.T) {
	got := oracle.Handovers(*units())
	for i := range got {
		got[i].Gap = got[i].Gap.Round(time.Millisecond)
	}
	if want := []oracle.Handover{{Switchover: "planned", Gap: 50 * time.Millisecond}, {Switchover: "disaster", Gap: 4700 * time.Millisecond}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
