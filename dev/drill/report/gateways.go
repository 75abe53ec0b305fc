package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/dev/drill/oracle"
)

// Gateways contains the figures about the writes of browsers.
type Gateways struct {
	// Writes counts those for which the browser waited. Refused and Unknown count the unacknowledged ones by their last answer.
	Writes       int            `json:"writes"`
	Acknowledged int            `json:"acknowledged"`
	Refused      map[string]int `json:"refused"`
	Unknown      map[string]int `json:"unknown"`
	// ByKey counts acknowledged writes by the way in which they showed their key. Latency includes their repetitions.
	ByKey   map[string]int `json:"byKey"`
	Latency Distribution   `json:"latency"`
	// Repeated counts the acknowledged writes that were refused first, and Diverted those whose first gateway was dead.
	Repeated int `json:"repeated"`
	Diverted int `json:"diverted"`
	// Abandoned counts the calls of slow handlers, whose browser left on purpose.
	Abandoned int        `json:"abandoned"`
	Handovers []Handover `json:"handovers"`
}

// Handover contains the times from the old owner's last write to the new owner's first, for the shards of a switchover.
type Handover struct {
	Switchover string       `json:"switchover"`
	Gap        Distribution `json:"gap"`
}

func buildGateways(u *oracle.UnitHistory) *Gateways {
	if u == nil || u.Shop == nil {
		return nil
	}
	g := &Gateways{Refused: map[string]int{}, Unknown: map[string]int{}, ByKey: map[string]int{}}
	var latencies []time.Duration
	for _, v := range u.Shop.Visits {
		switch {
		case v.Abandoned:
			g.Abandoned++
		case v.Refused:
			g.Refused[v.Reason]++
		case !v.Acknowledged:
			g.Unknown[v.Reason]++
		default:
			g.ByKey[v.Way]++
			latencies = append(latencies, v.End.Sub(v.Start))
			g.Repeated += min(v.Repeated, 1)
			if v.Gateway != v.First {
				g.Diverted++
			}
		}
	}
	g.Writes, g.Acknowledged, g.Latency = len(u.Shop.Visits)-g.Abandoned, len(latencies), Distribute(latencies)
	gaps := map[string][]time.Duration{}
	for _, h := range oracle.Handovers(*u) {
		gaps[h.Switchover] = append(gaps[h.Switchover], h.Gap)
	}
	for _, s := range u.Switchovers {
		if len(gaps[s.Name]) > 0 {
			g.Handovers = append(g.Handovers, Handover{s.Name, Distribute(gaps[s.Name])})
		}
	}
	return g
}

// Lines returns the figures in words.
func (g *Gateways) Lines() []string {
	var gaps []string
	for _, h := range g.Handovers {
		gaps = append(gaps, fmt.Sprintf("%s %.1f s", h.Switchover, h.Gap.Max/1000))
	}
	return []string{
		fmt.Sprintf("%d writes of browsers through gateways to a service in Python; %d more left a slow handler on purpose", g.Writes, g.Abandoned),
		fmt.Sprintf("acknowledged: %s; p50/p99 %s; %d after a refusal, %d at another gateway", counts(g.ByKey), pair(g.Latency), g.Repeated, g.Diverted),
		fmt.Sprintf("refused: %s; without a result: %s", counts(g.Refused), counts(g.Unknown)),
		"longest gap for a shard: " + strings.Join(gaps, ", "),
	}
}

// counts returns the sum of numbers, followed by each of them.
func counts(by map[string]int) string {
	sum := 0
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(by)) {
		sum += by[what]
		parts = append(parts, fmt.Sprintf("%s: %d", what, by[what]))
	}
	if sum == 0 {
		return "0"
	}
	return fmt.Sprintf("%d (%s)", sum, strings.Join(parts, ", "))
}

func (g *Gateways) text(b *strings.Builder) {
	if g != nil {
		fmt.Fprintf(b, "\n  %s\n", strings.Join(g.Lines(), "\n    "))
	}
}
