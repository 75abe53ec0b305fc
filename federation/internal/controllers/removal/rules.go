package removal

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/placement"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/internal/foundation/elide"
)

// grace is how long the objects of a deleted Application stay, so that an operator can undo a mistake.
const grace = 10 * time.Minute

// succeed returns the Removal of a deleted Application, unless no cluster has an assignment.
func succeed(v contract.View, deleted v1alpha1.Object, at time.Time) (*v1alpha1.Removal, bool) {
	app, ok := deleted.(*v1alpha1.Application)
	if !ok || len(app.Status.Clusters) == 0 {
		return nil, false
	}
	r := &v1alpha1.Removal{
		ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.RemovalName(app.Name, string(app.UID))},
		Spec: v1alpha1.RemovalSpec{
			Application: app.Name, UID: string(app.UID), After: metav1.NewTime(at.Add(grace).Truncate(time.Second)), Deletion: app.Spec.Deletion,
		},
		Status: v1alpha1.RemovalStatus{ObservedGeneration: 1, Incarnation: v.Incarnation()},
	}
	scope := v1alpha1.ScopeOf(app, v.Lookup())
	for _, key := range scope.Keys {
		if key.Type == v1alpha1.KeyNamespace && scope.Shared == "" {
			r.Spec.Namespaces = append(r.Spec.Namespaces, key.Name)
		}
	}
	for _, a := range app.Status.Clusters {
		r.Status.Waiting = append(r.Status.Waiting, a.Cluster)
	}
	r.Status = arrange(v, r, r.Status.Waiting, "", at)
	return r, true
}

// step takes from a proposal only what the leader has heard: the clusters that aren't finished, and a problem as the message. The state machine
// decides which of them get an order, because an Application may have been created since the leader looked.
func step(v contract.View, r *v1alpha1.Removal, s contract.Step[*v1alpha1.Removal]) field.ErrorList {
	left := slices.DeleteFunc(clustersOf(r), func(cluster string) bool { return !slices.Contains(s.Proposed.Status.Waiting, cluster) })
	r.Status = arrange(v, r, left, s.Proposed.Status.Message, s.At)
	return nil
}

// confirm is the only action.
func confirm(v contract.View, r *v1alpha1.Removal, a contract.Action) field.ErrorList {
	if a.By == "" {
		return field.ErrorList{field.Required(field.NewPath("actor"), "a confirmation needs the name of a user")}
	}
	r.Status.ConfirmedBy, r.Status.Incarnation = a.By, v.Incarnation()
	r.Status = arrange(v, r, clustersOf(r), "", a.At)
	return nil
}

func finished(r *v1alpha1.Removal) bool { return len(clustersOf(r)) == 0 }

// clustersOf returns a new, sorted list of the clusters that may still have objects.
func clustersOf(r *v1alpha1.Removal) []string {
	return slices.Sorted(slices.Values(slices.Concat(r.Status.Waiting, r.Status.Removing)))
}

// due reports whether the time to undo the deletion has ended.
func due(r *v1alpha1.Removal, now time.Time) bool {
	return r.Status.ConfirmedBy != "" || !now.Before(r.Spec.After.Time)
}

// arrange returns the status in which each of the clusters either waits or has an order.
func arrange(v contract.View, r *v1alpha1.Removal, clusters []string, problem string, now time.Time) v1alpha1.RemovalStatus {
	s, restored := r.Status, r.Status.Incarnation != v.Incarnation()
	s.Waiting, s.Removing = nil, nil
	unwanted := withoutWanted(v.Lookup(), r, clusters)
	for _, cluster := range clusters {
		if !restored && slices.Contains(unwanted, cluster) &&
			(slices.Contains(r.Status.Removing, cluster) || due(r, now) && !deletedAgain(v.Lookup(), r, cluster, now)) {
			s.Removing = append(s.Removing, cluster)
		} else {
			s.Waiting = append(s.Waiting, cluster)
		}
	}
	verb := "deleted"
	if r.Spec.Deletion == v1alpha1.DeletionOrphan {
		verb = "orphaned"
	}
	switch {
	case len(unwanted) == 0:
		s.Message = "the objects stay, and wait for the new Application of this name to take them over"
	case restored:
		s.Message = fmt.Sprintf("the estate was restored from a backup, so the objects may be in use again: "+
			"run `pentad removal confirm %s` to go on, or `kubectl delete removal %[1]s` to keep them", r.Name)
	case len(s.Removing) > 0:
		s.Message = strings.TrimSuffix(fmt.Sprintf("the objects are being %s in %s; %s", verb, few(s.Removing), problem), "; ")
	case due(r, now):
		s.Message = "the Application was created and deleted again, so the objects stay until the later Removal begins"
	default:
		s.Message = fmt.Sprintf("the objects in %s will be %s at %s: apply the Application again to undo this, or run `pentad removal confirm %s` to begin now",
			few(unwanted), verb, r.Spec.After.UTC().Format(time.RFC3339), r.Name)
	}
	return s
}

// withoutWanted returns the clusters that a new Application of the same name neither runs in nor selects. One that selects no cluster spares all:
// its placement may be mistyped, or another field manager has yet to apply it.
func withoutWanted(lookup v1alpha1.Lookup, r *v1alpha1.Removal, clusters []string) []string {
	app, ok := v1alpha1.Get[*v1alpha1.Application](lookup, r.Spec.Application)
	if !ok || string(app.UID) == r.Spec.UID {
		return clusters
	}
	var wanted []string
	if app.Spec.Placement != nil {
		wanted = placement.Select(lookup, *app.Spec.Placement)
	}
	if len(wanted) == 0 {
		return nil
	}
	for _, a := range app.Status.Clusters {
		wanted = append(wanted, a.Cluster)
	}
	return slices.DeleteFunc(slices.Clone(clusters), func(cluster string) bool { return slices.Contains(wanted, cluster) })
}

// deletedAgain reports whether a later deletion of the same name can still be undone in a cluster.
func deletedAgain(lookup v1alpha1.Lookup, r *v1alpha1.Removal, cluster string, now time.Time) bool {
	for other := range v1alpha1.List[*v1alpha1.Removal](lookup) {
		if other.Spec.Application == r.Spec.Application && other.Spec.After.After(r.Spec.After.Time) && !due(other, now) &&
			slices.Contains(other.Status.Waiting, cluster) {
			return true
		}
	}
	return false
}

func few(clusters []string) string {
	const most = 5
	return elide.List(clusters, most)
}

// keyOf returns the key of the agents' reports about a Removal.
func keyOf(r *v1alpha1.Removal) string { return r.Spec.Application + "/" + r.Spec.UID }

func orderOf(r *v1alpha1.Removal, cluster string) application.Order {
	return application.Order{
		Application: r.Spec.Application, UID: r.Spec.UID, Incarnation: r.Status.Incarnation, Deletion: r.Spec.Deletion,
		Assignment: v1alpha1.Assignment{Cluster: cluster, Remove: true},
	}
}

func records(r *v1alpha1.Removal) (all []feed.Change) {
	for _, cluster := range r.Status.Removing {
		value, _ := json.Marshal(orderOf(r, cluster)) // it has only strings and numbers
		all = append(all, feed.Change{Kind: application.KindAssignment, Key: cluster + "/" + keyOf(r), Value: value})
	}
	return all
}
