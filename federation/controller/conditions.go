package controller

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/conditions"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/registries"
	"pentad.dev/pentad/internal/foundation/elide"
)

type (
	observation = conditions.Observation
	reporter    = conditions.Reporter
)

// observations returns the conditions that clusters and stores should have.
func observations(lookup v1alpha1.Lookup, h Hearings, f failures) []observation {
	var all []observation
	for c := range lookup.Clusters() {
		connected, known := h.connected(c.Name)
		if !known {
			continue
		}
		o := observation{Object: c, Shown: c.Status.Conditions, Implied: !connected, Condition: metav1.Condition{
			Type: v1alpha1.ConditionConnected, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonHeard,
			Message: "a server is in contact with the cluster's agent",
		}}
		if !connected {
			o.Condition.Status, o.Condition.Reason = metav1.ConditionFalse, v1alpha1.ReasonSilent
			o.Condition.Message = "no server is in contact with the cluster's agent, so callers use its endpoints after all others: " +
				"see the agent's log and `pentad status`"
		}
		all = append(all, o)
		all = append(all, troubled(c, c.Status.Conditions, f.ports[c.Name], v1alpha1.ConditionPortsAgree,
			v1alpha1.ReasonPortConflict, v1alpha1.ReasonNoConflict, "all clusters declare the same ports for this cluster's services"),
			troubled(c, c.Status.Conditions, f.refused[c.Name], v1alpha1.ConditionPublishesAllowed,
				v1alpha1.ReasonNotAllowed, v1alpha1.ReasonAllAllowed, "spec.allow has everything that it publishes"),
			troubled(c, c.Status.Conditions, apart(lookup, c), v1alpha1.ConditionReachedByAll,
				v1alpha1.ReasonOtherNetworks, v1alpha1.ReasonReached, "all clusters are in its network, or it has gateways"))
		if f.overlaps != nil {
			all = append(all, troubled(c, c.Status.Conditions, f.overlaps[c.Name], v1alpha1.ConditionAddressesUnique,
				v1alpha1.ReasonPodRangesOverlap, v1alpha1.ReasonNoOverlap, "no other cluster in its network reports its pod ranges"))
		}
		if connected { // a disconnected agent's reports may be outdated
			all = append(all, troubled(c, c.Status.Conditions, f.sources[c.Name], v1alpha1.ConditionSourcesRead,
				v1alpha1.ReasonSourceFailed, v1alpha1.ReasonAllRead, "the agent reads all of its sources"))
		}
	}
	for s := range lookup.Stores() {
		var troubles []string
		for _, m := range f.members[s.Name] {
			if Drives(lookup, m.cluster, s.Name, m.member) {
				troubles = append(troubles, "member "+m.member+": "+m.err)
			}
		}
		all = append(all, troubled(s, s.Status.Conditions, troubles, v1alpha1.ConditionMembersObey,
			v1alpha1.ReasonDriverFailed, v1alpha1.ReasonAllObey, "the drivers of all members carry out their orders"))
	}
	return all
}

// reachability returns the condition Reachable of policies.
func reachability(lookup v1alpha1.Lookup, unreachable map[string]Unreachable) (all []observation) {
	for p := range lookup.Policies() {
		o := troubled(p, p.Status.Conditions, nil, v1alpha1.ConditionReachable, "", v1alpha1.ReasonReachable,
			"callers find healthy endpoints")
		if u, ok := unreachable[p.Name]; ok {
			o = troubled(p, p.Status.Conditions, []string{u.Message}, v1alpha1.ConditionReachable, u.Reason, "", "")
		}
		all = append(all, o)
	}
	return all
}

// reviews returns the conditions that follow from what policies declare. They depend on the build, so the state machine can't write them.
func reviews(lookup v1alpha1.Lookup, planes v1alpha1.DataPlanes) (all []observation) {
	review := v1alpha1.NewPolicyReview(lookup, planes)
	for p := range lookup.Policies() {
		all = append(all,
			troubled(p, p.Status.Conditions, review.Gaps(&p.Spec), v1alpha1.ConditionSupported,
				v1alpha1.ReasonPartlySupported, v1alpha1.ReasonSupported, "all data planes follow the whole policy"),
			troubled(p, p.Status.Conditions, review.SlowerCallees(&p.Spec), v1alpha1.ConditionTimeoutsFit,
				v1alpha1.ReasonSlowerCallee, v1alpha1.ReasonTimeoutsFit, "no service in spec.calls has a longer timeout"))
	}
	return all
}

