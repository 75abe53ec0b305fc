package drill

import (
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/process"
)

// Errors of Run. Any other error means that the drill could not run. A report exists in each case, if the drill had begun.
var (
	// ErrFailed means that the verdict is no.
	ErrFailed = errors.New("the drill's verdict is no")
	// ErrInterrupted means that ctx ended first.
	ErrInterrupted = errors.New("the drill was interrupted")
)

// Config configures a drill.
type Config struct {
	// Estate is the path of the estate file. If it is empty, the built-in estate is used. It must have at least three centers.
	Estate string
	// Data is the drill's folder. The files of an earlier drill are removed. Any other folder must be empty.
	Data string
	// Keep keeps the data of the processes in the folder. Reports, logs and request records are always kept.
	Keep bool
	// Binary is the executable of all processes. If it is empty, this executable is used.
	Binary string
	// Version appears in the report.
	Version string
	// Out receives the table or the lines, and the report.
	Out io.Writer
	// Plain prints lines even if Out is a terminal.
	Plain bool
	// Strict makes the drill fail if a bound for speed is missed, as it does for a broken promise.
	Strict bool
	// Untimed leaves all time limits out of the verdict, for a busy machine. Only the story of units supports it.
	Untimed bool
	Log     *slog.Logger
	// Bounds are the bounds for promises and speed. The zero value means oracle.DefaultBounds.
	Bounds oracle.Bounds
	// Story is one of Stories. If it is empty, the first is used.
	Story string
	// Short runs the short form of a story with real databases.
	Short bool
	// Failover replaces the steps of a story with real databases by the faults that Pentad must handle without a person.
	Failover bool
	// Plant breaks something on purpose, to show that the verdict finds it. It is one of Plants, or empty.
	Plant string
	// Gateways is GatewaysAuto, GatewaysOn or GatewaysOff. Empty means GatewaysAuto.
	Gateways string
	// Distance delays the connections between regions.
	Distance dev.Distance
}

// The faults that can be planted.
const (
	// PlantRemoval records the removal of an instance, but leaves it in the registry file.
	PlantRemoval = "removal"
	// PlantStarved empties the registry files of a service for some seconds, without recording it.
	PlantStarved = "starved"
	// PlantLost deletes an object of a writer without recording it.
	PlantLost = "lost"
	// PlantUnequal pauses a relay before the final comparison.
	PlantUnequal = "unequal"
	// PlantSpread pauses a relay again and again while endpoints change.
	PlantSpread = "spread"
	// PlantWrite pauses two more servers for some seconds when the leader is killed.
	PlantWrite = "write"
	// PlantAsynchronous lets stores acknowledge writes that only their primary has, so a disaster loses them. It is for the
	// story of units, and for those with real databases.
	PlantAsynchronous = "asynchronous"
	// PlantDeadline lets slow handlers of the service in Python write after their deadline, so they overlap with the next owner. It is
	// only for the story of units, with gateways.
	PlantDeadline = "deadline"
	// PlantAlive declares stores without permits, and confirms that their old primaries are powered off while they still run. It is only for
	// the stories with real databases.
	PlantAlive = "alive"
)

// Plants returns the names of all faults that can be planted.
func Plants() []string {
	return []string{PlantRemoval, PlantStarved, PlantLost, PlantUnequal, PlantSpread, PlantWrite, PlantAsynchronous, PlantDeadline, PlantAlive}
}

// fewestCenters is the number of centers that the steps need, in which a leader and a region die.
const fewestCenters = 3

func (c Config) validate() error {
	if c.Data == "" {
		return process.Usagef("data folder: must not be empty")
	}
	if c.Untimed && c.Strict {
		return process.Usagef("untimed: it ignores the time limits that --strict judges: give only one of them")
	}
	if c.Untimed && c.Story != StoryUnits {
		return process.Usagef("untimed: the story %s doesn't support it: leave it out, or use --story %s", c.Story, StoryUnits)
	}
	if c.Plant != "" && !slices.Contains(Plants(), c.Plant) {
		return process.Usagef("plant: %q must be one of %s", c.Plant, strings.Join(Plants(), ", "))
	}
	estate, err := dev.ReadEstate(c.Estate)
	if err != nil {
		return err
	}
	regions, full := map[string]bool{}, 0
	for _, p := range estate.Places() {
		if p.Full() {
			regions[p.Region] = true
			full++
		}
	}
	switch {
	case len(estate.Places()) < fewestCenters:
		return process.Usagef("estate: regions: %d centers: a drill needs at least %d, so that the others are a majority "+
			"when one is lost", len(estate.Places()), fewestCenters)
	case len(regions) < 2:
		return process.Usagef(
			"estate: regions: Full centers are in %d regions: a drill needs them in at least 2, because it kills one region",
			len(regions),
		)
	}
	largest := map[string]int{}
	for _, p := range estate.Places() {
		largest[p.Region]++
	}
	victim := estate.Places()[0].Region
	if 2*largest[victim] >= len(estate.Places()) {
		return process.Usagef(
			"estate: regions[0]: %s has %d of %d centers: the drill kills the first region, so the others must be a majority",
			victim,
			largest[victim],
			len(estate.Places()),
		)
	}
	for _, s := range estate.Services {
		if s.Instances < 2 && c.Story != StorySale {
			return process.Usagef(
				"estate: services: %s has %d instance in a center: a drill drains one, so it needs at least 2",
				s.Name,
				s.Instances,
			)
		}
	}
	if c.Story == StoryUnits && len(estate.Unitizations) == 0 {
		return process.Usagef("estate: unitizations: story %s moves units, but this estate has none: use --story %s", StoryUnits,
			StoryDiscovery)
	}
	return nil
}
