package doctor

import (
	"crypto/x509"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/internal/foundation/reason"
)

const (
	// slowSync is also the limit of the alert about slow disks.
	slowSync  = 100 * time.Millisecond
	littleMiB = 256
	// At clocksFail, servers refuse a new one.
	clocksWarn, clocksFail = 5 * time.Second, time.Minute

	syncClocks = "run an NTP client, such as chrony or systemd-timesyncd, on every machine"
)

// disk judges a disk. A durable one must keep its data through a power cut.
func (r *report) disk(subject string, d checkup.Disk, durable bool) {
	t := r.on("disk", subject)
	if d.Error != "" {
		t.add(failed, d.Directory+": "+d.Error, "free some space, repair the disk, or let the process's user write there")
		return
	}
	if len(d.Syncs) == 0 {
		t.add(unknown, d.Directory+": no sync was measured", "try again")
		return
	}
	median, slowest := d.Syncs[len(d.Syncs)/2], slices.Max(d.Syncs)
	message := fmt.Sprintf("%s has %d MiB free; %d syncs took %s (median) to %s",
		d.Directory, d.Free>>20, len(d.Syncs), median.Round(time.Microsecond), slowest.Round(time.Microsecond))
	switch {
	case d.InMemory && durable:
		t.add(warning, d.Directory+" is in memory (tmpfs), so a reboot loses it", "put dataDir on a disk")
	case d.Free>>20 < littleMiB:
		t.add(warning, message, "free some space; "+see("a-disk-is-full"))
	case slowest > slowSync:
		t.add(warning, message, fmt.Sprintf("use a disk that syncs within %s, or move other writers away from it", slowSync))
	default:
		t.ok("%s", message)
	}
}

func (r *report) certificates(subject string, all []checkup.Certificate, now time.Time) {
	t, good := r.on("certificates", subject), 0
	for _, c := range all {
		switch {
		case c.Error != "":
			t.add(unknown, c.Name+": "+c.Error, "correct the file")
		case now.Before(c.NotBefore):
			t.add(failed, c.Name+": not valid before "+plain.Date(c.NotBefore), "correct the clock here, or where the certificate was made")
		case now.After(c.NotAfter):
			t.add(failed, c.Name+": expired at "+plain.Date(c.NotAfter), "renew it; "+see("a-certificate-expires"))
		case identity.EndsSoon(&x509.Certificate{NotBefore: c.NotBefore, NotAfter: c.NotAfter}, now):
			t.add(warning, c.Name+": expires at "+plain.Date(c.NotAfter), "renew it; "+see("a-certificate-expires"))
		default:
			good++
		}
	}
	if good > 0 && good == len(all) {
		first := slices.MinFunc(all, func(a, b checkup.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		t.ok("valid until %s (%s)", plain.Date(first.NotAfter), first.Name)
	}
}

// clocks compares clocks with each other. Two that are more than clocksFail apart give the result far.
func (r *report) clocks(subject string, clocks map[string]*offset, far result) {
	t, names := r.on("clock", subject), slices.Sorted(maps.Keys(clocks))
	if i := slices.IndexFunc(names, func(name string) bool { return clocks[name] == nil }); i >= 0 {
		t.add(unknown, "the time of "+names[i]+" is not known", "compare the output of date -u on the machines")
		return
	}
	var apart offset
	var message string
	for _, a := range names {
		for _, b := range names {
			if a != b {
				apart.most = max(apart.most, clocks[a].most-clocks[b].least)
			}
			if least := clocks[a].least - clocks[b].most; least > apart.least {
				apart.least, message = least, fmt.Sprintf("%s is at least %s ahead of %s", a, least.Truncate(time.Second), b)
			}
		}
	}
	switch {
	case apart.least > clocksFail:
		t.add(far, message, syncClocks)
	case apart.least > clocksWarn:
		t.add(warning, message, syncClocks)
	case apart.most > 2*clocksWarn:
		t.add(unknown, "the answers took too long to compare the clocks", "try again")
	default:
		t.ok("%s differ by less than %s", strings.Join(names, ", "), apart.most.Truncate(time.Second)+time.Second)
	}
}

func (r *report) route(from string, route checkup.Route) {
	t := r.on("route", route.To+" "+route.Port)
	message := fmt.Sprintf("%s from %s: %s", route.Address, from, route.Error)
	switch code := reason.OfConnection(route.Error); {
	case route.Error == "":
		t.ok("%s answers %s", route.Address, from)
	case route.Early:
		t.add(unknown, message, "try again when the servers run")
	case code == reason.ConnectionRefused:
		t.add(failed, message, "start "+route.To+"; if it runs, correct this address, or the firewall that rejects it")
	case code == reason.BadCertificate:
		t.add(failed, message, "give both ends valid certificates from the same CA; "+see("a-certificate-is-refused"))
	case code == reason.UnknownHost:
		t.add(failed, message, "correct the host name, or the caller's DNS")
	case code == reason.PeerRefused:
		t.add(failed, message, see("servers-refuse-each-other"))
	default:
		t.add(failed, message, "open the port in the firewalls, and check the routes in both directions; if nobody reaches "+route.To+", it is down or hangs")
	}
}

// ranges compares the pod ranges of a cluster with those of the others in its network.
func (r *report) ranges(c checkup.Cluster, all []checkup.Cluster) {
	var overlaps, unsure []string
	own, ownExact := podRanges(c)
	for _, other := range all {
		if other.Name == c.Name || other.Network != c.Network {
			continue
		}
		theirs, exact := podRanges(other)
		switch shared := intersect(own, theirs); {
		case len(shared) > 0 && exact && ownExact:
			overlaps = append(overlaps, fmt.Sprintf("%s with %s", shared[0], other.Name))
		case len(shared) > 0 || len(own) == 0 || len(theirs) == 0:
			unsure = append(unsure, other.Name)
		}
	}
	switch t := r.on("ranges", c.Name); {
	case len(overlaps) > 0:
		t.add(failed, "its pods share "+plain.Few(overlaps, shown),
			"give one cluster other ranges, or another network: see docs/guides/run/clusters.md#overlapping-pod-ranges")
	case len(unsure) > 0:
		t.add(unknown, "its pod ranges, or those of "+plain.Few(unsure, shown)+", are not reported",
			"put the exact ranges into spec.allow.addresses of the Clusters, or into --pod-ranges before a cluster joins")
	default:
		t.ok("no other Kubernetes cluster in its network has its pod ranges")
	}
}

// podRanges returns the ranges in which a cluster's pods are. Those of spec.allow alone are not exact, since they may be much wider.
func podRanges(c checkup.Cluster) (_ []netip.Prefix, exact bool) {
	if len(c.Allowed) == 0 {
		return c.Pods, true
	}
	if both := intersect(c.Pods, c.Allowed); len(both) > 0 {
		return both, true
	}
	return c.Allowed, false
}

func intersect(some, others []netip.Prefix) (both []netip.Prefix) {
	for _, a := range some {
		for _, b := range others {
			if a.Overlaps(b) && a.Bits() > b.Bits() {
				both = append(both, a)
			} else if a.Overlaps(b) {
				both = append(both, b)
			}
		}
	}
	return both
}
