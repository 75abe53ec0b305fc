package zookeeper

import (
	"errors"
	"maps"
	"net/url"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/go-zookeeper/zk"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/dubbo"
)

var revisionName = regexp.MustCompile(`^[\w-]{1,128}$`)

// dubboApplications is Dubbo's layout by application. Below dubboRoot, mapping/INTERFACE lists the applications of an interface. The port of
// an interface is in metadata/APPLICATION/REVISION or below INTERFACE/providers, depending on the application's settings.
type dubboApplications struct {
	applications
	dubboRoot, protocol string
}

func (l *dubboApplications) mapping() string { return l.dubboRoot + "/mapping" }

func (l *dubboApplications) revisions(application string) string {
	return l.dubboRoot + "/metadata/" + application
}

func (l *dubboApplications) providers(name string) string {
	return l.dubboRoot + "/" + url.QueryEscape(name) + "/providers"
}

// dubboWatch keeps a dubboState up to date, and reports the changed applications after each round.
type dubboWatch struct {
	*dubboState
	layout   *dubboApplications
	watch    *watch
	revision *role
	dirty    map[string]bool
	// reported has the entries of each application that the observer knows.
	reported map[string]map[entryKey]registry.Instance
}

func (l *dubboApplications) follow(w *watch) {
	d := &dubboWatch{dubboState: newDubboState(l.protocol), layout: l, watch: w, dirty: map[string]bool{}, reported: map[string]map[entryKey]registry.Instance{}}
	l.followInstances(w, func(application, id string) {
		delete(d.members[application], id)
		d.touch(application)
	}, func(application, id string, data []byte) {
		d.setMember(application, id, data)
		d.touch(application)
	})
	// Dubbo writes a revision before the instance, and never changes it.
	d.revision = &role{optional: true, onMissing: func(string) error { return nil }, onData: func(node string, data []byte) {
		d.revisions[parentName(node)][path.Base(node)] = dubbo.ParseRevision(data, l.protocol)
		d.touch(parentName(node))
	}}
	urls := &role{optional: true, awaited: true, onChildren: func(node string, children []string) {
		name := unescape(parentName(node))
		d.setURLs(name, children)
		d.touch(d.aliases.providers[name]...)
	}}
	urls.onMissing = func(node string) error { urls.onChildren(node, nil); return nil }
	remap := func(node string, data []byte) {
		d.touch(d.aliases.set(path.Base(node), dubbo.ParseMapping(string(data)))...)
		w.add(l.providers(path.Base(node)), urls)
	}
	mapping := below(w, &role{onData: remap, onMissing: func(node string) error { remap(node, nil); return nil }})
	mapping.awaited = true
	w.add(l.mapping(), mapping)
	w.afterRound = d.flush
}

func (d *dubboWatch) touch(applications ...string) {
	for _, application := range applications {
		d.dirty[application] = true
	}
}

func (d *dubboWatch) flush() {
	for application := range d.dirty {
		if d.followRevisions(application) {
			continue
		}
		old, entries := d.reported[application], d.entries(application)
		for key, instance := range entries {
			if !reflect.DeepEqual(old[key], instance) {
				instance.Metadata, instance.Aliases = maps.Clone(instance.Metadata), slices.Clone(instance.Aliases)
				d.watch.out.Put(key.service, instance)
			}
		}
		for key := range old {
			if _, stays := entries[key]; !stays {
				d.watch.out.Delete(key.service, key.id)
			}
		}
		delete(d.dirty, application)
		if d.reported[application] = entries; len(entries) == 0 {
			delete(d.reported, application)
			delete(d.members, application)
			delete(d.revisions, application)
		}
	}
}

// followRevisions lets the watch follow exactly the revisions that an application uses. It reports whether the next round reads a new one.
func (d *dubboWatch) followRevisions(application string) (added bool) {
	known, used, parent := d.revisions[application], d.usedRevisions(application), d.layout.revisions(application)
	for revision := range known {
		if _, found := slices.BinarySearch(used, revision); !found {
			delete(known, revision)
			delete(d.watch.nodes, parent+"/"+revision)
		}
	}
	for _, revision := range used {
		if _, found := known[revision]; !found {
			known[revision], added = nil, true
			d.watch.add(parent+"/"+revision, d.revision)
		}
	}
	return added
}

// read returns the instances of an application, or of an interface that is a service of its own.
func (l *dubboApplications) read(s *session, service string) (instances []registry.Instance, _ error) {
	names, err := s.list(l.mapping())
	if err != nil {
		return nil, err
	}
	mapping, err := s.data(l.mapping(), names)
	if err != nil {
		return nil, err
	}
	d := newDubboState(l.protocol)
	for name, text := range mapping {
		d.aliases.set(name, dubbo.ParseMapping(string(text)))
	}
	name, _ := dubbo.ParseName(service)
	for _, application := range slices.Concat(d.aliases.providers[name.Interface], []string{service}) {
		if strings.Contains(application, "/") || d.members[application] != nil {
			continue
		}
		if err := l.load(s, d, application); err != nil {
			return nil, err
		}
		for key, instance := range d.entries(application) {
			if key.service == service {
				instances = append(instances, instance)
			}
		}
	}
	return instances, nil
}

// load reads the instances of an application, and what says their ports.
func (l *dubboApplications) load(s *session, d *dubboState, application string) error {
	nodes, err := l.instances(s, application)
	if err != nil || len(nodes) == 0 {
		return err
	}
	for id, data := range nodes {
		d.setMember(application, id, data)
	}
	revisions, err := s.data(l.revisions(application), d.usedRevisions(application))
	if err != nil && !errors.Is(err, zk.ErrNoAuth) {
		return err
	}
	for revision, data := range revisions {
		d.revisions[application][revision] = dubbo.ParseRevision(data, l.protocol)
	}
	for _, name := range d.aliases.of[application] {
		children, err := s.list(l.providers(name))
		if err != nil && !errors.Is(err, zk.ErrNoAuth) {
			return err
		}
		d.setURLs(name, children)
	}
	return nil
}
