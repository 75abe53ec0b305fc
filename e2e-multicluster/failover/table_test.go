//go:build linux && e2e

package failover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// row has the results of one system for one event at one distance.
type row struct {
	system, event string
	distance      distance
	// pauses has one time for each repetition. own has the databases' part of it, for Pentad's planned moves.
	pauses, own []time.Duration
	lost        int
}

func median(all []time.Duration) time.Duration {
	sorted := slices.Sorted(slices.Values(all))
	return (sorted[(len(all)-1)/2] + sorted[len(all)/2]) / 2
}

func spread(all []time.Duration) string {
	return fmt.Sprintf("%.2f s (%.2f to %.2f)", median(all).Seconds(), slices.Min(all).Seconds(), slices.Max(all).Seconds())
}

// table returns the table of docs/reference/performance.md.
func table(rows []*row) string {
	slices.SortStableFunc(rows, func(a, b *row) int { return cmp.Or(cmp.Compare(a.event, b.event), a.distance[0]-b.distance[0]) })

	var out strings.Builder
	out.WriteString("\n| event | round trip | system | no writes: median (range) | lost writes | relative to the best peer | of that |\n")
	out.WriteString("|---|---|---|---|---:|---:|---|\n")

	for _, r := range rows {
		part := ""
		if len(r.own) > 0 {
			part = "the databases: " + spread(r.own)
		} else if r.event == "disaster" {
			part = fmt.Sprintf("T: %.0f s", v1alpha1.DefaultPermit.Seconds())
		}

		rtt := strings.NewReplacer("-", ", ", "ms", " ms").Replace(r.distance.String())
		fmt.Fprintf(&out, "| %s | %s | %s | %s | %d | %s | %s |\n", r.event, rtt, r.system, spread(r.pauses), r.lost, ratio(r, rows), part)
	}
	return out.String() + "\n"
}

// ratio compares a row of Pentad with the fastest peer that ran. It is empty for other rows.
func ratio(r *row, rows []*row) string {
	var peers []time.Duration
	for _, peer := range rows {
		if !isPentad(peer.system) && peer.event == r.event && peer.distance == r.distance {
			peers = append(peers, median(peer.pauses))
		}
	}

	if !isPentad(r.system) || len(peers) == 0 {
		return ""
	}
	return fmt.Sprintf("%.2f", median(r.pauses).Seconds()/slices.Min(peers).Seconds())
}
