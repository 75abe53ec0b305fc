//go:build linux && e2e

package distance

import (
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/e2e-multicluster/netns"
)

func TestHealthyRegionsKeepTheirPermitsWhenTheLeadersRegionIsCutOff(t *testing.T) {
	e := newEstate(t, world)

	// Without aa, the election uses the longest link.
	leaders := []string{"aa", "aa", "bb", "aa", "aa", "cc", "aa", "aa"}
	for i, leader := range leaders {
		e.settle(leader)

		// Permits are renewed at fixed moments of each second, so each cut begins at another one.
		offset := time.Duration(i) * time.Second / time.Duration(len(leaders))
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second + offset))) // the moment of the cut

		since := record.Now()
		e.shape(netns.Link{Loss: 1}, leader)
		time.Sleep(8 * time.Second) // the cut outlasts an election and a permit

		healthy := slices.DeleteFunc(slices.Clone(regions), func(region string) bool { return region == leader })
		t.Logf("%s is cut off; the shortest permit at a write had %s left", leader, e.leastPermit(since, healthy))
		e.keptPermits(since, healthy...)

		if got := e.outcome(leader, since.Add(6*time.Second)); got.noPermit == 0 || got.acknowledged > 0 {
			t.Errorf("unit in %s, which is cut off: got %+v, want its guard to refuse writes", leader, got)
		}
	}
}

// leastPermit returns the shortest remaining time with which a guard in some regions has admitted a write.
func (e *estate) leastPermit(since record.Time, in []string) time.Duration {
	journals, err := record.ReadJournals(e.site.Records())
	e.must(err)

	least := time.Hour
	for _, entries := range journals {
		for _, entry := range entries {
			if entry.What == record.Admitted && entry.At > since && slices.Contains(in, entries[0].Region) {
				least = min(least, entry.Left)
			}
		}
	}
	return least.Round(time.Millisecond)
}
