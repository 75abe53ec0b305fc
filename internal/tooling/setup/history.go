package setup

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
)

// History is what a setup remembers from its earlier runs. Ports and the places of servers follow from the order in which things were
// added, so that an addition moves nothing.
type History struct {
	// File is the file of the last run. It is nil before the first.
	File *File `json:"file,omitempty"`
	// Applied says that the objects have been declared. Until then, the file may change in any way.
	Applied      bool     `json:"applied,omitempty"`
	Machines     []string `json:"machines,omitempty"`
	Databases    []string `json:"databases,omitempty"`
	Applications []string `json:"applications,omitempty"`
}

// with returns the history after a run with a valid file. It refuses changes that a running estate could not follow.
func (h History) with(f *File) (History, error) {
	if h.Applied {
		if err := checkChange(h.File, f); err != nil {
			return h, err
		}
	}

	var machines []string
	for _, region := range sorted(f.Regions) {
		machines = append(machines, sorted(f.Regions[region].Machines)...)
	}
	return History{
		File:         f,
		Applied:      h.Applied,
		Machines:     extend(h.Machines, machines),
		Databases:    extend(h.Databases, sorted(f.Databases)),
		Applications: extend(h.Applications, sorted(f.Applications)),
	}, nil
}

// extend returns all names, the known ones first and in their order.
func extend(known, all []string) []string {
	known = slices.DeleteFunc(slices.Clone(known), func(name string) bool { return !slices.Contains(all, name) })
	for _, name := range all {
		if !slices.Contains(known, name) {
			known = append(known, name)
		}
	}
	return known
}

func checkChange(old, now *File) error {
	var errs []error
	same := func(field string, was, is any) {
		if !reflect.DeepEqual(was, is) {
			errs = append(errs, fmt.Errorf("%s: was %v, and is now %v", field, was, is))
		}
	}
	kept := func(field string, was, is []string) {
		for _, name := range was {
			if !slices.Contains(is, name) {
				errs = append(errs, fmt.Errorf("%s: %s is missing", field, name))
			}
		}
	}

	same("domain", old.Domain, now.Domain)
	same("firstPort", cmp.Or(old.FirstPort, defaultFirstPort), cmp.Or(now.FirstPort, defaultFirstPort))
	same("regions", sorted(old.Regions), sorted(now.Regions))
	for _, name := range sorted(old.Regions) {
		was, is := old.Regions[name], now.Regions[name]
		same("regions."+name+".arbiter", was.Arbiter, is.Arbiter)
		for _, machine := range sorted(was.Machines) {
			same("regions."+name+".machines."+machine, was.Machines[machine], cmp.Or(is.Machines[machine], "missing"))
		}
	}

	kept("databases", sorted(old.Databases), sorted(now.Databases))
	for _, name := range sorted(old.Databases) {
		was, field := old.Databases[name], "databases."+name
		if is, ok := now.Databases[name]; ok {
			same(field+".type", was.Type, is.Type)
			same(field+".primary", was.Primary, is.Primary)
			same(field+".standbys", was.Standbys, is.Standbys)
			same(field+".port", was.port(), is.port())
			same(field+".key", was.Key.fixed(), is.Key.fixed())
		}
	}

	kept("applications", sorted(old.Applications), sorted(now.Applications))
	for _, name := range sorted(old.Applications) {
		was, field := old.Applications[name], "applications."+name
		if is, ok := now.Applications[name]; ok {
			same(field+".database", was.Database, is.Database)
			same(field+".unit", was.Unit, is.Unit)
			same(field+": its regions", old.regionsOf(was.Machines), now.regionsOf(is.Machines))
			kept(field+".machines", was.Machines, is.Machines)
		}
	}
	return errors.Join(errs...)
}

// fixed describes the part of a key that can't change. k may be nil.
func (k *Key) fixed() string {
	if k == nil {
		return "none"
	}
	return fmt.Sprintf("%d shards by %+v", k.Shards, k.ShardingKey)
}
