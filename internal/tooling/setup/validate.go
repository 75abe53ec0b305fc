package setup

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/sidecar"
)

// The limits of a file. Larger estates are declared directly.
const (
	minRegions, maxRegions         = 3, 5
	maxMachines                    = 100
	maxDatabases, maxApplications  = 20, 40
	maxState                       = 8
	maxRoundTrip                   = 400 * time.Millisecond
	lowestPort, highestPort, ports = 1, 65535, 200
)

var (
	nameForm = regexp.MustCompile(`^[a-z]([-a-z0-9]{0,30}[a-z0-9])?$`)
	unitForm = regexp.MustCompile(`^[A-Za-z0-9][\w.:@-]{0,200}\.service$`)
)

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// checker collects the mistakes in a file.
type checker struct {
	*File
	errs []error
}

func (c *checker) wrong(field, format string, args ...any) {
	c.errs = append(c.errs, fmt.Errorf("%s: %s", field, fmt.Sprintf(format, args...)))
}

func (c *checker) name(field, name string) {
	if !nameForm.MatchString(name) {
		c.wrong(field, "%.64q must have 1 to 32 lower-case letters, digits and hyphens, and begin with a letter", name)
	}
}

// port checks a port that may be left out.
func (c *checker) port(field string, port int) {
	if port != 0 && (port < lowestPort || port > highestPort) {
		c.wrong(field, "%d must be a port from %d to %d", port, lowestPort, highestPort)
	}
}

// Validate returns an error for each wrong field. NewLayout finds the mistakes that depend on ports and on the API's rules.
func (f *File) Validate() error {
	c := &checker{File: f}
	if err := ca.ValidateDomain(f.Domain); err != nil {
		c.wrong("domain", "%v", err)
	}
	if first := cmp.Or(f.FirstPort, defaultFirstPort); first < 1024 || first > highestPort-ports {
		c.wrong("firstPort", "%d must be 1024 to %d", first, highestPort-ports)
	}
	if r := f.RoundTrip; r != nil && (r.Duration <= 0 || r.Duration > maxRoundTrip) {
		c.wrong("roundTrip", "%s must be above 0s and at most %s", r.Duration, maxRoundTrip)
	}
	if n := len(f.Databases); n == 0 || n > maxDatabases {
		c.wrong("databases", "has %d entries: must have 1 to %d", n, maxDatabases)
	}
	if n := len(f.Applications); n > maxApplications {
		c.wrong("applications", "has %d entries: must have at most %d", n, maxApplications)
	}

	c.regions()
	c.gateway()
	if len(c.errs) > 0 {
		return errors.Join(c.errs...) // the other checks look machines up
	}

	for _, name := range sorted(f.Databases) {
		c.database(name, f.Databases[name])
	}
	for _, name := range sorted(f.Applications) {
		c.application(name, f.Applications[name])
	}
	if len(c.errs) == 0 {
		c.units()
	}
	return errors.Join(c.errs...)
}

func (c *checker) regions() {
	if n := len(c.Regions); n < minRegions {
		c.wrong("regions", "has %d regions, so no majority would be left after the loss of one: name at least %d; "+
			"one small machine with arbiter: true is enough for the third", n, minRegions)
	} else if n > maxRegions {
		c.wrong("regions", "has %d regions: must have at most %d", n, maxRegions)
	}

	regionOf, nameOf := map[string]string{}, map[netip.Addr]string{}
	for _, region := range sorted(c.Regions) {
		field, machines := "regions."+region+".machines", c.Regions[region].Machines
		c.name("regions", region)
		if len(machines) == 0 || c.Regions[region].Arbiter && len(machines) > 1 {
			c.wrong(field, "has %d machines: a region needs at least one, and an arbiter exactly one", len(machines))
		}

		for _, machine := range sorted(machines) {
			c.name(field, machine)
			if other, twice := regionOf[machine]; twice {
				c.wrong(field, "%q is also in region %s: give each machine its own name", machine, other)
			}
			regionOf[machine] = region

			ip, err := netip.ParseAddr(machines[machine])
			if err != nil || !ip.IsGlobalUnicast() || ip.Zone() != "" || ip.String() != machines[machine] || ip.Is4In6() {
				c.wrong(field+"."+machine, "%.64q must be the IP address at which the other machines reach it, as in 10.1.0.5", machines[machine])
			} else if other, twice := nameOf[ip]; twice {
				c.wrong(field+"."+machine, "%s is also the address of %s", ip, other)
			}
			nameOf[ip] = machine
		}
	}
	if len(regionOf) > maxMachines {
		c.wrong("regions", "has %d machines: must have at most %d", len(regionOf), maxMachines)
	}
}

