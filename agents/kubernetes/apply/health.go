package apply

import (
	"errors"
	"slices"
	"strings"

	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

// outcome sums up objects after their writes or dry runs. The worst problems come first.
func (p *pass) outcome(ref v1alpha1.ReleaseRef, objects []*object) *application.Outcome {
	out := &application.Outcome{ReleaseRef: ref, Health: application.Ready}
	blocked := slices.ContainsFunc(objects, func(o *object) bool { return o.err != nil })
	problems := map[application.Health][]application.Problem{}
	for _, o := range objects {
		var pods podFindings
		err := o.err
		switch {
		case err != nil, o.role == roleNext, o.role == rolePull:
		case o.needs != nil:
			err = waiting("waits for %s", o.needs.id)
		case o.action != none:
			if !blocked { // otherwise the cause is reported
				err = waiting("waits for the objects that are applied before it")
			}
		case o.live != nil:
			if err = p.judge(o); err == nil {
				o.history.pods = podFindings{}
			} else {
				pods = p.inspectPods(o)
			}
		}
		if errors.Is(err, kubernetes.ErrNoLease) { // the release isn't at fault
			p.unknown = kubernetes.ErrNoLease.Error()
		}
		if err != nil {
			found := describe(err)
			if pods.reason != "" {
				found.message += "; " + pods.reason
			}
			problems[found.health] = append(problems[found.health], application.Problem{Object: o.id, Message: found.message})
			p.again = true
		}
		if o.paths.Replicas != "" && (o.role != roleNext || o.live != nil) {
			out.Workloads = append(out.Workloads, o.workload(pods.unschedulable))
		}
	}
	for _, health := range []application.Health{application.Refused, application.Failed, application.Progressing} {
		for _, found := range problems[health] {
			if out.Health == application.Ready {
				out.Health = health
			}
			addProblem(out, found.Object, found.Message)
		}
	}
	return out
}

func (o *object) workload(unschedulable int32) application.Workload {
	w := application.Workload{Name: o.id, Wanted: int32(o.replicas(o.declared)), Unschedulable: unschedulable}
	w.Max = int32(o.maximum())
	if o.unreserved != nil {
		w.Unreserved = short(o.unreserved.Error())
	}
	if o.role == roleCanary {
		w.Name = strings.TrimSuffix(o.id, o.name) + annotation(o.declared, manifest.CanaryOf)
	}
	if o.live != nil {
		w.Wanted, w.Ready = int32(o.replicas(o.live)), int32(o.readyReplicas())
		w.Untracked = o.is(kindDeployment) && !tracked(o.live)
	}
	return w
}

func (o *object) readyReplicas() int64 {
	return number(o.live, 0, manifest.Fields(o.paths.ReadyReplicas)...)
}

// health returns nil if the live object is ready. It is stricter than kstatus where that says Current without evidence.
func (o *object) health() error {
	if !o.observed() {
		return waiting("its controller hasn't seen the last change yet")
	}
	if err := o.awaitsManualUpdate(); err != nil {
		return err
	}
	result, err := status.Compute(o.live)
	if err != nil {
		return waiting("status: %v", err)
	}
	if failure := condition(o.live, "ReplicaFailure"); failure != nil {
		result.Message += "; " + text(failure, "message")
	}
	switch {
	case result.Status == status.FailedStatus && !o.timedOutBefore(), o.is("Pod") && text(o.live, "status", "phase") == "Failed":
		return problem{application.Failed, result.Message}
	case result.Status != status.CurrentStatus, o.is(kindJob) && condition(o.live, "Complete") == nil:
		if condition(o.live, "Suspended") != nil && o.is(kindJob) {
			return nil
		}
		return waiting("%s", result.Message)
	}
	if err := reportedTrouble(o.live); err != nil || o.paths.Replicas == "" {
		return err
	}

	wanted := o.replicas(o.live)
	if o.autoscaler != nil && !o.external {
		wanted = max(wanted, o.minimum())
	}
	if ready := o.readyReplicas(); ready < wanted {
		return waiting("Ready: %d/%d", ready, wanted)
	}
	if o.paths.Partition != "" {
		wanted -= number(o.live, 0, manifest.Fields(o.paths.Partition)...)
		// OpenKruise counts the updated pods that are ready.
		if updated := number(o.live, number(o.live, wanted, "status", "updatedReplicas"), "status", "updatedReadyReplicas"); updated < wanted {
			return waiting("Updated: %d/%d", updated, wanted)
		}
	}
	return nil
}

// awaitsManualUpdate returns an error if a workload has old pods that its controller won't replace by itself.
func (o *object) awaitsManualUpdate() error {
	all := number(o.live, 0, "status", "replicas")
	updated := number(o.live, all, "status", "updatedReplicas") // a custom kind may lack the field
	switch {
	case o.is(kindStatefulSet):
		updated = number(o.live, 0, "status", "updatedReplicas")
	case o.is(kindDaemonSet):
		all = number(o.live, 0, "status", "currentNumberScheduled")
		updated = number(o.live, 0, "status", "updatedNumberScheduled")
	}

	if updatesOnDelete(o.live) && updated < all {
		which := "that run another release"
		if revision := text(o.live, "status", "updateRevision"); revision != "" {
			which += ", whose label controller-revision-hash isn't " + revision
		}
		return waiting("Updated: %d/%d; the update strategy is OnDelete, so delete the pods %s", updated, all, which)
	}
	if o.paths.Partition == "" || all == 0 || updated > 0 {
		return nil
	}

	path := manifest.Fields(o.paths.Partition)
	if partition := number(o.declared, 0, path...); partition >= all && partition == number(o.live, 0, path...) {
		return waiting("Updated: 0/%d; the declared partition %d lets no pod run the release, so lower it", all, partition)
	}
	return nil
}

// observed reports whether the status describes the present generation, as far as the kind says so.
func (o *object) observed() bool {
	generation := o.live.GetGeneration()
	if o.resource.Group == "apps" && !o.is("ControllerRevision.apps") {
		return number(o.live, 0, "status", "observedGeneration") == generation
	}
	return !slices.ContainsFunc(items(o.live, "status", "conditions"), func(c *unstructured.Unstructured) bool {
		return slices.Contains([]string{"Ready", "Stalled"}, text(c, "type")) && number(c, generation, "observedGeneration") < generation
	})
}

// timedOutBefore reports whether a Deployment missed its deadline before the last apply. Its controller may keep that condition in a new generation.
func (o *object) timedOutBefore() bool {
	for _, c := range items(o.live, "status", "conditions") {
		for _, e := range items(o.live, "metadata", "managedFields") {
			if o.is(kindDeployment) && text(c, "type") == "Progressing" && text(e, "manager") == manager {
				return text(c, "lastUpdateTime") <= text(e, "time") // both are RFC 3339 in UTC
			}
		}
	}
	return false
}

// condition returns a condition if it is True, or else nil.
func condition(u *unstructured.Unstructured, name string) *unstructured.Unstructured {
	for _, c := range items(u, "status", "conditions") {
		if text(c, "type") == name && text(c, "status") == "True" {
			return c
		}
	}
	return nil
}
