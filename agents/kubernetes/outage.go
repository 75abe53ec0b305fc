package kubernetes

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// outageLead is how long before most Nodes are Unknown the first endpoints may have lost their state: Kubernetes notices the Nodes
	// one after the other.
	outageLead = time.Minute
	// outageTail is how long afterwards the endpoints may need to become ready again: kubelets report their pods one after the other.
	outageTail = time.Minute
	// outageLimit is how long the endpoints of an Unknown Node keep their state at most. The Node may really be dead.
	outageLimit = 10 * time.Minute
)

// outage is a time in which most Nodes don't reach the API server. Kubernetes then marks their pods as not ready, although nobody
// knows that, and the pods of a healthy cluster would all lose their traffic.
type outage struct {
	// began is when most Nodes became Unknown; zero: there is no outage.
	began time.Time
	// nodes are those that were Unknown in it.
	nodes map[string]*lostNode
	// unknown and all count the Nodes, and kept those whose endpoints keep their state.
	unknown, all, kept int
}

type lostNode struct {
	// limit is outageLimit after the Node became Unknown. needed is when it was last seen Unknown together with most others.
	limit, needed time.Time
	// out is true if that was at the last look.
	out  bool
	kept bool
}

// look takes the Nodes as they are now, and reports whether states that are kept may have changed.
func (o *outage) look(nodes []*corev1.Node, now time.Time) (changed bool) {
	unknown, exists := map[string]time.Time{}, map[string]bool{}
	for _, n := range nodes {
		exists[n.Name] = true
		if r := readiness(n); len(r) > 0 && r[0].Status == corev1.ConditionUnknown {
			// The time comes from the Node, so that a restart of the agent doesn't extend the limit.
			if unknown[n.Name] = r[0].LastTransitionTime.Time; unknown[n.Name].IsZero() || unknown[n.Name].After(now) {
				unknown[n.Name] = now
			}
		}
	}
	o.unknown, o.all, o.kept = len(unknown), len(nodes), 0
	if 2*len(unknown) <= len(nodes) {
		clear(unknown)
	} else if o.began.IsZero() {
		o.began, o.nodes = now, map[string]*lostNode{}
	}
	for name, since := range unknown {
		if n := o.nodes[name]; n == nil || !n.out {
			o.nodes[name], changed = &lostNode{limit: since.Add(outageLimit), out: true}, true
		}
	}
	for name, n := range o.nodes {
		if n.out {
			n.needed = now
		}
		_, n.out = unknown[name]
		kept := exists[name] && now.Before(n.limit) && now.Sub(n.needed) <= outageTail
		if changed, n.kept = changed || kept != n.kept, kept; kept {
			o.kept++
		}
	}
	if len(unknown) == 0 && o.kept == 0 {
		*o = outage{}
	}
	return changed
}

// keeps reports whether an endpoint on a Node keeps the state that it lost at a time.
func (o *outage) keeps(node string, lost time.Time) bool {
	n := o.nodes[node]
	return n != nil && n.kept && lost.After(o.began.Add(-outageLead))
}

// problem returns an error while endpoints of Unknown Nodes keep their state.
func (o *outage) problem() error {
	if o.kept == 0 || o.unknown == 0 {
		return nil
	}
	var until time.Time
	for _, n := range o.nodes {
		if n.kept && n.limit.After(until) {
			until = n.limit
		}
	}
	return fmt.Errorf("%d of %d Nodes are Unknown, so it isn't known whether their pods serve: their endpoints keep their state until the pods are "+
		"evicted, at most until %s. If the Nodes are dead, run `kubectl delete node NAME` in that cluster", o.unknown, o.all, until.UTC().Format(time.RFC3339))
}

// readiness is a Node's condition Ready, or nothing.
func readiness(n *corev1.Node) []corev1.NodeCondition {
	at := slices.IndexFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == corev1.NodeReady })
	if at < 0 {
		return nil
	}
	c := &n.Status.Conditions[at]
	return []corev1.NodeCondition{{Type: corev1.NodeReady, Status: c.Status, LastTransitionTime: c.LastTransitionTime}}
}
