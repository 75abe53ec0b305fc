package oracle_test

import (
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/dev/drill/oracle"
)

// bankStory is a made-up history. The stores "sync" and "async" begin in a. A planned switchover moves them to b at 10 s, and a Disaster
// moves them back at 20 s.
type bankStory struct {
	oracle.BankHistory
	// gone has the transfers that no member has at the end.
	gone map[int64]bool
}

// add records a transfer that sends COMMIT at a time, and takes 10 ms.
func (s *bankStory) add(store, member string, seconds float64, outcome oracle.Outcome) int64 {
	id := int64(len(s.Transfers) + 1)
	t := oracle.Transfer{
		Booking: oracle.Booking{ID: id, From: int(id % 7), To: 7 + int(id%5), Amount: id}, Store: store, Client: "app", Member: member,
		Start: at(seconds - 0.01), End: at(seconds + 0.01), Outcome: outcome,
	}
	if outcome != oracle.Refused {
		t.Commit = at(seconds)
	}
	s.Transfers, s.gone[id] = append(s.Transfers, t), outcome == oracle.Refused
	return id
}

// lose records a transfer that no member has at the end.
func (s *bankStory) lose(store, member string, seconds float64, outcome oracle.Outcome) int64 {
	id := s.add(store, member, seconds, outcome)
	s.gone[id] = true
	return id
}

func (s *bankStory) move(switchover, store string) *oracle.StoreMove {
	return &s.Moves[slices.IndexFunc(s.Moves, func(m oracle.StoreMove) bool { return m.Switchover == switchover && m.Store == store })]
}

func goodBank() *bankStory {
	s := &bankStory{gone: map[int64]bool{}}
	for _, store := range []string{"sync", "async"} {
		s.Stores = append(s.Stores, oracle.BankStore{Name: store, Primary: "a", Members: []string{"a", "b"}, Synchronous: store == "sync"})
		s.Moves = append(s.Moves, oracle.StoreMove{
			Switchover: "planned", Store: store, From: "a", To: "b", Fenced: at(10.5), Opened: at(10.7),
			WithoutWrites: new(800 * time.Millisecond), Loss: &oracle.Loss{},
			Parts: []oracle.Part{
				{Member: "a", Step: "Fence", Name: "restart", Took: 500 * time.Millisecond, Own: true},
				{Member: "b", Step: "CatchUp", Name: "replay", Took: 100 * time.Millisecond, Own: true},
				{Member: "a", Step: "Follow", Name: "rewind", Took: time.Minute},
			},
		}, oracle.StoreMove{
			Switchover: "disaster", Store: store, From: "b", To: "a", Disaster: true, Fenced: at(25), Opened: at(26),
			WithoutWrites: new(7 * time.Second), Loss: &oracle.Loss{},
		})
		s.add(store, "a", 5, oracle.Acknowledged)
		s.add(store, "a", 10, oracle.Acknowledged)
		s.add(store, "a", 12, oracle.Refused)
		s.add(store, "b", 10.8, oracle.Acknowledged)
		s.add(store, "b", 18, oracle.Unknown)
		s.add(store, "a", 27, oracle.Acknowledged)
	}
	s.lose("async", "b", 19, oracle.Acknowledged)
	s.lose("async", "b", 19.1, oracle.Acknowledged)
	s.move("disaster", "async").Loss.Transactions = 2
	return s
}

// history gives all members the data that follows from the transfers.
func (s *bankStory) history() oracle.History {
	for _, store := range s.Stores {
		for _, member := range store.Members {
			c := oracle.Copy{Store: store.Name, Member: member, Balances: slices.Repeat([]int64{oracle.OpeningBalance}, oracle.BankAccounts)}
			for _, t := range s.Transfers {
				if t.Store == store.Name && !s.gone[t.ID] {
					c.Bookings = append(c.Bookings, t.Booking)
					c.Balances[t.From] -= t.Amount
					c.Balances[t.To] += t.Amount
				}
			}
			s.Copies = append(s.Copies, c)
		}
	}
	return oracle.History{Bank: &s.BankHistory}
}

