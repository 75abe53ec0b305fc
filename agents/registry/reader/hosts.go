package reader

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/process/backoff"
)

const (
	// Go's resolver doesn't tell the TTL, so each name is looked up at one interval, and sooner after a failure.
	lookUpEvery, lookUpAgain = 30 * time.Second, 5 * time.Second
	lookUpWithin             = 10 * time.Second
	// awaitHosts is how long after a new connection the core waits for the first answers of DNS.
	awaitHosts = 5 * time.Minute
	// maxHosts limits the names of a registry, maxHostAddresses the addresses of one, and maxLookups the lookups at one time.
	maxHosts, maxHostAddresses, maxLookups = 10_000, 64, 16
)

// host is a name under which instances are registered.
type host struct {
	// users has an entry without an address for each of the instances.
	users map[hostUser]entry
	// addresses are from the last answer, and sorted. If there are none, fault says why.
	addresses []netip.Addr
	fault     string
	// answered says that DNS has given addresses, or denied the name. failures counts the lookups without an answer since then.
	answered bool
	failures int
}

type hostUser struct {
	service *service
	id      uint64
}

// isHostName reports whether a text is a DNS name. It excludes forms such as 10.1, which C libraries take for addresses.
func isHostName(text string) bool {
	text = strings.ToLower(strings.TrimSuffix(text, "."))
	last := text[strings.LastIndexByte(text, '.')+1:]
	return len(validation.IsDNS1123Subdomain(strings.ReplaceAll(text, "_", "x"))) == 0 && strings.Trim(last, "0123456789") != ""
}

// follow keeps the addresses of an entry with a host name up to date. It ignores other entries.
func (c *core) follow(s *service, name string, e entry) {
	if e.use != named {
		return
	}
	h := c.hosts[name]
	if h == nil {
		if len(c.hosts) == maxHosts {
			return
		}
		name = strings.Clone(name)
		h = &host{users: map[hostUser]entry{}, fault: "the first lookup is still running"}
		c.hosts[name], c.lookups = h, append(c.lookups, name)
	}
	if s.unfollow(e.id); s.hosts == nil {
		s.hosts = map[uint64]*host{}
	}
	s.hosts[e.id], h.users[hostUser{s, e.id}] = h, e
}

func (s *service) unfollow(id uint64) {
	if h := s.hosts[id]; h != nil {
		delete(h.users, hostUser{s, id})
		delete(s.hosts, id)
	}
}

func (s *service) unfollowAll() {
	for id := range s.hosts {
		s.unfollow(id)
	}
}

// expand appends an entry. If it has a host name, it appends one for each address, or one that says why there is none.
func (c *core) expand(to []entry, name string, e entry) []entry {
	if e.use != named {
		return append(to, e)
	}
	h := c.hosts[name]
	switch {
	case h == nil:
		return append(to, unused(e.id, leftOut, fmt.Sprintf("a registry may have at most %d host names", maxHosts)))
	case len(h.addresses) == 0:
		return append(to, unused(e.id, leftOut, fmt.Sprintf("the host %q has no address: %s", name, h.fault)))
	}
	for _, address := range h.addresses {
		if where := c.mapping.otherNetwork(address); where != "" {
			to = append(to, unused(e.id, elsewhere, where))
		} else {
			e.use, e.at = usable, netip.AddrPortFrom(address, e.at.Port())
			to = append(to, e)
		}
	}
	return to
}

// resolved takes the result of a lookup, and reports whether the name is still needed. If DNS doesn't answer, the addresses stay.
func (c *core) resolved(name string, found []netip.Addr, err error) (needed bool) {
	h := c.hosts[name]
	// An endpoint that waits for a confirmation has no entry, but the answer may have its name.
	if len(h.users) == 0 && !c.doubtsAny(h.addresses) {
		delete(c.hosts, name)
		delete(c.failingHosts, name)
		return false
	}
	before := *h
	if dns, ok := errors.AsType[*net.DNSError](err); err == nil || ok && dns.IsNotFound {
		h.answered, h.failures = true, 0
		h.addresses, h.fault = c.usableAddresses(found)
		delete(c.failingHosts, name)
	} else {
		h.fault = "DNS doesn't answer"
		if h.failures++; h.failures > 1 && len(h.addresses) > 0 {
			c.failingHosts[name] = struct{}{}
		}
	}
	if !slices.Equal(h.addresses, before.addresses) || h.fault != before.fault {
		for user, e := range h.users {
			c.removeEntries(user.service, user.id)
			c.insertEntries(user.service, name, e)
			c.touch(user.service)
		}
	}
	return true
}

// doubtsAny reports whether an endpoint with one of the addresses waits for a confirmation.
func (c *core) doubtsAny(addresses []netip.Addr) bool {
	for _, d := range c.doubts {
		for at := range d.since {
			if slices.Contains(addresses, at.Addr()) {
				return true
			}
		}
	}
	return false
}

// usableAddresses drops the addresses that mean another machine to each caller, such as that of localhost. fault applies if none is left.
func (c *core) usableAddresses(found []netip.Addr) (usable []netip.Addr, fault string) {
	fault = "DNS doesn't know it"
	for _, address := range found {
		if address = address.Unmap(); isOneMachine(address) && c.allow.Check(address) == nil {
			usable = append(usable, address)
		} else {
			fault = "DNS gives only loopback, link-local, multicast or metadata addresses"
		}
	}
	slices.SortFunc(usable, netip.Addr.Compare)
	usable = slices.Compact(usable)
	return usable[:min(len(usable), maxHostAddresses)], fault
}

// awaitsHosts reports whether a name may still turn out to have the address of an endpoint from before the agent's start. If retries is
// false, only the first lookup of each name counts.
func (c *core) awaitsHosts(now time.Time, retries bool) bool {
	for _, h := range c.hosts {
		if !h.answered && (retries || h.failures == 0) {
			return now.Sub(c.connectedAt) < c.pace.Of(awaitHosts)
		}
	}
	return false
}

// hostsProblem returns an error if endpoints have addresses that DNS no longer confirms.
func (c *core) hostsProblem() error {
	first := ""
	for name := range c.failingHosts {
		if first == "" || name < first {
			first = name
		}
	}
	if first == "" {
		return nil
	}
	return fmt.Errorf("DNS doesn't answer for host names such as %q, so their last addresses stay: check the agent's resolver", first)
}

// resolve looks a name up until no instance has it.
func (r *run) resolve(name string) {
	for needed := true; needed && r.ctx.Err() == nil; {
		r.lookups <- struct{}{}
		ctx, cancel := context.WithTimeout(r.ctx, lookUpWithin)
		found, err := r.cfg.Lookup(ctx, "ip", name)
		cancel()
		<-r.lookups
		r.change(func() { needed = r.ctx.Err() == nil && r.core.resolved(name, found, err) })
		pause := lookUpEvery
		if err != nil {
			pause = lookUpAgain
		}
		backoff.Sleep(r.ctx, jitter(r.cfg.Pace.Of(pause)))
	}
}