func (c *checker) gateway() {
	g := c.Gateway
	c.port("gateway.port", g.Port)
	if (g.Cert != "" || g.Key != "") && (!path.IsAbs(g.Cert) || !path.IsAbs(g.Key)) {
		c.wrong("gateway", "cert %q and key %q must both be absolute paths on the applications' machines", g.Cert, g.Key)
	}
}

// worker checks a machine that runs a database or an application. It returns its region, or an empty string after a mistake.
func (c *checker) worker(field, machine string) string {
	region := c.RegionOf(machine)
	switch {
	case region == "":
		c.wrong(field, "%.64q is no machine in regions", machine)
	case c.Regions[region].Arbiter:
		c.wrong(field, "%s is in region %s, which only votes: choose another machine, or remove arbiter: true", machine, region)
		return ""
	}
	return region
}

func (c *checker) database(name string, db Database) {
	field := "databases." + name
	c.name("databases", name)
	c.port(field+".port", db.Port)

	if db.Type != Postgres && db.Type != MariaDB {
		c.wrong(field+".type", "%.64q must be %s or %s; docs/guides/connect/stores has the steps for others", db.Type, Postgres, MariaDB)
	}
	if db.Version != 0 && (db.Type != Postgres || db.Version < OldestPostgres) {
		c.wrong(field+".version", "%d must be a major version of PostgreSQL from %d on: upgrade the database first", db.Version, OldestPostgres)
	}
	if n := len(db.Standbys); n == 0 {
		c.wrong(field+".standbys", "is empty, so the data would be lost with the primary's region: name a machine in another region")
	} else if n > 2 {
		c.wrong(field+".standbys", "has %d machines: must have 1 or 2", n)
	}

	memberIn := map[string]string{c.worker(field+".primary", db.Primary): db.Primary}
	for _, standby := range db.Standbys {
		region := c.worker(field+".standbys", standby)
		if other, taken := memberIn[region]; taken && region != "" {
			c.wrong(field+".standbys", "%s is in region %s like %s, so both would be lost together: use one machine in each region",
				standby, region, other)
		}
		memberIn[region] = standby
	}
}

func (c *checker) application(name string, app Application) {
	field := "applications." + name
	c.name("applications", name)
	c.port(field+".port", app.Port)
	c.port(field+".databasePort", app.DatabasePort)

	if _, known := c.Databases[app.Database]; !known {
		c.wrong(field+".database", "%.64q must be one of the databases: %s", app.Database, strings.Join(sorted(c.Databases), ", "))
	}
	if !unitForm.MatchString(app.Unit) || strings.HasPrefix(app.Unit, "pentad-") {
		c.wrong(field+".unit", "%.64q must be the application's systemd service, as in %s.service", app.Unit, name)
	}
	if err := cmp.Or(app.When, sidecar.Active).Check(field + ".when"); err != nil {
		c.errs = append(c.errs, err)
	}
	if app.Port == 0 && (app.Health != "" || app.Host != "" || app.GRPC || len(app.Reads) > 0) {
		c.wrong(field+".port", "is required with health, host, grpc and reads")
	}
	if app.Health != "" && !strings.HasPrefix(app.Health, "/") {
		c.wrong(field+".health", "%.64q must be a path, as in /healthz", app.Health)
	}

	before := len(c.errs)
	for i, machine := range app.Machines {
		if c.worker(field+".machines", machine); slices.Contains(app.Machines[:i], machine) {
			c.wrong(field+".machines", "%s is there twice", machine)
		}
	}
	if regions := c.regionsOf(app.Machines); len(regions) < 2 && len(c.errs) == before {
		c.wrong(field+".machines", "%v are not in two regions, so the application would be lost with its region: add a machine in another one",
			app.Machines)
	}
	if app.State != nil {
		c.state(field+".state", *app.State)
	}
}

