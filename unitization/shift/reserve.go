package shift

import (
	"maps"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Reservation lets a Recovery prepare for the loss of some centers as a shift prepares for a peak. It remembers recent
// demand, and since when instances are ready. The zero value is ready for use.
type Reservation struct {
	services map[string]*history
}

// Plan adds a sample, which must show the centers in gone as silent. It returns the planned load of the services and their
// callees, and Good if warm instances carry it. planned is the previous result. Plan changes the sample.
func (v *Reservation) Plan(
	services []v1alpha1.ShiftService, planned []v1alpha1.ShiftedService, sample Sample, gone []string,
) ([]v1alpha1.ShiftedService, Verdict) {
	spec := &v1alpha1.TrafficShiftSpec{Services: services}
	v.services = noteServices(v.services, sample, spec.Ramp.HoldFor(), false)

	state := v1alpha1.ShiftState{Services: planned}
	r := &run{spec: spec, seen: Seen{Services: sample.Services}, state: *state.DeepCopy()}

	return r.reserve(gone)
}

// Reserve is like [Reservation.Plan], for the services of a shift that a Watch has observed. It changes seen.
func Reserve(o *v1alpha1.TrafficShift, seen Seen, gone []string) ([]v1alpha1.ShiftedService, Verdict) {
	return newRun(o, seen).reserve(gone)
}

func (r *run) reserve(gone []string) ([]v1alpha1.ShiftedService, Verdict) {
	seen, shares, verdict := r.seen, layout{}, Verdict{Good, "enough instances are warm"}
	isGone := func(center string, _ float64) bool { return slices.Contains(gone, center) }
	for _, s := range seen.Services {
		s.Owners = s.Moved
	}
	for _, spec := range r.spec.Services {
		s := seen.Services[spec.Name]
		arrives := s.arrival(nil)
		if maps.DeleteFunc(arrives, isGone); arrives.Sum() == 0 { // the survivors may have been scaled to zero
			arrives = Amounts{}
			for name, c := range s.Centers {
				arrives[name] = float64(c.Clusters)
			}
			maps.DeleteFunc(arrives, isGone)
		}
		if shares[spec.Name] = arrives.shares(); arrives.Sum() == 0 {
			verdict = Verdict{Unknown, "no cluster outside the evacuated place exports " + spec.Name + ": see `pentad service show " + spec.Name + "`"}
		} else if s.Unknown != "" && verdict.Is == Good {
			verdict.Why = "enough instances are warm for the declared peak, but the present load is unknown: " + s.Unknown
		}
	}
	loads := r.atPeak(shares)
	for _, name := range slices.Sorted(maps.Keys(loads)) {
		if maps.DeleteFunc(loads[name], isGone); seen.Services[name].PerInstance > 0 {
			planService(r.shifted(name), seen.Services[name], loads[name])
		}
	}
	if lacks := r.overloads(nil, loads); len(lacks) > 0 {
		verdict = worse(verdict, Verdict{Unknown, r.describe(lacks[0])})
	}
	return r.state.Services, verdict
}
