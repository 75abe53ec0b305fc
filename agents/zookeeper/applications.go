package zookeeper

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/go-zookeeper/zk"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/dubbo"
	"pentad.dev/pentad/crds/v1alpha1"
)

// applications is the layout of Curator's service discovery, which Dubbo 3 and Spring Cloud use: ROOT/APPLICATION/ID, with JSON as data.
type applications struct {
	root string
	// mapping is the node that lists the applications of each interface of Dubbo, or empty.
	mapping string
	// decode returns false for an instance of the other framework.
	decode func(id string, data []byte) (registry.Instance, bool)
}

func dubboApplications(settings v1alpha1.ZooKeeperRegistry) *applications {
	return &applications{
		root:    settings.ServicesRoot,
		mapping: settings.DubboRoot + "/mapping",
		decode: func(id string, data []byte) (registry.Instance, bool) {
			return decodeDubbo(id, data, settings.Protocol)
		},
	}
}

func springCloud(settings v1alpha1.ZooKeeperRegistry) *applications {
	return &applications{root: settings.ServicesRoot, decode: decodeSpring}
}

// below returns the role of a node that only leads to its children.
func below(w *watch, child *role) *role {
	return &role{
		onChildren: func(parent string, children []string) {
			for _, name := range children {
				w.add(parent+"/"+name, child)
			}
		},
		onMissing: func(string) error { return nil },
	}
}

func (l *applications) follow(w *watch) {
	var known aliases
	anyRead := false
	instance := &role{
		onData: func(node string, data []byte) {
			anyRead = true
			service, id := parentName(node), path.Base(node)
			if decoded, ok := l.decode(id, data); ok {
				w.out.Put(service, withAliases(decoded, known.of[service]))
			} else {
				w.out.Delete(service, id)
			}
		},
		onMissing: func(node string) error {
			w.out.Delete(parentName(node), path.Base(node))
			return nil
		},
	}
	root := below(w, below(w, instance))
	root.root, root.onMissing = true, missing
	w.add(l.root, root)
	if l.mapping == "" {
		return
	}

	// Each instance carries the aliases, so the watch reads the instances again when the aliases of their application change.
	remap := func(node string, data []byte) {
		changed := known.set(path.Base(node), dubbo.ParseMapping(string(data)))
		if len(changed) == 0 || !anyRead {
			return
		}
		for other, n := range w.nodes {
			if n.role == instance && slices.Contains(changed, parentName(other)) {
				w.due[other] = true
			}
		}
	}
	mapping := below(w, &role{onData: remap, onMissing: func(node string) error { remap(node, nil); return nil }})
	mapping.awaited = true
	w.add(l.mapping, mapping)
}

func (l *applications) read(s *session, service string) ([]registry.Instance, error) {
	parent, err := l.nodeOf(service)
	if err != nil {
		return nil, err
	}
	ids, _, err := s.Children(parent)
	if errors.Is(err, zk.ErrNoNode) {
		// ZooKeeper removes the node of an application soon after its last instance.
		if _, _, err = s.Children(l.root); errors.Is(err, zk.ErrNoNode) {
			return nil, missing(l.root)
		}
		return nil, s.explain("reading", l.root, err)
	}
	if err != nil {
		return nil, s.explain("reading", parent, err)
	}
	data, err := s.data(parent, ids)
	if err != nil || len(data) == 0 {
		return nil, err
	}
	names, err := l.aliasesOf(s, service)
	if err != nil {
		return nil, err
	}
	var instances []registry.Instance
	for _, id := range slices.Sorted(maps.Keys(data)) {
		if decoded, ok := l.decode(id, data[id]); ok {
			instances = append(instances, withAliases(decoded, names))
		}
	}
	return instances, nil
}

// aliasesOf reads the interfaces of an application.
func (l *applications) aliasesOf(s *session, service string) ([]string, error) {
	if l.mapping == "" {
		return nil, nil
	}
	names, err := s.list(l.mapping)
	if err != nil {
		return nil, err
	}
	data, err := s.data(l.mapping, names)
	maps.DeleteFunc(data, func(_ string, text []byte) bool { return !slices.Contains(dubbo.ParseMapping(string(text)), service) })
	return slices.Sorted(maps.Keys(data)), err
}

// nodeOf returns the node of an application.
func (l *applications) nodeOf(service string) (string, error) {
	if strings.Trim(service, ".") == "" || strings.Contains(service, "/") {
		return "", fmt.Errorf("%.300q can't be the name of a node in ZooKeeper: map the service to another name in spec.names.exceptions", service)
	}
	return l.root + "/" + service, nil
}

// data returns the data of children of a node, by their names. It leaves out children that are gone.
func (s *session) data(parent string, names []string) (map[string][]byte, error) {
	var mu sync.Mutex
	found := make(map[string][]byte, len(names))
	err := each(len(names), func(i int) error {
		data, _, err := s.Get(parent + "/" + names[i])
		if errors.Is(err, zk.ErrNoNode) {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		found[names[i]] = data
		return s.explain("reading", parent+"/"+names[i], err)
	})
	return found, err
}

func withAliases(instance registry.Instance, names []string) registry.Instance {
	if instance.Err == nil {
		instance.Aliases = slices.Clone(names)
	}
	return instance
}

// aliases knows which applications provide which interfaces (rule 2).
type aliases struct {
	// providers has the applications of each interface, and of has the sorted interfaces of each application.
	providers, of map[string][]string
}

// set sets the applications that provide an interface, and returns the applications whose aliases have changed.
func (a *aliases) set(name string, applications []string) (changed []string) {
	if a.of == nil {
		a.providers, a.of = map[string][]string{}, map[string][]string{}
	}
	for _, application := range a.providers[name] {
		if !slices.Contains(applications, application) {
			a.of[application] = slices.DeleteFunc(a.of[application], func(alias string) bool { return alias == name })
			changed = append(changed, application)
		}
	}
	for _, application := range applications {
		if i, found := slices.BinarySearch(a.of[application], name); !found {
			a.of[application] = slices.Insert(a.of[application], i, name)
			changed = append(changed, application)
		}
	}
	a.providers[name] = applications
	return changed
}
