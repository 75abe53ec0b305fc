// Package interpret reads the API's answers about services, keys, shifts and applications, so that the command line and the console agree.
package interpret

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"pentad.dev/pentad/crds/answers"
)

// Address returns an endpoint's address with its port, or with all of several.
func Address(e answers.Endpoint) string {
	var ports []string
	for _, port := range slices.Sorted(maps.Values(e.Ports)) {
		ports = append(ports, strconv.Itoa(int(port)))
	}
	if len(ports) == 0 {
		return e.Address
	}
	return net.JoinHostPort(e.Address, strings.Join(ports, ","))
}

// RegistryErrors says what fails or waits in the imports and the export of a registry.
func RegistryErrors(r answers.Registry) (notes []string) {
	for _, i := range r.Imports {
		if i.Error != "" {
			notes = append(notes, fmt.Sprintf("%s, import into %s: %s", r.Name, i.Cluster, i.Error))
		}
	}
	if e := r.Export; e != nil && e.Error != "" {
		notes = append(notes, fmt.Sprintf("%s, export from %s: %s", r.Name, e.Cluster, e.Error))
	}
	if e := r.Export; e != nil && e.RemovalCode != "" {
		notes = append(notes, fmt.Sprintf("%s: the removal of %d entries waits, with the code %s: run `pentad registry confirm %[1]s`", r.Name, e.Removal, e.RemovalCode))
	}
	return notes
}

// HasNumbers reports whether the release and the pods of an application in a cluster come from a current report.
func HasNumbers(c answers.ApplicationCluster) bool {
	return c.State != answers.ApplicationUnknown && c.Release != 0
}

// ShownSteps returns the indexes of up to 12 evenly spaced steps of a ramp, and of its last step.
func ShownSteps(s answers.ShiftService) (shown []int) {
	const most = 12
	every := (len(s.Steps) + most - 1) / most
	for i := range s.Steps {
		if i%every == 0 || i == len(s.Steps)-1 {
			shown = append(shown, i)
		}
	}
	return shown
}

// StepLoad returns the load of a center at the peak after a step, and whether the step waits for instances there.
func StepLoad(s answers.ShiftService, step int, c answers.ShiftCenter) (load float64, waits bool) {
	share := s.Steps[step][c.Name]
	return share * s.Peak, Exceeds(share*s.Peak, c.Safe) && share > c.Share+1e-4
}

// Exceeds reports whether a load is above the safe load by more than rounding hides.
func Exceeds(load, safe float64) bool { return load > safe+0.5 }

// Sheds reports whether the death of a region would leave calls without room.
func Sheds(d answers.ShiftDeath) bool { return d.Lacking >= 1 }
