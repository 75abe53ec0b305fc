package eureka

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/agents/registry"
)

const (
	// maxVIPs limits the VIPs of one instance.
	maxVIPs = 64
	// indexedFor is how long the index keeps an application. A second server may still have what the watched one has lost (rule 12).
	indexedFor = 3 * readAllEvery
)

// services returns the instance for each service that it belongs to. Clients look instances up by VIP, not by application: they split
// vipAddress at commas and ignore case (Applications.addInstanceToMap). An alias keeps the VIP's own spelling.
func (r record) services() iter.Seq2[string, registry.Instance] {
	return func(yield func(string, registry.Instance) bool) {
		var seen []string
		for vip := range strings.SplitSeq(cmp.Or(strings.Trim(r.vip, ", "), r.app), ",") {
			vip = strings.TrimSpace(vip)
			name, instance := strings.ToUpper(vip), r.instance
			if name == "" || slices.Contains(seen, name) {
				continue
			}
			seen = append(seen, name)
			if name != r.app {
				instance.ID = r.app + "/" + instance.ID // an ID is unique only in its application
			}
			if vip != name && instance.Err == nil {
				instance.Aliases = []string{vip}
			}
			if !yield(name, instance) {
				return
			}
		}
	}
}

// vipIndex knows which applications serve a VIP of another name. The server's own lookup by VIP is case-sensitive, unlike that of its clients.
type vipIndex struct {
	mu sync.Mutex
	// seen has the last time at which an application had a VIP, by VIP and application.
	seen map[string]map[string]time.Time
	// listedAt is the time of the last list of all instances.
	listedAt time.Time
}

// note adds the records of an answer. all says that it lists all instances.
func (x *vipIndex) note(records []record, all bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	now := time.Now()
	for _, r := range records {
		for name := range r.services() {
			if name == r.app {
				continue
			}
			if x.seen[name] == nil {
				x.seen[name] = map[string]time.Time{}
			}
			x.seen[name][r.app] = now
		}
	}
	if all {
		x.listedAt = now
		maps.DeleteFunc(x.seen, func(_ string, apps map[string]time.Time) bool {
			maps.DeleteFunc(apps, func(_ string, at time.Time) bool { return now.Sub(at) > indexedFor })
			return len(apps) == 0
		})
	}
}

// applications returns the applications that may serve a VIP. It returns false if the index is too old to say.
func (x *vipIndex) applications(name string) ([]string, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return append(slices.Sorted(maps.Keys(x.seen[name])), name), time.Since(x.listedAt) < indexedFor
}
