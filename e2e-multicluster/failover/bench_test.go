//go:build linux && e2e

package failover

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// step is repeated until it succeeds.
type step = func() error

// system manages a synchronous pair.
type system interface {
	// setup starts the system with its primary in the site a, and returns the steps that are left.
	setup() []step
	// protects returns an error unless the standby could take over now.
	protects(primary string) error
	// move asks for a planned move of the primary.
	move(to string) error
}

type contender struct {
	name string
	new  func(*lab) system
}

var contenders = []contender{
	{"pentad-default", func(l *lab) system { return &pentad{lab: l} }},
	{"pentad-shortest", func(l *lab) system { return &pentad{lab: l, timeouts: pentadShortest} }},
	{"patroni-default", func(l *lab) system { return &patroni{lab: l} }},
	{"patroni-shortest", func(l *lab) system { return &patroni{lab: l, timeouts: patroniShortest} }},
	{"pg_auto_failover", func(l *lab) system { return &autoFailover{l} }},
}

const (
	// calm is how long the writer writes before and after each event.
	calm = 2 * time.Second
	// sideBySide is how many pairs of one distance wait for their failovers at the same time.
	sideBySide = 3
	// longestLoop is the longest period of any system's checks. The deaths are spread over it.
	longestLoop = 10 * time.Second
	// operatorReacts is the time between the loss of a site and the command for a Disaster.
	operatorReacts = 12 * time.Second
)

func other(member string) string { return members[1-slices.Index(members, member)] }

func isPentad(system string) bool { return strings.HasPrefix(system, "pentad") }

// BenchmarkFailover has the cases SYSTEM/EVENT/rtt=DISTANCE. It prints its results as a table in Markdown.
func BenchmarkFailover(b *testing.B) {
	if *repetitions < 1 {
		b.Fatalf("repetitions: %d must be at least 1", *repetitions)
	}

	logs := cmp.Or(os.Getenv(logsVariable), filepath.Join(os.TempDir(), "pentad-failover-logs-"+rand.Text()))

	var rows []*row
	measure := func(b *testing.B, c contender, event string, run func(*trial), distances ...distance) {
		b.Run(event, func(b *testing.B) {
			t := &trial{B: b, contender: c, logs: logs}

			// These benchmarks only apply the pattern. The distances then run together, because they mostly wait.
			for _, d := range distances {
				b.Run("rtt="+d.String(), func(b *testing.B) {
					b.ReportMetric(0, "ns/op")
					t.rows = append(t.rows, &row{system: c.name, event: event, distance: d})
				})
			}

			if len(t.rows) > 0 {
				run(t)
				rows = append(rows, t.rows...)
			}
		})
	}

	for _, c := range contenders {
		b.Run(c.name, func(b *testing.B) {
			measure(b, c, "death", (*trial).deaths, distance{}, distance{30, 30, 30})
			measure(b, c, "planned", (*trial).moves, distance{}, distance{30, 30, 30})
			if c.name == "pentad-default" {
				measure(b, c, "disaster", (*trial).disasters, distance{80, 150, 230})
			}
		})
	}

	if len(rows) == 0 && !b.Failed() {
		b.Fatal("no case ran: a pattern has the form SYSTEM/EVENT/DISTANCE, as in pentad-default/planned/30ms")
	}
	fmt.Print(table(rows))

	if b.Failed() || os.Getenv(logsVariable) != "" {
		fmt.Println("the logs are in", logs)
	} else {
		_ = os.RemoveAll(logs)
	}
}

// trial measures one event with one system. It has a row for each distance.
type trial struct {
	*testing.B
	contender contender
	rows      []*row
	logs      string
}

// moves moves the primary of one pair for each distance back and forth. The pairs take turns.
func (t *trial) moves() {
	t.withPairs(1, func(pairs []*pair) {
		for range *repetitions {
			for _, p := range pairs {
				p.begin(calm)
				p.must(p.system.move(other(p.primary)))
				pause, end := p.judge()

				if system, ok := p.system.(*pentad); ok {
					p.row.own = append(p.row.own, system.ownTime())
				}
				p.record(pause, end)
			}
		}
	})
}

// deaths powers off the primary's machine.
func (t *trial) deaths() {
	t.withFreshPairs(func(pairs []*pair) {
		for _, p := range pairs {
			p.begin(longestLoop / time.Duration(sideBySide*len(t.rows)))
			p.powerOff(database("a"))
		}

		for _, p := range pairs {
			p.record(p.judge())
		}
	})
}

// disasters powers off the primary's site with the Raft leader, and measures from the operator's first command.
func (t *trial) disasters() {
	t.withFreshPairs(func(pairs []*pair) {
		for _, p := range pairs {
			p.begin(calm)
			_, err := p.system.(*pentad).cli("store", "disarm", store)
			p.must(err)

			p.powerOff(database("a"))
			p.powerOff(control("a"))
		}
		time.Sleep(operatorReacts) // part of the scenario

		for _, p := range pairs {
			commanded := time.Now()
			p.must(p.system.(*pentad).switchOver("--to", "b", "--mode", "Disaster", "--without-standby"))
			_, end := p.judge()
			p.record(end.Sub(commanded), end)
		}
	})
}

// withFreshPairs gives each repetition its own pair.
func (t *trial) withFreshPairs(use func([]*pair)) {
	for left := *repetitions; left > 0; left -= sideBySide {
		t.withPairs(min(sideBySide, left), use)
	}
}

// withPairs sets up n pairs for each distance, and removes them after use.
func (t *trial) withPairs(n int, use func([]*pair)) {
	fmt.Println(time.Now().UTC().Format(time.TimeOnly), "setting up", t.Name())

	var pairs []*pair
	for i := range n {
		for _, r := range t.rows {
			l := newLab(t.B, r.distance, filepath.Join(t.logs, fmt.Sprintf("%s-%s-%s-%d", r.system, r.event, r.distance, len(r.pauses)+i+1)))
			defer l.close()
			l.createDatabase()

			p := &pair{lab: l, row: r, system: t.contender.new(l), primary: "a"}
			p.steps = append(p.system.setup(), p.protected)
			pairs = append(pairs, p)
		}
	}

	reported := time.Now()
	patience.MustSucceed(t, "set up "+t.contender.name, func() (waiting error) {
		for _, p := range pairs {
			waiting = cmp.Or(waiting, p.advance())
		}

		if waiting != nil && time.Since(reported) > 20*time.Second {
			reported = time.Now()
			fmt.Printf("%s still setting up: %.200s\n", reported.UTC().Format(time.TimeOnly), waiting)
		}
		return waiting
	})

	for _, p := range pairs {
		p.writer = startWriter(p.lab)
		defer p.writer.stop()
	}
	use(pairs)
}
