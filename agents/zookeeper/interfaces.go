package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"

	"github.com/go-zookeeper/zk"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/dubbo"
)

// interfaces is Dubbo's layout by interface: ROOT/INTERFACE/providers/URL. The interface and the URL are escaped, and the nodes' data is unused.
type interfaces struct {
	root, protocol string
	faults         faults
}

// notInterfaces are the nodes that Dubbo keeps beside its interfaces.
var notInterfaces = []string{"config", "mapping", "metadata"}

func (l *interfaces) follow(w *watch) {
	// listed has the services of each node of providers.
	listed := map[string][]string{}
	providers := &role{awaited: true}
	providers.onChildren = func(node string, children []string) {
		services := l.directory(node).Services(unescapeAll(children))
		old := listed[node]
		delete(listed, node)
		for service, instances := range services {
			listed[node] = append(listed[node], service)
			w.out.Service(service, instances)
		}
		for _, service := range old {
			if _, stays := services[service]; !stays {
				w.out.Service(service, nil)
			}
		}
	}
	providers.onMissing = func(node string) error {
		if l.faults.missingIsEmpty.Active() {
			providers.onChildren(node, nil)
		} else if len(listed[node]) > 0 {
			w.problems[node] = missing(node)
		}
		return nil
	}
	root := &role{root: true, onMissing: w.missingRoot}
	if l.faults.missingIsEmpty.Active() {
		root.awaited, root.onMissing = true, func(string) error { return nil }
	}
	root.onChildren = func(_ string, children []string) {
		for _, node := range l.providerNodes(children) {
			w.add(node, providers)
		}
	}
	w.add(l.root, root)
}

func (l *interfaces) read(s *session, service string) ([]registry.Instance, error) {
	node, err := l.providersOf(service)
	if err != nil {
		return nil, err
	}
	children, _, err := s.Children(node)
	switch {
	case errors.Is(err, zk.ErrNoNode) && l.faults.missingIsEmpty.Active():
		return nil, nil
	case errors.Is(err, zk.ErrNoNode):
		return nil, missing(node)
	case err != nil:
		return nil, s.explain("reading", node, err)
	}
	return l.directory(node).Services(unescapeAll(children))[service], nil
}

// providerNodes returns the node of providers for each child of the root that is an interface.
func (l *interfaces) providerNodes(children []string) []string {
	var nodes []string
	for _, child := range children {
		if !slices.Contains(notInterfaces, child) {
			nodes = append(nodes, l.root+"/"+child+"/providers")
		}
	}
	return nodes
}

// providersOf returns the node with the providers of a service.
func (l *interfaces) providersOf(service string) (string, error) {
	name, err := dubbo.ParseName(service)
	if err == nil && slices.Contains(notInterfaces, name.Interface) {
		err = fmt.Errorf("the node %s/%s is reserved by Dubbo: map the service to another name in spec.names.exceptions", l.root, name.Interface)
	}
	return l.root + "/" + url.QueryEscape(name.Interface) + "/providers", err
}

func (l *interfaces) directory(node string) dubbo.Directory {
	return dubbo.Directory{Interface: unescape(parentName(node)), Protocol: l.protocol}
}

func parentName(node string) string { return path.Base(path.Dir(node)) }

// unescape decodes a node's name. It returns an invalid name as it is, and the parser of URLs then refuses that.
func unescape(name string) string {
	if text, err := url.QueryUnescape(name); err == nil {
		return text
	}
	return name
}

func unescapeAll(names []string) []string {
	texts := make([]string, len(names))
	for i, name := range names {
		texts[i] = unescape(name)
	}
	return texts
}

// dubboWriter is a client that also writes providers by interface.
type dubboWriter struct {
	*client
	*interfaces
}

// Own implements registry.Writer.
func (c *dubboWriter) Own(ctx context.Context) ([]registry.Entry, error) {
	var own [][]registry.Entry
	err := c.do(ctx, func(s *session) error {
		if err := s.sync(); err != nil {
			return err
		}
		children, err := s.list(c.root)
		if err != nil {
			return err
		}
		nodes := c.providerNodes(children)
		own = make([][]registry.Entry, len(nodes))
		return each(len(nodes), func(i int) error {
			children, err := s.list(nodes[i])
			directory := c.directory(nodes[i])
			for _, child := range children {
				if entry, ok := directory.Own(unescape(child), c.conn.Self); ok {
					own[i] = append(own[i], entry)
				}
			}
			return err
		})
	})
	return slices.Concat(own...), err
}

// Stored implements registry.Encoder.
func (c *dubboWriter) Stored(entry registry.Entry) (registry.Entry, error) {
	if _, err := c.providersOf(entry.Service); err != nil {
		return registry.Entry{}, err
	}
	return dubbo.Stored(c.protocol, entry)
}

// Put implements registry.Writer.
func (c *dubboWriter) Put(ctx context.Context, entry registry.Entry) error {
	text, err := dubbo.FormatProvider(c.protocol, entry)
	if err != nil {
		return err
	}
	return c.replace(ctx, entry, url.QueryEscape(text))
}

// Delete implements registry.Writer. The node of providers stays, because a missing one means lost data to readers.
func (c *dubboWriter) Delete(ctx context.Context, entry registry.Entry) error {
	return c.replace(ctx, entry, "")
}

// replace deletes the nodes that this agent wrote for an entry, and creates the node with the given name unless it is empty. Consumers see
// both steps at once.
func (c *dubboWriter) replace(ctx context.Context, entry registry.Entry, name string) error {
	parent, err := c.providersOf(entry.Service)
	if err != nil {
		return err
	}
	return c.do(ctx, func(s *session) error {
		children, err := s.list(parent)
		if err != nil {
			return err
		}
		var steps []any
		directory := c.directory(parent)
		for _, child := range children {
			if child != name && directory.Holds(unescape(child), c.conn.Self, entry) {
				steps = append(steps, &zk.DeleteRequest{Path: parent + "/" + child, Version: -1})
			}
		}
		if name != "" && !slices.Contains(children, name) {
			acl, err := s.ensure(parent, zk.FlagPersistent)
			if err != nil {
				return err
			}
			steps = append(steps, &zk.CreateRequest{Path: parent + "/" + name, Acl: acl, Flags: c.entryFlags()})
		}
		if len(steps) == 0 {
			return nil
		}
		_, err = s.Multi(steps...)
		return s.explain("writing below", parent, err)
	})
}