func (c *checker) state(field string, all []State) {
	if len(all) > maxState {
		c.wrong(field, "has %d entries: must have at most %d", len(all), maxState)
		return
	}

	for i, s := range all {
		field := fmt.Sprintf("%s[%d]", field, i)
		if strings.TrimSpace(s.Name) == "" || len(s.Name) > 200 {
			c.wrong(field+".name", "must say in 1 to 200 bytes what the state is, as in: uploads in /var/lib/app")
		}
		u, err := url.Parse(s.Hook)
		if s.Hook != "" && (err != nil || u.Host == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https") {
			c.wrong(field+".hook", "must be an http or https URL without a password")
		}
		if s.TokenFile != "" && (s.Hook == "" || !path.IsAbs(s.TokenFile)) {
			c.wrong(field+".tokenFile", "%q must be an absolute path, and needs hook", s.TokenFile)
		}
	}
}

// units checks what applications and databases must have in common, or must not share.
func (c *checker) units() {
	firstOf, hosts, units := map[string]string{}, map[string]string{}, map[[2]string]string{}
	for _, name := range sorted(c.Applications) {
		app, field := c.Applications[name], "applications."+name

		first := cmp.Or(firstOf[app.Database], name)
		firstOf[app.Database] = first
		if want, got := c.regionsOf(c.Applications[first].Machines), c.regionsOf(app.Machines); !slices.Equal(got, want) {
			c.wrong(field+".machines", "are in the regions %v, but %s uses the same database and runs in %v: they move together, "+
				"so give both the same regions", got, first, want)
		}

		if other, taken := hosts[app.Host]; taken && app.Host != "" {
			c.wrong(field+".host", "%q is also the host of %s", app.Host, other)
		}
		hosts[app.Host] = name

		for _, machine := range app.Machines {
			if other, taken := units[[2]string{machine, app.Unit}]; taken {
				c.wrong(field+".unit", "%s on %s is also the unit of %s", app.Unit, machine, other)
			}
			units[[2]string{machine, app.Unit}] = name
		}
	}

	mariaDBOn := map[string]string{}
	for _, name := range sorted(c.Databases) {
		db := c.Databases[name]
		if db.Key != nil && firstOf[name] == "" {
			c.wrong("databases."+name+".key", "needs an application that uses this database")
		}

		for _, machine := range db.members() {
			if other, taken := mariaDBOn[machine]; taken && db.Type == MariaDB {
				c.wrong("databases."+name, "%s also has the MariaDB server of %s: name each server once, with all its schemas", machine, other)
			} else if db.Type == MariaDB {
				mariaDBOn[machine] = name
			}
		}
	}
}

// RegionOf returns the region of a machine, or an empty string if the file has no such machine.
func (f *File) RegionOf(machine string) string {
	for name, region := range f.Regions {
		if _, ok := region.Machines[machine]; ok {
			return name
		}
	}
	return ""
}

// regionsOf returns the regions of some machines, sorted.
func (f *File) regionsOf(machines []string) (regions []string) {
	for _, machine := range machines {
		regions = append(regions, f.RegionOf(machine))
	}
	return slices.Compact(slices.Sorted(slices.Values(regions)))
}

// members returns the machines of a database, the primary first.
func (db Database) members() []string { return append([]string{db.Primary}, db.Standbys...) }
