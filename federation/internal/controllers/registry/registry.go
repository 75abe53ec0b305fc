// Package registry is the controller of Registries. It writes what agents report into conditions.
package registry

import (
	"context"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/conditions"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/registries"
)

const (
	// start is how long a new Registry gets no conditions while one of its agents is still starting. An early condition would delay
	// the first useful one by a minute.
	start = 30 * time.Second
	// interval is the time between two looks without a new report, because a silent agent sends none.
	interval = 2 * time.Second
)

// Kind is the behaviour of Registries.
var Kind = contract.Kind[*v1alpha1.Registry]{Step: step, Open: open, Report: model.KindRegistryReport}

func open(env contract.Env) contract.Controller[*v1alpha1.Registry] {
	return contract.Controller[*v1alpha1.Registry]{
		NewReconciler: func() contract.Reconciler[*v1alpha1.Registry] { return (&reconciler{env: env}).reconcile },
		Explain: func(_ contract.View, r *v1alpha1.Registry, about answers.About) any {
			return answers.OneRegistry{About: about, Registry: registries.State(r, env.Feeds, env.Heard())}
		},
		List: func(v contract.View, about answers.About) any {
			all, heard := answers.Registries{About: about, Registries: []answers.Registry{}}, env.Heard()
			for r := range v1alpha1.List[*v1alpha1.Registry](v.Lookup()) {
				all.Registries = append(all.Registries, registries.State(r, env.Feeds, heard))
			}
			return all
		},
	}
}

// reconciler reports the conditions of one Registry.
type reconciler struct {
	env      contract.Env
	reporter conditions.Reporter
}

func (c *reconciler) reconcile(_ context.Context, r contract.Request[*v1alpha1.Registry]) (contract.Result, error) {
	result := contract.Result{RequeueAfter: interval}
	if due := c.reporter.Report(r.Now, c.observe(r.Object, r.Now)); len(due) > 0 {
		result.Status = &v1alpha1.RegistryStatus{Conditions: conditions.Of(due)}
	}
	return result, nil
}

// observe returns the conditions that a Registry should have, or none while they are unknown.
func (c *reconciler) observe(r *v1alpha1.Registry, now time.Time) (all []conditions.Observation) {
	allKnown := true
	found := registries.Conditions(registries.State(r, c.env.Feeds, func(cluster string) bool {
		connected, known := c.env.Connected(cluster)
		allKnown = allKnown && known
		return connected
	}))
	waits := slices.ContainsFunc(found, func(c metav1.Condition) bool { return c.Reason == answers.RegistryWaiting })
	if !allKnown || waits && now.Sub(r.CreationTimestamp.Time) < start {
		return nil
	}
	for _, c := range found {
		c.Message = strings.ToValidUTF8(c.Message[:min(len(c.Message), conditions.MaxMessage)], "")
		all = append(all, conditions.Observation{Object: r, Shown: r.Status.Conditions, Condition: c, Implied: c.Reason == v1alpha1.ReasonNotUsed})
	}
	return all
}
