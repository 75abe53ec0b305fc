package apply

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

// scalerKinds are the autoscalers whose minimum the agent can raise. KEDA overwrites each change of its HorizontalPodAutoscalers,
// and scales an inactive workload to idleReplicaCount whatever the minimum is.
var scalerKinds = map[string]struct {
	resource      schema.GroupVersionResource
	minimum, idle string
}{
	kindAutoscaler: {autoscalers, "minReplicas", ""},
	manifest.KindScaledObject: {
		schema.GroupVersionResource{Group: "keda.sh", Version: "v1alpha1", Resource: "scaledobjects"}, "minReplicaCount", "idleReplicaCount",
	},
}

// loan records how the agent has changed an autoscaler of somebody else. The inventory has it before the change.
type loan struct {
	Workload string `json:"workload"`
	// Minimum and Idle are the owner's values, or nil if the field was absent.
	Minimum *int64 `json:"minimum,omitempty"`
	Idle    *int64 `json:"idle,omitempty"`
	// Set has the minimums that the agent may have written. Any other value is the owner's.
	Set []int64 `json:"set"`
}

// reservedIn returns the replicas that a variant reserves for a workload. The variant may be nil.
func reservedIn(v *v1alpha1.Variant, workload string) int64 {
	if v != nil {
		for _, scale := range v.Scales {
			if scale.Workload == workload {
				return int64(scale.Reserved)
			}
		}
	}
	return 0
}

// maximum returns the upper limit of the workload's autoscaler, or 0 without one.
func (o *object) maximum() int64 { return number(o.autoscaler, 0, "spec", "maxReplicas") }

// reserve keeps autoscalers from removing the reserved replicas of workloads, and gives back what the order no longer reserves.
// It returns the autoscalers that it can't give back yet.
func (p *pass) reserve(objects []*object) (left []*object) {
	for _, o := range objects {
		if o.reserved > 0 && o.external && o.autoscaler != nil {
			o.unreserved = p.hold(o, objects)
			p.again = p.again || o.unreserved != nil
		}
	}

	for _, id := range slices.Sorted(maps.Keys(p.inventory.Loans)) {
		if reservedIn(p.order.Run, p.inventory.Loans[id].Workload) > 0 {
			continue
		}
		scaler := scalerWithID(id)
		if err := p.giveBack(scaler); err != nil {
			scaler.err = waiting("restore its minimum: %s", scaler.explain(err))
			left, p.again = append(left, scaler), true
		}
	}
	return left
}

func scalerWithID(id string) *object {
	kind, rest, _ := strings.Cut(id, "/")
	o := &object{id: id, resource: scalerKinds[kind].resource}
	o.namespace, o.name, _ = strings.Cut(rest, "/")
	return o
}

// explain describes the error of a request for an autoscaler. It isn't part of the release, so "pentad app rights" is no remedy.
func (o *object) explain(err error) string {
	denied := denial.FindString(err.Error())
	if denied == "" {
		return describe(err).message
	}
	return fmt.Sprintf("%s; the cluster's administrator can allow it: "+
		"kubectl -n %[2]s create role %[3]s --verb=get,patch --resource=%[4]s && "+
		"kubectl -n %[2]s create rolebinding %[3]s --role=%[3]s --serviceaccount=%[2]s:%[5]s",
		denied, o.namespace, "pentad-"+o.resource.Resource, o.resource.GroupResource(), join.Deployer)
}

// hold returns nil once a workload's autoscaler has the reserved replicas as its minimum, or its maximum if that is lower.
func (p *pass) hold(o *object, release []*object) error {
	want := min(o.reserved, o.maximum())
	kind, name := kindAutoscaler, o.autoscaler.GetName()
	if ref := metav1.GetControllerOf(o.autoscaler); ref != nil {
		kind, name = schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind().String(), ref.Name
	}
	scaler := scalerWithID(kind + "/" + o.namespace + "/" + name)

	_, known := scalerKinds[kind]
	declared := slices.ContainsFunc(release, func(other *object) bool { return other.id == scaler.id }) // Render has raised its minimum
	if known && !declared {
		err := p.borrow(scaler, o, want)
		if err != nil && o.minimum() < want {
			return fmt.Errorf("raise the minimum of %s to %d: %s", scaler.id, want, scaler.explain(err))
		}
		if err == nil && kind == kindAutoscaler {
			o.autoscaler = scaler.live
		}
	}

	switch {
	case o.minimum() >= want:
		return nil
	case known:
		return fmt.Errorf("the HorizontalPodAutoscaler of %s doesn't have the minimum %d yet; if this lasts, check KEDA", scaler.id, want)
	}
	return fmt.Errorf("its autoscaler belongs to %s, which would undo a change; raise the minimum there to %d", scaler.id, want)
}

