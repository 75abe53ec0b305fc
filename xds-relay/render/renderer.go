package render

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/xds-relay/internal/sample"
)

// ErrRefused is wrapped by the errors of Renderer.Refused.
var ErrRefused = errors.New("all calls are refused")

// Renderer updates a feed of resources when a catalog changes, for one view. In the feed, a record's kind is the type URL, its key
// the resource's name, and its value the Body. It renders only services that have changed, and writes only resources that have
// changed. It isn't safe for concurrent use, and must be the only writer of its feed. BareOf reads the other records.
//
// When a service or a port is removed, its records are deleted: listeners first and endpoints last. The server of the feed must send
// the content of Absent for them, because a deletion alone would not stop the traffic. It knows from the deletion that clients may
// still use the clusters that their previous routes name.
type Renderer struct {
	view   View
	served map[string]rendering
	failed map[string]Failure
	// needed is nil if every service is rendered.
	needed *needed
	// front is 1 more than the catalog's PublicVersion from which the front of gateways was rendered.
	front uint64
	// public has the services in the front.
	public []string
	access accessState
}

// Services is a catalog, or a snapshot of it.
type Services interface {
	Names() []string
	Service(name string) (*catalog.Service, bool)
}

// Failure says why a service can't be rendered, or why all calls to it are refused. In the first case, its previous resources are
// still served.
type Failure struct {
	Service string
	Err     error
}

// New returns a renderer for a view. It renders nothing yet.
func New(v View) (*Renderer, error) {
	if err := v.Validate(); err != nil {
		return nil, fmt.Errorf("renderer: %w", err)
	}
	r := &Renderer{view: v, served: map[string]rendering{}, failed: map[string]Failure{}}
	if v.Lazy {
		r.needed = new(needed)
	}
	return r, nil
}

// View returns the view that the renderer renders for.
func (r *Renderer) View() View { return r.view }

// Begin renders the whole catalog as the first commit of a new incarnation of the feed. Call it after the catalog has received
// every feed up to its commit mark, because it removes every name that is missing. An error comes from the feed. Failed returns
// services that can't be rendered. The feed of gateways is complete only after the next Update, which adds their front.
func (r *Renderer) Begin(c Services, incarnation uint64, log *feed.Log) (feed.Position, error) {
	fresh := Renderer{view: r.view, needed: r.needed, served: map[string]rendering{}, failed: map[string]Failure{}}
	var whole []feed.Change
	for _, name := range c.Names() {
		s, _ := c.Service(name)
		now, ok := fresh.render(name, s)
		if !ok {
			continue
		}
		fresh.served[name] = now
		for _, res := range now.all() {
			whole = append(whole, change(res))
		}
	}
	whole = append(whole, fresh.renderDirectory(nil)...)
	if complete, ok := c.(*catalog.Catalog); ok { // a snapshot has no access rules: the next Update adds them
		var rules []feed.Change
		rules, fresh.access = fresh.renderAccess(complete)
		whole = append(whole, rules...)
	}
	at, err := log.Begin(incarnation, whole)
	if err != nil {
		return at, fmt.Errorf("render: %w", err)
	}
	*r = fresh
	return at, nil
}

// Update renders the changed services and writes all changed resources in one commit. If none has changed, it makes no commit. It
// returns the feed's position. An error comes from the feed, and then nothing has changed. Failed returns services that can't be
// rendered.
func (r *Renderer) Update(c *catalog.Catalog, changed []string, log *feed.Log) (feed.Position, error) {
	u := update{served: map[string]rendering{}}
	for _, name := range changed {
		var now rendering
		if s, ok := c.Service(name); ok {
			if now, ok = r.render(name, s); !ok {
				continue
			}
		} else {
			delete(r.failed, name)
		}
		u.replace(name, r.served[name], now)
	}
	u.changes = append(u.changes, r.renderDirectory(u.served)...)
	front := c.PublicVersion() + 1
	if r.view.Class == ClassGateway && front != r.front {
		r.public = nil
		for _, p := range c.Public() {
			r.public = append(r.public, p.Service)
		}
		if resources, err := Front(c.Public()); r.check(frontName, resources, err) {
			u.compare(nil, resources) // the feed leaves out what hasn't changed
		}
	}
	rules, access := r.renderAccess(c)
	at, err := log.Commit(append(u.changes, rules...)...)
	if err != nil {
		return at, fmt.Errorf("render: %w", err)
	}
	r.front, r.access = front, access
	for name, now := range u.served {
		if now.service == nil {
			delete(r.served, name)
		} else {
			r.served[name] = now
		}
	}
	return at, nil
}

