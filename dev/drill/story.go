package drill

import (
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
)

// Stories returns the names of all stories. The first is the default.
func Stories() []string { return []string{StoryUnits, StoryDiscovery} }

// story sets and checks the story of the configuration.
func (c *Config) story() error {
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
	if c.Estate == "" && c.Story == StoryDiscovery {
		c.Estate = dev.PlainEstate
	}
	return nil
}

// story returns the steps of the story, in order.
func (d *Drill) story(stopWriting func()) []step {
	if d.cfg.Story == StoryUnits {
		return d.unitSteps(stopWriting)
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