// borrow raises the minimum of an autoscaler that isn't part of the release.
func (p *pass) borrow(scaler, workload *object, want int64) error {
	if err := p.fetch(scaler); err != nil {
		return err
	}
	if scaler.live == nil {
		return waiting("it has just been deleted")
	}

	before, lent := p.inventory.Loans[scaler.id]
	minimum, idle := scaler.limits()
	next := before
	next.Workload = workload.id
	if minimum == nil || !slices.Contains(before.Set, *minimum) {
		next.Minimum, next.Set = minimum, nil
	}
	if idle != nil {
		next.Idle = idle
	}
	if next.Minimum != nil {
		want = max(want, *next.Minimum)
	}

	const repeated = "the autoscaler's minimum"
	switch {
	case minimum != nil && *minimum == want && idle == nil:
		return nil
	case handsOff(scaler.live):
		return waiting("it has the annotation %s; remove that, or raise the minimum yourself", application.HandsOff)
	case workload.history.corrections[repeated] > maxCorrections:
		return refused("another client keeps lowering it; stop that client and restart the agent, or raise the minimum in that client")
	}

	if !slices.Contains(next.Set, want) {
		next.Set = append(slices.Clip(next.Set), want)
	}
	p.inventory.lend(scaler.id, next, true)
	if err := p.saveInventory(); err != nil {
		return err
	}

	err := p.setLimits(scaler, &want, nil)
	if isRefusal(err) { // nothing has changed, and the owner may now set the same value
		p.inventory.lend(scaler.id, before, lent)
	} else if err == nil {
		workload.history.corrections[repeated]++
	}
	return err
}

// lend sets or deletes the loan of an autoscaler.
func (i *inventory) lend(id string, l loan, lent bool) {
	if i.Loans == nil {
		i.Loans = map[string]loan{}
	}
	i.Loans[id] = l
	if !lent {
		delete(i.Loans, id)
	}
}

// giveBack restores the owner's values, unless the owner has set a new minimum since.
func (p *pass) giveBack(scaler *object) error {
	if err := p.fetch(scaler); err != nil {
		return err
	}

	l := p.inventory.Loans[scaler.id]
	if minimum, idle := scaler.limits(); minimum != nil && slices.Contains(l.Set, *minimum) {
		if idle == nil {
			idle = l.Idle
		}
		if err := p.setLimits(scaler, l.Minimum, idle); err != nil {
			return err
		}
	}
	delete(p.inventory.Loans, scaler.id)
	return nil
}

// limitFields returns the names of an autoscaler's lower limits. idle is empty if its kind has none.
func (o *object) limitFields() (minimum, idle string) {
	kind, _, _ := strings.Cut(o.id, "/")
	return scalerKinds[kind].minimum, scalerKinds[kind].idle
}

// limits returns the lower limits of an autoscaler. Each is nil if it is absent.
func (o *object) limits() (minimum, idle *int64) {
	value := func(name string) *int64 {
		if n, ok := field(o.live, "spec", name).(int64); ok {
			return &n
		}
		return nil
	}
	minimumField, idleField := o.limitFields()
	return value(minimumField), value(idleField)
}

// setLimits changes the lower limits of an autoscaler. Nil removes a field.
func (p *pass) setLimits(scaler *object, minimum, idle *int64) error {
	minimumField, idleField := scaler.limitFields()
	spec := map[string]any{minimumField: minimum}
	if idleField != "" {
		spec[idleField] = idle
	}

	managers := field(scaler.live, "metadata", "managedFields")
	if err := p.patch(scaler, map[string]any{"spec": spec}); err != nil {
		return err
	}
	p.config.Log.Info("changed the minimum of an autoscaler", "application", p.app.name, "object", scaler.id,
		"minimum", field(scaler.live, "spec", minimumField))

	// The patch has made the agent the manager of these fields, so the owner's next server-side apply would end in a conflict.
	restore, _ := json.Marshal(map[string]any{"metadata": map[string]any{"uid": scaler.live.GetUID(), "managedFields": managers}})
	options := metav1.PatchOptions{FieldManager: manager}
	if _, err := p.client(scaler).Patch(p.as(scaler.namespace), scaler.name, types.MergePatchType, restore, options); err != nil {
		p.config.Log.Warn("can't restore the field managers of an autoscaler", "application", p.app.name, "object", scaler.id, "error", err)
	}
	return nil
}