func TestTheVerdictOnABankNamesExactlyTheBrokenPromises(t *testing.T) {
	for name, c := range map[string]struct {
		story func(*bankStory)
		data  func(*oracle.BankHistory)
		want  []string
	}{
		"nothing is wrong": {},
		"a planned switchover loses a transfer of the asynchronous store": {
			story: func(s *bankStory) { s.lose("async", "a", 9, oracle.Acknowledged) }, want: []string{oracle.RuleKept, oracle.RuleReported},
		},
		"a Disaster loses a transfer of the synchronous store, and reports it": {
			story: func(s *bankStory) {
				s.lose("sync", "b", 19, oracle.Acknowledged)
				s.move("disaster", "sync").Loss.Transactions = 1
			},
			want: []string{oracle.RuleKept},
		},
		"the last primary loses a transfer": {
			story: func(s *bankStory) { s.lose("async", "a", 28, oracle.Acknowledged) }, want: []string{oracle.RuleKept},
		},
		"too little is reported": {
			story: func(s *bankStory) { s.move("disaster", "async").Loss.Transactions = 1 }, want: []string{oracle.RuleReported},
		},
		"too much is reported": {
			story: func(s *bankStory) { s.move("disaster", "async").Loss.Transactions = 3 }, want: []string{oracle.RuleReported},
		},
		"no loss is reported": {story: func(s *bankStory) { s.move("disaster", "sync").Loss = nil }, want: []string{oracle.RuleReported}},
		"the loss is not counted": {
			story: func(s *bankStory) { s.move("disaster", "sync").Loss.Uncounted = "the log is gone" }, want: []string{oracle.RuleReported},
		},
		"an unknown transfer may count as lost": {story: func(s *bankStory) {
			s.lose("async", "b", 19.5, oracle.Unknown)
			s.move("disaster", "async").Loss.Transactions = 3
		}},
		"an unknown transfer need not count as lost": {story: func(s *bankStory) { s.lose("async", "b", 19.5, oracle.Unknown) }},
		"an unknown transfer must count as lost if the old primary had it": {
			story: func(s *bankStory) {
				s.move("disaster", "sync").Left = []int64{1, s.lose("sync", "b", 19.5, oracle.Unknown)}
			},
			want: []string{oracle.RuleReported},
		},
		"an unknown transfer must not count as lost if the old primary lacked it": {
			story: func(s *bankStory) {
				s.lose("sync", "b", 19.5, oracle.Unknown)
				m := s.move("disaster", "sync")
				m.Left, m.Loss.Transactions = []int64{1}, 1
			},
			want: []string{oracle.RuleReported},
		},
		"an unknown transfer may count as lost if the old primary may have rolled it back": {story: func(s *bankStory) {
			s.lose("sync", "b", 19.5, oracle.Unknown)
			m := s.move("disaster", "sync")
			m.Left, m.Loss.Transactions, s.Stores[0].RollsBack = []int64{1}, 1, true
		}},
		"a commit that began before the fence is answered after it": {story: func(s *bankStory) { s.add("sync", "a", 10.499, oracle.Acknowledged) }},
		"the old primary accepts a transfer after the fence": {
			story: func(s *bankStory) { s.add("sync", "a", 10.6, oracle.Acknowledged) }, want: []string{oracle.RuleFenced},
		},
		"the new primary accepts a transfer before it is opened": {
			story: func(s *bankStory) { s.add("sync", "b", 10.6, oracle.Acknowledged) }, want: []string{oracle.RuleFenced, oracle.RuleOneWriter},
		},
		"the old primary commits beside the new one, without an answer": {
			story: func(s *bankStory) { s.add("sync", "a", 15, oracle.Unknown) }, want: []string{oracle.RuleFenced, oracle.RuleOneWriter},
		},
		"a refused transfer is in the data": {
			story: func(s *bankStory) { s.gone[s.add("sync", "a", 3, oracle.Refused)] = false }, want: []string{oracle.RuleBalances},
		},
		"all members have half of a transfer": {
			data: func(h *oracle.BankHistory) { h.Copies[0].Balances[3]++; h.Copies[1].Balances[3]++ }, want: []string{oracle.RuleBalances},
		},
		"a standby is empty": {
			data: func(h *oracle.BankHistory) {
				h.Copies[1].Bookings, h.Copies[1].Balances = nil, slices.Repeat([]int64{oracle.OpeningBalance}, oracle.BankAccounts)
			},
			want: []string{oracle.RuleCopies},
		},
		"a primary can't be read":         {data: func(h *oracle.BankHistory) { h.Copies = h.Copies[1:] }, want: []string{oracle.RuleCopies}},
		"the archive restores everything": {data: func(h *oracle.BankHistory) { h.Stores[0].Archived, h.Restored = true, h.Copies[:1] }},
		"the archive was not restored":    {data: func(h *oracle.BankHistory) { h.Stores[0].Archived = true }, want: []string{oracle.RuleArchive}},
		"the archive ends at a switchover": {
			data: func(h *oracle.BankHistory) {
				h.Stores[0].Archived, h.Restored = true, slices.Clone(h.Copies[:1])
				h.Restored[0].Bookings = h.Restored[0].Bookings[:2]
			},
			want: []string{oracle.RuleArchive},
		},
		"no Disaster loses anything": {
			story: func(s *bankStory) {
				s.Transfers = s.Transfers[:len(s.Transfers)-2]
				s.move("disaster", "async").Loss.Transactions = 0
			},
			want: []string{oracle.RuleSeen},
		},
		"the pause is not measured": {
			story: func(s *bankStory) { s.move("planned", "sync").WithoutWrites = nil }, want: []string{oracle.RuleSeen},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := goodBank()
			if c.story != nil {
				c.story(s)
			}
			h := s.history()
			if c.data != nil {
				c.data(h.Bank)
			}
			v := oracle.Judge(h, oracle.DefaultBounds())
			if got := brokenRules(v); !slices.Equal(got, c.want) || v.Pass != (c.want == nil) {
				t.Errorf("got the broken rules %q, want %q: %+v", got, c.want, v.Findings)
			}
		})
	}
}

func TestABankThatNeverBeganFails(t *testing.T) {
	if v := oracle.Judge(oracle.History{Bank: &oracle.BankHistory{}}, oracle.DefaultBounds()); v.Pass {
		t.Error("the verdict is yes")
	}
}

func TestAPauseIsSlowOnlyBeyondTheTimeOfTheSlowestDatabase(t *testing.T) {
	s := goodBank()
	h := s.history()
	judge := func() oracle.Verdict { return oracle.Judge(h, oracle.DefaultBounds()) }
	s.move("planned", "sync").Parts[0].Took = 0
	if v := judge(); !v.Fast {
		t.Errorf("a pause of 800 ms is slow, although the other store needed 600 ms: %+v", v.Findings)
	}
	s.move("planned", "async").Parts[0].Took = 300 * time.Millisecond
	if v := judge(); v.Fast || !v.Pass {
		t.Errorf("the databases needed 400 of 800 ms: got fast %t and pass %t, want slow and pass", v.Fast, v.Pass)
	}
	s.move("planned", "sync").Fault, s.move("planned", "async").Fault = "leader killed", "leader killed"
	if v := judge(); !v.Fast {
		t.Errorf("the bound applies to a switchover with a fault: %+v", v.Findings)
	}
}
