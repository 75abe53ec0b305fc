package mysql

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// write is a transaction with an identity that the driver can't see.
type write struct {
	gtid
	id int
	// token is set in the row of an epoch.
	token uint64
}

func historyOf(server uint32, log []write) history {
	h := history{serverID: server, epochs: []epoch{{}}}
	for _, w := range log {
		if w.token != 0 {
			h.epochs = append(h.epochs, epoch{w.token, h.at()})
		}
		h.state = append(slices.DeleteFunc(h.state, func(g gtid) bool { return g.domain == w.domain && g.server == w.server }), w.gtid)
	}
	return h
}

// Members are promoted with any part of any history, and old primaries go on writing. So the same GTID can name two transactions.
func TestAMemberKnowsExactlyWhichTransactionsAnotherLacks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		logs, primary := make([][]write, 3), []bool{true, false, false}
		member := rapid.IntRange(0, len(logs)-1)
		for step := range rapid.IntRange(0, 40).Draw(t, "steps") {
			m, w := member.Draw(t, "member"), write{id: step}
			switch rapid.SampledFrom([]string{"write", "write", "copy", "open"}).Draw(t, "action") {
			case "copy":
				source := logs[member.Draw(t, "source")]
				logs[m], primary[m] = slices.Clone(source[:len(source)-rapid.IntRange(0, len(source)).Draw(t, "lag")]), false
				continue
			case "open":
				w.token, primary[m] = uint64(step+1), true
			}
			if domain := rapid.Uint32Range(0, 1).Draw(t, "domain"); primary[m] {
				w.gtid = gtid{domain, uint32(m + 1), historyOf(0, logs[m]).at()[domain].sequence + 1}
				logs[m] = append(logs[m], w)
			}
		}
		own, other := historyOf(1, logs[0]), historyOf(2, logs[1])
		missing, within := own.missingAt(other), true
		for _, w := range logs[0] {
			want := !slices.Contains(logs[1], w)
			if within = within && !want; missing(w.gtid) != want {
				t.Fatalf("%v: missing is %t\nown:   %v\nother: %v", w, !want, logs[0], logs[1])
			}
		}
		if own.within(other) != within {
			t.Fatalf("within is %t\nown:   %v\nother: %v", !within, logs[0], logs[1])
		}
		if len(logs[0]) > 0 {
			part := logs[0][:rapid.IntRange(1, len(logs[0])).Draw(t, "copied")]
			end := historyOf(0, part).at()
			for _, g := range own.stateAt(end) {
				if !end.has(g) {
					t.Fatalf("the state of a copy up to %s has %s", end, g)
				}
			}
		}
	})
}

func TestAWriteAtAReplicaIsMissingAtThePrimary(t *testing.T) {
	replica := history{serverID: 2, epochs: []epoch{{}}, state: []gtid{{0, 1, 5}, {0, 2, 6}}}
	if replica.within(history{serverID: 1, epochs: []epoch{{}}, state: []gtid{{0, 1, 9}}}) {
		t.Error("the replica's own write is taken for the primary's write with the same number")
	}
}

func TestTheLagIsTheAgeOfTheOldestPositionThatAMemberLacks(t *testing.T) {
	at := func(sequence uint64) position { return latest([]gtid{{0, 1, sequence}}) }
	var m lagMeter
	for second, c := range []struct {
		own, primary position
		want         time.Duration
	}{{at(5), at(5), 0}, {at(5), at(6), 0}, {at(5), at(9), time.Second}, {at(5), nil, 2 * time.Second}, {at(7), at(9), 2 * time.Second}, {at(8), at(8), 0}} {
		if got := m.observe(time.Unix(int64(second), 0), c.own, c.primary); got != c.want {
			t.Errorf("second %d: got %s, want %s", second, got, c.want)
		}
	}
}
