package zookeeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"pentad.dev/pentad/agents/registry"
)

const (
	// checkEvery is the time between two reads of all nodes. A watch stays silent after its user has lost the right to read (rule 10).
	checkEvery = time.Minute
	// depth is the number of levels in the deepest layout: root, application, instance and revision.
	depth = 4
)

// role says what a layout does with one kind of node.
type role struct {
	// Either onChildren or onData is set. They get the node's content at first, and after each change.
	onChildren func(path string, children []string)
	onData     func(path string, data []byte)
	// onMissing is called if the node doesn't exist. Its error ends the watch.
	onMissing func(path string) error
	// awaited says that the watch waits for a missing node. Otherwise it forgets the node, until the parent lists it again.
	awaited bool
	// root says that the watch ends if the user may not read the node.
	root bool
	// optional says that it is no problem if the user may not read the node.
	optional bool
}

// node is a node that a watch follows.
type node struct {
	role *role
	// version is the zxid of the last change that the watch has read, or one of the constants below.
	version int64
	// armed says that ZooKeeper will report the node's next change.
	armed bool
}

const (
	unread  = -1
	absent  = -2
	refused = -3
)

// content is the result of reading a node.
type content struct {
	children []string
	data     []byte
	version  int64
	// err says why the node was refused.
	err error
}

// watch follows a tree of nodes with ZooKeeper's one-time watches. The layout decides which nodes belong to the tree.
type watch struct {
	session *session
	fired   *firings
	// out takes the layout's changes.
	out   changes
	nodes map[string]node
	// due are the nodes to read in the next round.
	due map[string]bool
	// problems has an error for each node whose instances are unknown. reported is the text of the last report about them.
	problems map[string]error
	reported string
	// afterRound may be nil.
	afterRound func()
}

// changes is the part of registry.Observer that layouts use.
type changes interface {
	Service(service string, instances []registry.Instance)
	Put(service string, instance registry.Instance)
	Delete(service, id string)
}

// Watch implements registry.Client.
func (c *client) Watch(ctx context.Context, out registry.Observer) error {
	return c.servers.Watch(ctx, func(address string, started func()) error {
		fired := &firings{wake: make(chan struct{}, 1)}
		s, err := c.open(ctx, address, fired.add)
		if err != nil {
			return err
		}
		started()
		defer s.end(nil)
		defer context.AfterFunc(ctx, func() { s.end(nil) })()
		for err == nil {
			err = c.run(&watch{session: s, fired: fired, nodes: map[string]node{}, due: map[string]bool{}, problems: map[string]error{}}, out)
		}
		return err
	})
}

// run reads all nodes, and then reports changes. It returns nil if the first read was incomplete, and a complete one has become possible.
func (c *client) run(w *watch, out registry.Observer) error {
	first := snapshot{}
	w.out = first
	c.layout.follow(w)
	for range depth {
		if err := w.round(); err != nil {
			return err
		}
	}
	complete := len(w.problems) == 0
	w.whole(out, first, complete)
	w.out = out

	check := time.NewTimer(c.conn.Pace.Of(checkEvery))
	defer check.Stop()
	var unchecked []string
	for {
		if err := w.round(); err != nil {
			return err
		}
		w.report(out)
		switch {
		case !complete && len(w.problems) == 0:
			return nil
		case len(unchecked) > 0: // a few at a time, so fresh changes needn't wait
			n := min(len(unchecked), 4*parallel)
			if err := w.check(unchecked[:n]); err != nil {
				return err
			}
			if unchecked = unchecked[n:]; len(unchecked) == 0 {
				unchecked = nil
				check.Reset(c.conn.Pace.Of(checkEvery))
			}
		case len(w.due) == 0:
			select {
			case <-w.session.ctx.Done():
				return context.Cause(w.session.ctx)
			case <-w.fired.wake:
			case <-check.C:
				if !c.faults.trustWatches.Active() {
					// A server answers reads and pings from its own copy. Only a sync shows that it still follows a leader.
					if err := w.session.sync(); err != nil {
						return err
					}
					unchecked = slices.Collect(maps.Keys(w.nodes))
				}
			}
		}
	}
}

// whole passes on the first read. A service with an unreadable instance isn't part of it, because the observer would remove that instance.
func (w *watch) whole(out registry.Observer, first snapshot, complete bool) {
	services := make(map[string][]registry.Instance, len(first))
	for service, instances := range first {
		if len(instances) > 0 {
			services[service] = slices.Collect(maps.Values(instances))
		}
	}
	partial := map[string][]registry.Instance{}
	for path := range w.problems {
		if service := parentName(path); w.nodes[path].role.onData != nil && services[service] != nil {
			partial[service] = services[service]
			delete(services, service)
		}
	}
	out.Whole(services, complete)
	for service, instances := range partial {
		for _, instance := range instances {
			out.Put(service, instance)
		}
	}
}

// add makes the watch follow a node, unless it does already.
func (w *watch) add(path string, r *role) {
	if _, known := w.nodes[path]; !known {
		w.nodes[path], w.due[path] = node{role: r, version: unread}, true
	}
}