// apart returns why callers in other clusters don't use the endpoints of a cluster, if they are in other networks.
func apart(declared interface {
	Clusters() iter.Seq[*v1alpha1.Cluster]
}, c *v1alpha1.Cluster) []string {
	var others []string
	for o := range declared.Clusters() {
		if o.Spec.Network != c.Spec.Network {
			others = append(others, o.Name)
		}
	}
	if len(others) == 0 || len(c.Spec.Gateways) > 0 {
		return nil
	}
	return []string{fmt.Sprintf("callers in %s don't use its endpoints: they are in other networks, and it has no spec.gateways", strings.Join(others, ", "))}
}

// Unreachable says why callers that follow a policy find no healthy endpoint.
type Unreachable struct{ Reason, Message string }

// troubled returns a condition that is False if there are troubles. Without troubles it is True, and doesn't need to
// be written to the object.
func troubled(object v1alpha1.Object, shown []metav1.Condition, troubles []string,
	condition, bad, good, message string) observation {
	o := observation{Object: object, Shown: shown, Implied: true, Condition: metav1.Condition{
		Type: condition, Status: metav1.ConditionTrue, Reason: good, Message: message,
	}}
	if len(troubles) > 0 {
		slices.Sort(troubles)
		text := strings.Join(troubles, "; ")
		o.Implied, o.Condition.Status, o.Condition.Reason = false, metav1.ConditionFalse, bad
		o.Condition.Message = clipped(text, intent.MaxText)
	}
	return o
}

// connected reports whether any server hears a cluster's agent. The answer "no" is only known once a majority of the
// voters reports silence.
func (h Hearings) connected(cluster string) (connected, known bool) {
	silent := 0
	for _, s := range h.Answers {
		said := s.Clusters[cluster]
		if said.Heard && said.Age <= recent {
			return true, true
		}
		if s.Voter && s.Up > recent {
			silent++
		}
	}
	return false, h.Voters > 0 && silent > h.Voters/2
}

// failures holds the problems that agents report: unreadable sources by cluster, and failing members by store.
type failures struct {
	sources map[string][]string
	members map[string][]memberFailure
	// ports holds the port conflicts with other clusters, by cluster.
	ports map[string][]string
	// refused holds what clusters publish and may not, by cluster.
	refused map[string][]string
	// overlaps holds the pod ranges that clusters share, by cluster. It is nil if the estate's level is too low for the condition.
	overlaps map[string][]string
}

type memberFailure struct{ cluster, member, err string }

// failures returns the problems from the latest reports.
func (l *leadership) failures() failures {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := failures{sources: map[string][]string{}, members: map[string][]memberFailure{}}
	if l.cfg.Conflicts != nil {
		f.ports = l.cfg.Conflicts()
	}
	if l.cfg.Overlaps != nil && l.cfg.Machine.View().Level() >= model.PodRangesLevel {
		f.overlaps = l.cfg.Overlaps()
	}
	if l.cfg.Refused != nil {
		f.refused = l.cfg.Refused()
	}
	for cluster, of := range l.sourceErrors {
		for source, err := range of {
			if registries.Report(l.cfg.Feeds, cluster, source).GetImport() == nil { // a Registry has its own conditions
				f.sources[cluster] = append(f.sources[cluster], "source "+source+": "+err)
			}
		}
	}
	for _, of := range l.reports {
		for _, r := range of {
			if r.err != "" {
				f.members[r.store] = append(f.members[r.store], memberFailure{r.cluster, r.member, r.err})
			}
		}
	}
	return f
}

// reportProposal returns the proposal that writes conditions.
func reportProposal(due []*intentpb.ReportedCondition) proposal {
	why := fmt.Sprintf("%s %s: %s", due[0].GetKind(), due[0].GetName(), due[0].GetReason())
	if len(due) > 1 {
		why += ", " + elide.More(len(due)-1) + " conditions"
	}
	return proposal{why: why, command: &intentpb.Command{
		Operation: &intentpb.Command_SetConditions{SetConditions: &intentpb.SetConditions{Conditions: due}},
	}}
}
