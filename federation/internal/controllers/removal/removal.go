// Package removal takes the objects of a deleted Application out of its clusters.
//
// The entry that deletes an Application creates a Removal, so the deletion waits for no cluster and none is forgotten. After ten minutes or a
// confirmation, each cluster gets an order with the old uid. A cluster is finished when its agent reports the removal, when a new Application of the
// same name has taken its objects over, or when the Cluster is deleted. The last one ends the Removal.
//
// A restored Removal may be older than a decision to keep the objects. So its orders are withdrawn until an operator confirms it. Until the leader's
// first step, agents ignore them by their incarnation.
package removal

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/internal/contract"
)

// interval is the time between two looks at the clock, the Clusters and a new Application. Watching Applications instead would reconcile every
// Removal at each step of any rollout.
const interval = 2 * time.Second

// Kind is the behaviour of Removals.
var Kind = contract.Kind[*v1alpha1.Removal]{
	Succeed: succeed, Step: step, Act: confirm, Finished: finished, Records: records, Open: open,
	Report: application.KindReport,
	Reported: func(key string) string {
		name, uid, _ := strings.Cut(key, "/")
		return v1alpha1.RemovalName(name, uid)
	},
}

func open(env contract.Env) contract.Controller[*v1alpha1.Removal] {
	return contract.Controller[*v1alpha1.Removal]{
		NewReconciler: func() contract.Reconciler[*v1alpha1.Removal] { return reconciler{env}.reconcile },
		Explain: func(_ contract.View, r *v1alpha1.Removal, about answers.About) any {
			return struct {
				answers.About
				Status v1alpha1.RemovalStatus `json:"status"`
			}{about, r.Status}
		},
	}
}

type reconciler struct{ env contract.Env }

func (c reconciler) reconcile(_ context.Context, request contract.Request[*v1alpha1.Removal]) (contract.Result, error) {
	r, lookup := request.Object, request.View.Lookup()
	var heard v1alpha1.RemovalStatus
	for _, cluster := range clustersOf(r) {
		if _, declared := v1alpha1.Get[*v1alpha1.Cluster](lookup, cluster); !declared || c.takenOver(lookup, r, cluster) {
			continue
		}
		if done, problem := c.progress(r, cluster); !done {
			heard.Waiting, heard.Message = append(heard.Waiting, cluster), cmp.Or(heard.Message, problem)
		}
	}
	result := contract.Result{RequeueAfter: interval}
	if !reflect.DeepEqual(arrange(request.View, r, heard.Waiting, heard.Message, request.Now), r.Status) {
		result.Status = &heard
	}
	return result, nil
}

// takenOver reports whether a new Application of the same name is ready in a cluster.
func (c reconciler) takenOver(lookup v1alpha1.Lookup, r *v1alpha1.Removal, cluster string) bool {
	app, ok := v1alpha1.Get[*v1alpha1.Application](lookup, r.Spec.Application)
	if !ok {
		return false
	}
	report, _ := application.ReportOf(c.env.Feeds, cluster, app.Name)
	return report.UID == string(app.UID) && report.Run != nil && report.Run.Health == application.Ready
}

// progress returns whether a cluster has carried out its order, and if not, what is known about the cause.
func (c reconciler) progress(r *v1alpha1.Removal, cluster string) (done bool, problem string) {
	if !slices.Contains(r.Status.Removing, cluster) {
		return false, ""
	}
	report, _ := application.ReportOf(c.env.Feeds, cluster, keyOf(r))
	switch {
	case report.Removed && report.Order == orderOf(r, cluster).Hash():
		return true, ""
	case c.env.Silent()(cluster):
		return false, cluster + " is silent: the removal goes on when it returns, and ends if you delete the Cluster"
	case report.Unknown != "":
		return false, cluster + ": " + report.Unknown
	case report.Run != nil && len(report.Run.Problems) > 0:
		p := report.Run.Problems[0]
		return false, fmt.Sprintf("%s: %s: %s", cluster, p.Object, p.Message)
	}
	return false, ""
}
