package postgres

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// node is a member in a model of the WAL. Each byte is the number of the promotion under which it was written.
type node struct {
	wal
	bytes []int
	// rows has the end of the row for each opening.
	rows []lsn
}

// prefix returns a standby that has replayed the node's WAL up to a place.
func (n node) prefix(end lsn) node {
	p := node{wal: wal{end: end, segmentSize: 1 << 20}, bytes: slices.Clone(n.bytes[:end])}
	for i, s := range n.spans {
		if i == 0 || s.begin < end {
			p.spans = append(p.spans, s)
		}
	}
	for i, at := range n.rows {
		if at <= end {
			p.openings, p.rows = append(p.openings, n.openings[i]), append(p.rows, at)
		}
	}
	return p
}

func (n *node) write(promotion, count int) {
	n.bytes = append(n.bytes, slices.Repeat([]int{promotion}, count)...)
	n.end = lsn(len(n.bytes))
}

// Members are promoted at random and apart, so many get the same timeline. relate must find where their bytes first differ.
func TestRelateFindsTheForkOfAnyTwoMembers(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		first := node{wal: wal{spans: []span{{1, 0}}, segmentSize: 1 << 20}}
		first.write(0, 4)
		nodes := []node{first}
		for promotion := 1; promotion < 7; promotion++ {
			from := nodes[random.IntN(len(nodes))]
			standby := from.prefix(max(1, from.end-min(from.end, lsn(random.IntN(3)))))
			n := standby.prefix(standby.end)
			n.spans = append(n.spans, span{n.timeline() + 1, n.end})
			if n.write(promotion, 1+random.IntN(3)); random.IntN(4) > 0 { // otherwise it dies before its row
				n.openings, n.rows = append(n.openings, opening{uint64(promotion), n.timeline()}), append(n.rows, n.end)
				n.write(promotion, random.IntN(3))
			}
			nodes = append(nodes, standby, n)
		}
		for _, own := range nodes {
			for _, source := range nodes {
				var want lsn
				for want < min(own.end, source.end) && own.bytes[want] == source.bytes[want] {
					want++
				}
				got := relate(&own.wal, &source.wal, func(from, to lsn) comparison {
					if slices.Equal(own.bytes[from:to], source.bytes[from:to]) {
						return equal
					}
					return different
				})
				if got.fork != want || got.follows != (want == own.end) {
					t.Fatalf("seed %d: %+v beside %+v: got %+v, want the fork %d", seed, own, source, got, want)
				}
			}
		}
	}
}

func TestAnOldTimelineIsInDoubtOnlyIfOneSideHasARowFromIt(t *testing.T) {
	gone := func(lsn, lsn) comparison { return unreadable }
	own := wal{spans: []span{{1, 0}, {2, 100}}, end: 200, segmentSize: 1 << 20}
	source := wal{spans: own.spans, end: 300, segmentSize: 1 << 20}
	if got := relate(&own, &source, gone); !got.follows {
		t.Errorf("with a timeline from before the adoption: got %+v", got)
	}
	source.openings = []opening{{7, 2}}
	if got, want := relate(&own, &source, gone), (relation{fork: 100, twins: true}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestTheNewestTimelineHasTheSegmentOfAFork(t *testing.T) {
	w := wal{spans: []span{{1, 0}, {2, 0x1_0200_0100}, {3, 0x1_0400_0000}}, end: 0x1_0400_0000, segmentSize: 16 << 20}
	for at, want := range map[lsn]string{
		0x1_01FF_FFFF: "000000010000000100000001", 0x1_0200_0000: "000000020000000100000002", 0x1_03FF_FFFF: "000000020000000100000003",
	} {
		if got := w.fileOf(at); got != want {
			t.Errorf("%s: got %s, want %s", at, got, want)
		}
	}
}

func TestAHistoryIsReadAsItWasWritten(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		want := []span{{1, 0}}
		var file strings.Builder
		for range random.IntN(6) {
			last := want[len(want)-1]
			next := span{last.timeline + 1 + random.Uint32N(3), last.begin + lsn(random.Uint64N(1<<40))}
			fmt.Fprintf(&file, "%d\t%s\tno recovery target specified\n\n# comment\n", last.timeline, next.begin)
			want = append(want, next)
		}
		if got, err := parseHistory(want[len(want)-1].timeline, file.String()); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%q: got %v, %v, want %v", file.String(), got, err, want)
		}
	}
}

func FuzzParseHistory(f *testing.F) {
	f.Add(uint32(3), "1\t0/3000\treason\n\n2\t0/2000\treason\n")
	f.Fuzz(func(t *testing.T, timeline uint32, content string) {
		spans, err := parseHistory(timeline, content)
		for i := 1; err == nil && i < len(spans); i++ {
			if spans[i].timeline <= spans[i-1].timeline || spans[i].begin < spans[i-1].begin {
				t.Fatalf("the spans %v are out of order", spans)
			}
		}
	})
}

func TestAMemberNeverJoinsAnotherDatabase(t *testing.T) {
	d := &Driver{notes: &notebook{now: notes{System: 1}}}
	_, err := d.relate(t.Context(), &survey{system: 1}, &survey{system: 2})
	for _, err := range []error{err, d.checkSource(t.Context(), &survey{system: 2})} {
		if err == nil || !strings.Contains(err.Error(), "system identifier 2") {
			t.Errorf("got %v, want a refusal", err)
		}
	}
}
