package zookeeper

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/dubbo"
)

var errUnknownPorts = errors.New("it has several ports of one protocol, and ZooKeeper doesn't say which interface has which: " +
	"set dubbo.application.metadata-type=remote or register-mode=all")

// dubboState is what ZooKeeper says about the applications of Dubbo 3. It does no I/O.
type dubboState struct {
	protocol string
	aliases  aliases
	// members has the instances by application and ID.
	members map[string]map[string]member
	// urls has the providers that are registered by interface. revisions has those of each revision, by application and revision.
	urls      map[string]map[placement][]registry.Entry
	revisions map[string]map[string][]registry.Entry
}

// member is an instance of an application.
type member struct {
	registry.Instance
	unlistedPort bool
}

type placement struct{ application, host string }

// entryKey identifies an instance in a service.
type entryKey struct{ service, id string }

func newDubboState(protocol string) *dubboState {
	return &dubboState{
		protocol: protocol, members: map[string]map[string]member{},
		urls: map[string]map[placement][]registry.Entry{}, revisions: map[string]map[string][]registry.Entry{},
	}
}

func (d *dubboState) setMember(application, id string, data []byte) {
	if d.members[application] == nil {
		d.members[application], d.revisions[application] = map[string]member{}, map[string][]registry.Entry{}
	}
	if m, ok := decodeDubbo(id, data, d.protocol); ok {
		d.members[application][id] = m
	} else {
		delete(d.members[application], id)
	}
}

// setURLs takes the children of an interface's node of providers. Exported entries have no application in their metadata.
func (d *dubboState) setURLs(name string, children []string) {
	d.urls[name] = map[placement][]registry.Entry{}
	for service, providers := range (dubbo.Directory{Interface: name, Protocol: d.protocol}).Services(unescapeAll(children)) {
		for _, p := range providers {
			at := placement{p.Metadata["application"], p.Host}
			p.Metadata = nil
			d.urls[name][at] = append(d.urls[name][at], registry.Entry{Service: service, Instance: p})
		}
	}
}

// usedRevisions returns the revisions of an application's instances, as far as they can be names of nodes.
func (d *dubboState) usedRevisions(application string) []string {
	used := map[string]bool{}
	for _, m := range d.members[application] {
		used[m.Metadata[dubbo.RevisionKey]] = true
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(used)), func(revision string) bool { return !revisionName.MatchString(revision) })
}

// providers returns what an instance serves according to its revision, or else what its application serves on its host.
func (d *dubboState) providers(application string, m member) []registry.Entry {
	providers := d.revisions[application][m.Metadata[dubbo.RevisionKey]]
	if len(providers) == 0 && m.Err == nil {
		for _, name := range d.aliases.of[application] {
			providers = append(providers, d.urls[name][placement{application, m.Host}]...)
		}
	}
	return providers
}

// onePort reports whether nothing contradicts that each instance serves all its interfaces at its port.
func (d *dubboState) onePort(application string) bool {
	for _, m := range d.members[application] {
		all, here := map[string]bool{}, map[string]bool{}
		for _, p := range d.providers(application, m) {
			if all[p.Service] = true; p.Port == m.Port {
				here[p.Service] = true
			}
		}
		// If no URL has the instance's port, the URLs belong to another instance on its host.
		if len(here) > 0 && len(here) < len(all) || len(here) == 0 && m.unlistedPort {
			return false
		}
	}
	return true
}

// entries returns what an application adds to the catalog. Its interfaces are aliases (rule 2), unless they have different ports. Then
// each is a service of its own, with the same name as in the layout by interface.
func (d *dubboState) entries(application string) map[entryKey]registry.Instance {
	entries, onePort := map[entryKey]registry.Instance{}, d.onePort(application)
	aliases := slices.Clone(d.aliases.of[application])
	for id, m := range d.members[application] {
		if onePort && m.Err == nil {
			m.Aliases = aliases
		}
		if entries[entryKey{application, id}] = m.Instance; onePort || m.Err != nil {
			continue
		}
		providers := d.providers(application, m)
		if len(providers) == 0 && m.unlistedPort {
			entries[entryKey{application, id + "/interfaces"}] = registry.Instance{ID: id + "/interfaces", Err: errUnknownPorts}
		}
		for _, p := range providers {
			p.ID, p.Host, p.Metadata, p.State = fmt.Sprintf("%s/%s/%d", application, id, p.Port), m.Host, m.Metadata, max(p.State, m.State)
			entries[entryKey{p.Service, p.ID}] = p.Instance
		}
	}
	return entries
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
