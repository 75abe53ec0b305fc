package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"pentad.dev/pentad/crds/v1alpha1"
)

// The ports of Pentad's processes, counted from File.FirstPort. Each database and each application has two.
const (
	defaultFirstPort = 7400

	serverRaft, serverGRPC, serverAPI, serverAdmin = 0, 1, 2, 3
	relayGRPC, relayAdmin                          = 11, 13
	agentGRPC, agentHTTP, agentAdmin               = 20, 21, 23
	gatewayAdmin, envoyAdmin                       = 30, 31
	firstKeeper, firstInstance                     = 50, 100
)

// OldestPostgres is the oldest major version that the keeper can run.
const OldestPostgres = 15

// ErrChanged means that a file differs from the last run's in a way that setup can't carry out.
var ErrChanged = errors.New("setup can add machines, databases and applications to an estate, but can't make these changes")

// Layout says what runs where. Each region has one center of the same name. Each machine with a database or an application is a cluster
// with an agent and a relay of its own, so no machine depends on another in its region. Each database is a Store, and with its
// applications a unit.
type Layout struct {
	*File
	History History
}

// NewLayout checks a file, and returns its layout.
func NewLayout(f *File, before History) (*Layout, error) {
	if err := f.Validate(); err != nil {
		return nil, err
	}
	history, err := before.with(f)
	if err != nil {
		return nil, fmt.Errorf("%w:\n%w", ErrChanged, err)
	}

	l := &Layout{File: f, History: history}
	if err := errors.Join(l.checkObjects(), l.checkPorts()); err != nil {
		return nil, err
	}
	for _, machine := range history.Machines {
		if _, err := l.Bundle(machine); err != nil {
			return nil, fmt.Errorf("machine %s: %w", machine, err)
		}
	}
	return l, nil
}

// checkObjects applies the API's rules, so that the servers refuse nothing after the machines have been changed.
func (l *Layout) checkObjects() error {
	var errs []error
	for _, o := range l.Objects() {
		if wrong := v1alpha1.Validate(o); len(wrong) > 0 {
			errs = append(errs, fmt.Errorf("the %s %s that the file describes: %w", v1alpha1.KindOf(o), o.GetName(), wrong.ToAggregate()))
		}
	}
	return errors.Join(errs...)
}

// checkPorts refuses two uses of one port on a machine.
func (l *Layout) checkPorts() error {
	var errs []error
	for _, machine := range l.History.Machines {
		users := map[int]string{}
		use := func(port int, field string) {
			if port >= l.port(0) && port < l.port(ports) {
				errs = append(errs, fmt.Errorf("%s: %d is one of Pentad's ports, %d to %d: set firstPort", field, port, l.port(0), l.port(ports-1)))
			} else if other, taken := users[port]; taken && port != 0 {
				errs = append(errs, fmt.Errorf("%s: %d is also %s on %s: change one of them", field, port, other, machine))
			}
			users[port] = field
		}

		for _, name := range l.databasesOn(machine) {
			use(l.Databases[name].port(), "databases."+name+".port")
		}
		for _, name := range l.applicationsOn(machine) {
			use(l.Applications[name].Port, "applications."+name+".port")
			use(l.databasePort(name), "applications."+name+".databasePort")
		}
		if l.hasGateway(machine) {
			use(l.GatewayPort(), "gateway.port")
		}
	}
	return errors.Join(errs...)
}

func (l *Layout) port(offset int) int { return cmp.Or(l.FirstPort, defaultFirstPort) + offset }

// Address returns the IP address of a machine.
func (l *Layout) Address(machine string) string {
	return l.Regions[l.RegionOf(machine)].Machines[machine]
}

func (l *Layout) at(machine string, port int) string {
	return net.JoinHostPort(l.Address(machine), strconv.Itoa(port))
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

func (db Database) port() int {
	if db.Type == MariaDB {
		return cmp.Or(db.Port, 3306)
	}
	return cmp.Or(db.Port, 5432)
}

func (l *Layout) keeperPort(database string) int {
	return l.port(firstKeeper + 2*slices.Index(l.History.Databases, database))
}

func (l *Layout) instancePort(application string) int {
	return l.port(firstInstance + 2*slices.Index(l.History.Applications, application))
}

// databasePort is the loopback port at which an application finds its database. Each application has its own sidecar, and so its own port.
func (l *Layout) databasePort(application string) int {
	app := l.Applications[application]
	usual := Database{Type: l.Databases[app.Database].Type}.port()
	return cmp.Or(app.DatabasePort, 10000+usual+slices.Index(l.History.Applications, application))
}

// DatabaseAddress returns the address that an application's own configuration must name as its database.
func (l *Layout) DatabaseAddress(application string) string {
	return loopback(l.databasePort(application))
}

// GatewayPort returns the port for users.
func (l *Layout) GatewayPort() int {
	if l.Gateway.Cert != "" {
		return cmp.Or(l.Gateway.Port, 443)
	}
	return cmp.Or(l.Gateway.Port, 80)
}

// servers returns the machines with a server: the first of each region. With four regions one has none, because four voters survive no
// more than three.
func (l *Layout) servers() (machines []string) {
	seen := map[string]bool{}
	for _, machine := range l.History.Machines {
		if region := l.RegionOf(machine); !seen[region] {
			seen[region], machines = true, append(machines, machine)
		}
	}

	if len(machines)%2 == 0 {
		last := len(machines) - 1
		for last > 0 && l.Regions[l.RegionOf(machines[last])].Arbiter {
			last--
		}
		machines = slices.Delete(machines, last, last+1)
	}
	return machines
}

func (l *Layout) databasesOn(machine string) []string {
	return slices.DeleteFunc(slices.Clone(l.History.Databases), func(name string) bool {
		return !slices.Contains(l.Databases[name].members(), machine)
	})
}

func (l *Layout) applicationsOn(machine string) []string {
	return slices.DeleteFunc(slices.Clone(l.History.Applications), func(name string) bool {
		return !slices.Contains(l.Applications[name].Machines, machine)
	})
}

func (l *Layout) applicationsOf(database string) []string {
	return slices.DeleteFunc(slices.Clone(l.History.Applications), func(name string) bool { return l.Applications[name].Database != database })
}

func (l *Layout) isCluster(machine string) bool {
	return len(l.databasesOn(machine))+len(l.applicationsOn(machine)) > 0
}

func (l *Layout) hasGateway(machine string) bool {
	return slices.ContainsFunc(l.applicationsOn(machine), func(name string) bool { return l.Applications[name].Host != "" })
}

// cellRegions returns the regions in which the applications of a database run. The first is active at the baseline.
func (l *Layout) cellRegions(database string) []string {
	applications := l.applicationsOf(database)
	if len(applications) == 0 {
		return nil
	}

	regions := l.regionsOf(l.Applications[applications[0]].Machines)
	if i := slices.Index(regions, l.RegionOf(l.Databases[database].Primary)); i > 0 {
		regions[0], regions[i] = regions[i], regions[0]
	}
	return regions
}

func (l *Layout) cell(application, machine string) string {
	return l.Applications[application].Database + "." + l.RegionOf(machine)
}
