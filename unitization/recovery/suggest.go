package recovery

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Declared has the objects from which Suggest writes a plan.
type Declared struct {
	Centers      []v1alpha1.Center
	Unitizations []v1alpha1.Unitization
	Stores       []v1alpha1.Store
	Applications []v1alpha1.Application
}

const suggested = `# Apply this file with kubectl, then run: pentad recovery check %[1]s
apiVersion: pentad.dev/v1alpha1
kind: RecoveryPlan
metadata: {name: %[1]s}
spec:
  evacuate: {%[2]s: %[3]s}
  # Replace these examples with your longest time without writes, and your longest span of lost writes.
  objectives: {rto: 3m, rpo: 5s}
  # A failback waits until the %[2]s has been back for this long, so that gRPC callers have reconnected.
  failbackAfter: 2m30s
  # Stages run in order, and the steps of a stage in parallel.
  stages:
  # - steps: [{name: capacity, scale: [{name: my-service, peak: 1000}]}]
%[4]s  # Services without units and Entries leave the drained centers.
  - steps:
    - {name: traffic, drain: {}}
  # - steps: [{name: queues, hook: my-hook, onFailure: Continue}]
  # - steps: [{name: verify, checks: [{maxErrorPercent: 1}]}]
  # Drills and the trigger act only after: pentad recovery arm %[1]s
  # drill: {schedule: "0 3 * * 2", timeZone: UTC, stay: 30m, checks: [{maxErrorPercent: 2}]}
  # trigger: {silentFor: 2m, action: Propose}
`

// Suggest returns the RecoveryPlan leave-PLACE as commented YAML. The plan moves everything that can take writes in the place, even if it is only
// a standby there today. Suggest fails if the place has no center, or all of them.
func Suggest(d Declared, place v1alpha1.Evacuation) ([]byte, error) {
	kind, name, _ := strings.Cut(place.Place(), " ")
	inside := map[string]bool{}
	for _, c := range d.Centers {
		if c.Name == place.Center || c.Spec.Region == place.Region {
			inside[c.Name] = true
		}
	}
	switch len(inside) {
	case 0:
		return nil, fmt.Errorf("there is no %s %q: `pentad %[1]s list` lists them", kind, name)
	case len(d.Centers):
		return nil, fmt.Errorf("no center is outside %s %q: declare one to move to", kind, name)
	}
	var divided []string
	for _, a := range d.Applications {
		if a.Spec.Placement != nil && a.Spec.Division != nil {
			divided = append(divided, "{application: "+scalar(a.Name)+"}")
		}
	}
	w, stages := stepWriter{"capacity": true, "traffic": true, "queues": true, "verify": true}, ""
	if len(divided) > 0 {
		stages = "  # The other clusters get the replicas of divided Applications. A Disaster doesn't wait for them.\n  - steps:\n"
		for some := range slices.Chunk(divided, v1alpha1.MaxShiftServices) {
			stages += w.step("replicas", "scale", some)
		}
	}
	if unitizations, stores := d.writers(inside); len(unitizations)+len(stores) > 0 {
		stages += "  # Units move with their stores. If the order matters, split this stage: a Disaster then waits for permits in each.\n  - steps:\n" +
			w.moves("switchover", unitizations) + w.moves("stores", stores)
	}
	plan := strings.TrimRight(fmt.Sprintf("%.*s", validation.DNS1123LabelMaxLength, "leave-"+name), "-")
	return fmt.Appendf(nil, suggested, plan, kind, scalar(name), stages), nil
}

// writers returns the Unitizations with a cell or a store member in some centers, and the stores with a member there that no unit uses.
func (d Declared) writers(inside map[string]bool) (unitizations, stores []string) {
	present := map[string]bool{}
	for _, s := range d.Stores {
		if slices.ContainsFunc(s.Spec.Members, func(m v1alpha1.StoreMember) bool { return inside[m.Center] }) {
			present[s.Name] = true
		}
	}
	for _, u := range d.Unitizations {
		for _, unit := range u.Spec.Units {
			writes := slices.ContainsFunc(unit.Cells, func(c v1alpha1.Cell) bool { return inside[c.Center] })
			for _, name := range unit.AllStores() {
				writes = writes || present[name]
				delete(present, name)
			}

			if writes {
				unitizations = append(unitizations, u.Name)
			}
		}
	}
	return slices.Compact(unitizations), sorted(present)
}

// stepWriter writes steps with distinct names. It holds the names that are taken.
type stepWriter map[string]bool

func (taken stepWriter) step(name, field string, items []string) string {
	for n := 1; taken[name] || strings.HasPrefix(name, v1alpha1.ReservedStepPrefix); n++ {
		name = fmt.Sprintf("%s-%d", field, n)
	}
	taken[name] = true
	return fmt.Sprintf("    - {name: %s, %s: [%s]}\n", scalar(name), field, strings.Join(items, ", "))
}

// moves writes one step for each object, so that a broken one doesn't hold back the others. In a large estate, objects share steps.
func (taken stepWriter) moves(field string, names []string) (lines string) {
	const mostSteps = 50
	for some := range slices.Chunk(names, 1+(len(names)-1)/mostSteps) {
		var items []string
		for _, name := range some {
			items = append(items, scalar(name))
		}
		lines += taken.step(some[0], field, items)
	}
	return lines
}

// notAString matches the DNS names that YAML 1.1 may read as a number, a date, a boolean or null.
var notAString = regexp.MustCompile(`^(\d.*|y|n|yes|no|on|off|true|false|null)$`)

func scalar(name string) string {
	if notAString.MatchString(name) {
		return strconv.Quote(name)
	}
	return name
}