// round reads the nodes that are due or have changed, and passes their content to the layout.
func (w *watch) round() error {
	for _, path := range w.fired.take() {
		if n, known := w.nodes[path]; known {
			n.armed = false
			w.nodes[path], w.due[path] = n, true
		}
	}
	paths := slices.Collect(maps.Keys(w.due))
	w.due = map[string]bool{}
	contents, err := w.read(paths, true)
	if err != nil {
		return err
	}
	// Missing nodes come first. A parent that was read a moment later may list such a node again, and must then add it again.
	for _, missing := range []bool{true, false} {
		for i, path := range paths {
			if (contents[i].version == absent) == missing {
				if err := w.apply(path, contents[i]); err != nil {
					return err
				}
			}
		}
	}
	if w.afterRound != nil {
		w.afterRound()
	}
	return nil
}

func (w *watch) apply(path string, c content) error {
	r := w.nodes[path].role
	w.nodes[path] = node{role: r, version: c.version, armed: c.version != refused}
	delete(w.problems, path)
	switch {
	case c.version == refused && r.root:
		return c.err
	case c.version == refused && r.optional:
	case c.version == refused:
		w.problems[path] = c.err
	case c.version == absent:
		if !r.awaited {
			delete(w.nodes, path)
		}
		return r.onMissing(path)
	case r.onChildren != nil:
		r.onChildren(path, c.children)
	default:
		r.onData(path, c.data)
	}
	return nil
}

// check reads nodes without setting watches, and makes those due that have changed.
func (w *watch) check(paths []string) error {
	paths = slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return w.nodes[path].role == nil })
	contents, err := w.read(paths, false)
	if err != nil {
		return err
	}
	for i, path := range paths {
		if n := w.nodes[path]; n.version != contents[i].version {
			n.armed = false // ZooKeeper drops a watch that fires while its user may not read
			w.nodes[path], w.due[path] = n, true
		}
	}
	return nil
}

// read reads nodes. With arm, it sets a watch on each node that has none: the library keeps a channel for every watch until it fires.
func (w *watch) read(paths []string, arm bool) ([]content, error) {
	contents := make([]content, len(paths))
	return contents, each(len(paths), func(i int) (err error) {
		n := w.nodes[paths[i]]
		contents[i], err = w.session.content(paths[i], n.role, arm && !n.armed)
		return err
	})
}

func (s *session) content(path string, r *role, arm bool) (content, error) {
	var (
		c    content
		stat *zk.Stat
		err  error
	)
	switch {
	case r.onChildren != nil && arm:
		c.children, stat, _, err = s.ChildrenW(path)
	case r.onChildren != nil:
		c.children, stat, err = s.Children(path)
	case arm:
		c.data, stat, _, err = s.GetW(path)
	default:
		c.data, stat, err = s.Get(path)
	}
	if errors.Is(err, zk.ErrNoNode) && r.awaited && arm {
		var exists bool
		if exists, _, _, err = s.ExistsW(path); exists && err == nil {
			return s.content(path, r, arm)
		}
		err = cmp.Or(err, zk.ErrNoNode)
	}
	switch {
	case errors.Is(err, zk.ErrNoNode), errors.Is(err, zk.ErrInvalidPath):
		return content{version: absent}, nil
	case errors.Is(err, zk.ErrNoAuth):
		return content{version: refused, err: s.explain("reading", path, err)}, nil
	case err != nil:
		return c, s.explain("reading", path, err)
	case r.onChildren != nil:
		c.version = stat.Pzxid
	default:
		c.version = stat.Mzxid
	}
	return c, nil
}

// report passes on the problems, if they have changed.
func (w *watch) report(out registry.Observer) {
	var problem error
	text := ""
	if n := len(w.problems); n > 0 {
		problem = w.problems[slices.Min(slices.Collect(maps.Keys(w.problems)))]
		if n > 1 {
			problem = fmt.Errorf("%w (%d nodes can't be read)", problem, n)
		}
		text = problem.Error()
	}
	if text != w.reported {
		w.reported = text
		out.Problem(problem)
	}
}

// firings collects the paths whose watches have fired. The library's own channel drops events when it is full.
type firings struct {
	mu    sync.Mutex
	paths []string
	wake  chan struct{}
}

func (f *firings) add(event zk.Event) {
	f.mu.Lock()
	f.paths = append(f.paths, event.Path)
	f.mu.Unlock()
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

func (f *firings) take() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	paths := f.paths
	f.paths = nil
	return paths
}

// snapshot collects the changes of the first read, by service and ID.
type snapshot map[string]map[string]registry.Instance

func (s snapshot) Service(service string, instances []registry.Instance) {
	delete(s, service)
	for _, instance := range instances {
		s.Put(service, instance)
	}
}

func (s snapshot) Put(service string, instance registry.Instance) {
	if s[service] == nil {
		s[service] = map[string]registry.Instance{}
	}
	s[service][instance.ID] = instance
}

func (s snapshot) Delete(service, id string) { delete(s[service], id) }
