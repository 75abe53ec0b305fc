package drill

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process"
)

// The stories.
const (
	// StoryUnits moves units: as planned, back again, and in two disasters.
	StoryUnits = "units"
	// StoryDiscovery tests endpoints and intent, without units.
	StoryDiscovery = "discovery"
	// StorySale moves load and shards for a sale, with a TrafficShift, and back again.
	StorySale = "sale"
	// StoryPostgres, StoryMariaDB and StoryMySQL move real databases under bank transfers: as planned, and in three disasters.
	StoryPostgres = "postgres"
	StoryMariaDB  = "mariadb"
	StoryMySQL    = "mysql"
)

// Stories returns the names of all stories. The first is the default.
func Stories() []string {
	return []string{StoryUnits, StoryDiscovery, StorySale, StoryPostgres, StoryMariaDB, StoryMySQL}
}

// story sets and checks the story of the configuration.
func (c *Config) story() error {
	if c.Story == StoryPostgres || c.Story == StoryMariaDB || c.Story == StoryMySQL || c.Story == "" && c.Plant == PlantAlive {
		return c.bankStory()
	}
	switch {
	case c.Short:
		return process.Usagef("short: only the stories %s, %s and %s have a short form: leave this out", StoryPostgres, StoryMariaDB, StoryMySQL)
	case c.Failover:
		return process.Usagef("failover: it needs a database: add --story %s, %s or %s", StoryPostgres, StoryMariaDB, StoryMySQL)
	case c.Estate == dev.BankEstate:
		return process.Usagef("estate: %q needs story %s, %s or %s", c.Estate, StoryPostgres, StoryMariaDB, StoryMySQL)
	case c.Plant == PlantAlive:
		return process.Usagef("plant: %q needs story %s, %s or %s", c.Plant, StoryPostgres, StoryMariaDB, StoryMySQL)
	}
	ofUnits := c.Plant == PlantAsynchronous || c.Plant == PlantDeadline
	switch {
	case c.Story != "":
	case c.Plant != "" && !ofUnits:
		c.Story = StoryDiscovery
	default:
		c.Story = Stories()[0]
	}
	if ofUnits && c.Story != StoryUnits {
		return process.Usagef("plant: %q needs story %s", c.Plant, StoryUnits)
	}
	if !slices.Contains(Stories(), c.Story) {
		return process.Usagef("story: %q must be one of %s", c.Story, strings.Join(Stories(), ", "))
	}
	switch {
	case c.Story == StorySale && c.Plant != "":
		return process.Usagef("plant: %q needs story %s", c.Plant, StoryDiscovery)
	case c.Story == StorySale && c.Estate != "" && c.Estate != dev.SaleEstate:
		return process.Usagef("estate: %q: story %s has an estate of its own: leave this out", c.Estate, StorySale)
	case c.Story == StorySale:
		c.Estate = dev.SaleEstate
	case c.Estate == "" && c.Story == StoryDiscovery:
		c.Estate = dev.PlainEstate
	}
	return nil
}

// bankStory sets and checks a story with real databases.
func (c *Config) bankStory() error {
	c.Story = cmp.Or(c.Story, StoryPostgres)
	switch {
	case c.Plant != "" && c.Failover:
		return process.Usagef("plant: %q: the drill of failover has no planted faults: leave out --plant or --failover", c.Plant)
	case c.Plant != "" && c.Plant != PlantAsynchronous && c.Plant != PlantAlive:
		return process.Usagef("plant: %q: story %s has the faults %s and %s", c.Plant, c.Story, PlantAsynchronous, PlantAlive)
	case c.Estate != "" && c.Estate != dev.BankEstate:
		return process.Usagef("estate: %q: story %s has an estate of its own: leave this out", c.Estate, c.Story)
	}
	c.Estate = dev.BankEstate
	return nil
}

// story returns the steps of the story, in order.
func (d *Drill) story(stopWriting func()) []step {
	switch d.cfg.Story {
	case StoryUnits:
		return d.unitSteps(stopWriting)
	case StorySale:
		return d.sale.story()
	case StoryPostgres, StoryMariaDB, StoryMySQL:
		return d.bank.story()
	}
	return d.discoverySteps(stopWriting)
}

// discoverySteps returns the steps of the story about endpoints and intent.
func (d *Drill) discoverySteps(stopWriting func()) []step {
	return []step{
		{"steady", "every client is served in its own center", d.steady},
		{"churn", "instances are added, drained and killed", d.churn},
		{"policy", "a ServicePolicy moves a service's traffic to another region, and back", d.policy},
		{"leader", "SIGKILL of the Raft leader", d.killLeader},
		{"no quorum", "a majority of the servers is dead: discovery goes on, intent is read-only", d.noQuorum},
		{"region", "SIGKILL of every process of region " + d.victim(), d.killRegion},
		{
			"all back",
			"everything runs again, all holders are compared",
			func(ctx context.Context) error { return d.allBack(ctx, stopWriting) },
		},
	}
}

// hasGuards reports whether the story has workloads with guards, whose records the rules of units judge.
func (d *Drill) hasGuards() bool { return d.cfg.Story == StoryUnits || d.cfg.Story == StorySale }

// victim returns the region that the steps cut off and kill.
func (d *Drill) victim() string { return d.site.Estate().Places()[0].Region }

// plainServices returns the services that belong to no unit.
func (d *Drill) plainServices() []string {
	return slices.DeleteFunc(d.services(), func(name string) bool { return d.site.Estate().Unitization(name) != nil })
}

// shardedServices returns the services for which each user belongs to one unit.
func (d *Drill) shardedServices() []string {
	return slices.DeleteFunc(d.services(), func(name string) bool {
		u := d.site.Estate().Unitization(name)
		return u == nil || u.Shards == 1
	})
}
