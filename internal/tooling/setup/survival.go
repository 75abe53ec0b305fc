package setup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/sidecar"
)

// Summary describes a layout for its operator, in sentences.
type Summary struct {
	// Machines has a row for each machine: its name, region, address and what it runs.
	Machines [][]string
	// Survives lists the failures after which users go on by themselves, and Needs those after which they wait for a person.
	Survives, Needs []string
	// Notes lists what else the operator must know before the installation.
	Notes []string
}

// Summary says what the layout survives, and what it doesn't.
func (l *Layout) Summary() Summary {
	s := Summary{Survives: []string{
		"the loss of any one region, without losing a committed write",
		"the death of any database's machine",
		"the loss of all of Pentad's servers, while the machines of each database reach each other",
	}}

	for _, machine := range l.History.Machines {
		s.Machines = append(s.Machines, []string{machine, l.RegionOf(machine), l.Address(machine), strings.Join(l.runs(machine), ", ")})
	}
	for _, name := range l.History.Applications {
		s.Needs = append(s.Needs, l.lonelyMachines(name)...)
		s.Notes = append(s.Notes, l.applicationNotes(name)...)
	}
	for _, name := range l.History.Databases {
		s.Notes = append(s.Notes, l.databaseNotes(name)...)
	}

	s.Notes = append(s.Notes, "Requests and replication between machines have no TLS from Pentad: keep these addresses on a private network.")
	return s
}

func (l *Layout) runs(machine string) (all []string) {
	if slices.Contains(l.servers(), machine) {
		all = append(all, "server")
	}
	if l.hasGateway(machine) {
		all = append(all, "gateway")
	}
	all = append(all, l.applicationsOn(machine)...)

	for _, name := range l.databasesOn(machine) {
		if l.Databases[name].Primary == machine {
			all = append(all, "database "+name)
		} else {
			all = append(all, "standby of "+name)
		}
	}
	if len(all) == 0 {
		return []string{"nothing"}
	}
	return all
}

// lonelyMachines describes the machines whose death stops an application, although their region and its database live on.
func (l *Layout) lonelyMachines(name string) (all []string) {
	app := l.Applications[name]
	for _, machine := range app.Machines {
		region := l.RegionOf(machine)
		alone := !slices.ContainsFunc(app.Machines, func(other string) bool { return other != machine && l.RegionOf(other) == region })
		wholeRegion := len(l.Regions[region].Machines) == 1

		if alone && !wholeRegion {
			all = append(all, fmt.Sprintf("the death of %s alone, while %s is active there: run `pentad recovery start %s --mode Disaster`, "+
				"or give %[2]s a second machine in %[4]s", machine, name, PlanName(region), region))
		}
	}
	return all
}

func (l *Layout) applicationNotes(name string) (notes []string) {
	app := l.Applications[name]
	notes = append(notes, fmt.Sprintf("%s must use %s as its database's address. Change its own configuration on %s after the installation.",
		name, l.DatabaseAddress(name), strings.Join(app.Machines, " and ")))

	if app.Host != "" {
		var addresses []string
		for _, machine := range app.Machines {
			addresses = append(addresses, l.at(machine, l.GatewayPort()))
		}
		notes = append(notes, fmt.Sprintf("Send the users of %s to %s. Each leads to the active side. Setup changes no DNS records.",
			app.Host, strings.Join(addresses, " and ")))
	}
	if cmp.Or(app.When, sidecar.Active) == sidecar.Single {
		notes = append(notes, name+" pauses while Pentad's servers have no majority, because it must never run twice.")
	}

	for _, state := range l.otherState(name) {
		if state.Hook == "" {
			notes = append(notes, "Pentad doesn't move this, and no hook covers it: "+state.Name+".")
		}
	}
	return notes
}

func (l *Layout) databaseNotes(name string) (notes []string) {
	db := l.Databases[name]
	notes = append(notes, fmt.Sprintf("Each commit of %s will wait for a standby in another region. The installation on %s measures how long.",
		name, db.Primary))

	if db.Key == nil && len(l.applicationsOf(name)) > 0 {
		notes = append(notes, name+" has no sharding key, so all its users move together. A key can't be added later.")
	}
	return notes
}
