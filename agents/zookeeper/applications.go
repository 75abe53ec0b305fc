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
)

// applications is the layout of Curator's service discovery, which Spring Cloud uses and Dubbo 3 extends: ROOT/APPLICATION/ID, with JSON as data.
type applications struct{ root string }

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
	l.followInstances(w, func(application, id string) { w.out.Delete(application, id) }, func(application, id string, data []byte) {
		if decoded, ok := decodeSpring(id, data); ok {
			w.out.Put(application, decoded)
		} else {
			w.out.Delete(application, id)
		}
	})
}

// followInstances lets a watch follow the nodes of all instances.
func (l *applications) followInstances(w *watch, gone func(application, id string), set func(application, id string, data []byte)) {
	root := below(w, below(w, &role{
		onData:    func(node string, data []byte) { set(parentName(node), path.Base(node), data) },
		onMissing: func(node string) error { gone(parentName(node), path.Base(node)); return nil },
	}))
	root.root, root.onMissing = true, w.missingRoot
	w.add(l.root, root)
}

func (l *applications) read(s *session, service string) (instances []registry.Instance, _ error) {
	data, err := l.instances(s, service)
	for _, id := range slices.Sorted(maps.Keys(data)) {
		if decoded, ok := decodeSpring(id, data[id]); ok {
			instances = append(instances, decoded)
		}
	}
	return instances, err
}

// instances returns the data of an application's instances, by ID.
func (l *applications) instances(s *session, service string) (map[string][]byte, error) {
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
	return s.data(parent, ids)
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
