package reader

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

const (
	// MaxExamples limits the examples and the collisions in a Status.
	MaxExamples = 10
	// maxReason and maxProblem limit the texts about one entry and about the registry, in bytes.
	maxReason  = 300
	maxProblem = 1000
)

// Status is the state of a Reader. Its texts are printable, and have a limited length.
type Status struct {
	// Read says that the registry has answered as a whole since Run began. Connected says that the reader watches it now.
	Read, Connected bool
	// Problem is what the reader last passed to Sink.Problem. It wraps source.ErrLost if the registry doesn't answer.
	Problem error
	// Mismatch says which settings match nothing, and what the registry has. While Connected, it is never empty if Instances is 0.
	Mismatch string
	// Services and Instances count what the feed has, apart from services without endpoints.
	Services, Instances int
	// Waiting counts the Instances that the registry no longer has. They wait for the end of the grace, or for a confirmation.
	Waiting int
	// Unchecked counts the Instances that get no health check, because Config.Allow doesn't allow their address.
	Unchecked int
	// LeftOut counts the bad entries, the entries of refused names, and the entries beyond a limit. The last part is exact only after a
	// whole answer.
	LeftOut int
	// Examples has the reasons for some of them, sorted. Collisions are listed apart.
	Examples []string
	// Collisions are sorted by service.
	Collisions []Collision
}

// Collision says that two native names map to one service.
type Collision struct {
	// Kept is the older native name, which has the service. Refused is the younger one.
	Service, Kept, Refused string
}

// String says what happened, and what to do.
func (c Collision) String() string {
	return fmt.Sprintf("%q is left out, because %q already has the name %s: add one of them to names.exceptions", c.Refused, c.Kept, c.Service)
}

func (c *core) status() Status {
	status := Status{Read: c.answered, Connected: c.connected, Instances: c.endpoints, Waiting: c.doubted, Unchecked: c.unchecked, LeftOut: c.excess}
	if c.excess > 0 {
		status.Examples = append(status.Examples, fmt.Sprintf("a registry may have at most %d services and %d instances: select fewer in import.services",
			c.limits.services, c.limits.instances))
	}
	for _, s := range c.services {
		if len(s.endpoints) > 0 {
			status.Services++
		}
		if _, held := c.held[s]; held || !c.connected {
			for _, e := range s.endpoints {
				if e.missing && c.holds(e) {
					status.Waiting++
				}
			}
		}
		c.countLeftOut(s, &status)
	}
	slices.Sort(status.Examples)
	slices.SortFunc(status.Collisions, func(a, b Collision) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Refused, b.Refused))
	})
	status.Examples = slices.Clone(status.Examples[:min(len(status.Examples), MaxExamples)])
	status.Collisions = slices.Clone(status.Collisions[:min(len(status.Collisions), MaxExamples)])
	if c.connected {
		status.Mismatch = printable(c.mismatch(status), maxProblem)
	}
	return status
}

func (c *core) countLeftOut(s *service, status *Status) {
	examples := 0
	leaveOut := func(n int, reason string) {
		status.LeftOut += n
		if examples++; examples <= MaxExamples {
			status.Examples = append(status.Examples, fmt.Sprintf("service %.100q: %s", s.native, reason))
		}
	}
	if s.excess > 0 {
		leaveOut(s.excess, fmt.Sprintf("a service may have at most %d instances, and a registry at most %d", c.limits.serviceInstances, c.limits.instances))
	}
	for _, e := range s.entries {
		if e.use == usable {
			break // the others have no address, so they come first
		}
		if e.use == leftOut {
			leaveOut(1, e.traits.Value().fault)
		}
	}
	if s.fault != "" {
		if n := s.usable(); n > 0 {
			leaveOut(n, s.fault)
		}
	} else if owner := c.owner(s.name); s.claimed && owner != s {
		status.LeftOut += s.usable()
		status.Collisions = append(status.Collisions, Collision{Service: s.name, Kept: owner.native, Refused: s.native})
	}
}

// printable escapes the characters that a terminal or a log could misread, and cuts the text after about limit bytes.
func printable(text string, limit int) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case b.Len() >= limit:
			return b.String() + "…"
		case unicode.IsGraphic(r):
			b.WriteRune(r)
		default:
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}

// problem is an error whose text may come from the registry.
type problem struct{ cause error }

func (p problem) Error() string { return printable(p.cause.Error(), maxProblem) }
func (p problem) Unwrap() error { return p.cause }