// Failed returns the services that can't be rendered in their present state, sorted by name.
func (r *Renderer) Failed() []Failure {
	return slices.SortedFunc(maps.Values(r.failed), func(a, b Failure) int { return cmp.Compare(a.Service, b.Service) })
}

// Refused returns the services with units to which every call is refused, with the reason, sorted by name. Either the owner of
// their shards is unknown, or there would be too many routes. It also returns those whose lanes, routes or endpoints are left out, without
// ErrRefused. It checks all services.
func (r *Renderer) Refused() []Failure {
	var out []Failure
	for name, now := range r.served {
		if now.refused != "" {
			out = append(out, Failure{Service: name, Err: fmt.Errorf("%w: %s", ErrRefused, now.refused)})
		} else if reduced := join("; ", now.reduced, now.sampled()); reduced != "" {
			out = append(out, Failure{Service: name, Err: errors.New(reduced)})
		}
	}
	slices.SortFunc(out, func(a, b Failure) int { return cmp.Compare(a.Service, b.Service) })
	return out
}

func (r *Renderer) render(name string, s *catalog.Service) (rendering, bool) {
	if r.skips(s) {
		return rendering{}, false
	}
	now, err := render(r.served[name], s, r.view)
	if err == nil {
		now.bare, err = bareForms(r.served[name], now, r.view)
	}
	return now, r.check(name, now.all(), err)
}

// check reports whether the result of a rendering can be written, and records why not.
func (r *Renderer) check(name string, resources []Resource, err error) bool {
	for _, res := range resources {
		// One resource that is too large for the feed must not block the commit for the other services.
		if len(res.Body) > feed.MaxValue && sample.Read(res.Body) == nil {
			err = fmt.Errorf("%s %q: %w: it may have %d bytes", res.Type[strings.LastIndexByte(res.Type, '.')+1:], res.Name, feed.ErrTooLarge, feed.MaxValue)
		}
	}
	if err != nil {
		r.failed[name] = Failure{Service: name, Err: err}
		return false
	}
	delete(r.failed, name)
	return true
}

// update collects the changes of one commit.
type update struct {
	changes []feed.Change
	served  map[string]rendering
}

// replace adds the differences between a service's previous and present resources.
func (u *update) replace(service string, before, now rendering) {
	u.served[service] = now
	was, is := before.parts(), now.parts()
	for i := range is {
		if shared(was[i], is[i]) {
			was[i], is[i] = nil, nil
		}
	}
	u.compare(slices.Concat(was...), slices.Concat(is...))
}

// shared reports whether a part was reused.
func shared(a, b []Resource) bool { return len(a) > 0 && len(a) == len(b) && &a[0] == &b[0] }

func (u *update) compare(before, now []Resource) {
	held := make(map[Name][]byte, len(before))
	for _, res := range before {
		held[Name{res.Type, res.Name}] = res.Body
	}
	for _, res := range now {
		name := Name{res.Type, res.Name}
		if body, ok := held[name]; !ok || !bytes.Equal(body, res.Body) {
			u.changes = append(u.changes, change(res))
		}
		delete(held, name)
	}
	// In reverse order, a resource comes before those that it names.
	for _, res := range slices.Backward(before) {
		if name := (Name{res.Type, res.Name}); held[name] != nil {
			u.changes = append(u.changes, feed.Change{Kind: name.Type, Key: name.Name})
		}
	}
}

func change(r Resource) feed.Change { return feed.Change{Kind: r.Type, Key: r.Name, Value: r.Body} }
