package application

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/internal/contract"
)

// explainer returns a controller that answers /v1/applications, and has no reconciler yet.
func explainer(env contract.Env) contract.Controller[*v1alpha1.Application] {
	return contract.Controller[*v1alpha1.Application]{
		Explain: func(v contract.View, o *v1alpha1.Application, about answers.About) any {
			return answers.OneApplication{About: about, Application: explain(env, v.Lookup(), env.Heard(), o)}
		},
		List: func(v contract.View, about answers.About) any {
			all, heard := answers.Applications{About: about, Applications: []answers.Application{}}, env.Heard()
			for o := range v1alpha1.List[*v1alpha1.Application](v.Lookup()) {
				all.Applications = append(all.Applications, abridge(explain(env, v.Lookup(), heard, o), &o.Status))
			}
			for r := range v1alpha1.List[*v1alpha1.Removal](v.Lookup()) {
				all.Removals = append(all.Removals, fmt.Sprintf("%s was deleted: %s", r.Spec.Application, r.Status.Message))
			}
			return all
		},
	}
}

// abridge makes an answer an entry of the list. Only an application that isn't Ready keeps its message.
func abridge(a answers.Application, s *v1alpha1.ApplicationStatus) answers.Application {
	for i := range a.Clusters {
		a.Clusters[i].Workloads, a.Clusters[i].Problems = nil, nil
	}
	if meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionReady) {
		a.Message = ""
	}
	return a
}

func explain(env contract.Env, lookup v1alpha1.Lookup, heard func(string) bool, o *v1alpha1.Application) answers.Application {
	s := &o.Status
	out := answers.Application{
		Name: o.Name, Phase: string(s.Phase), Message: s.Message, Release: s.Release.Number, LastGood: s.LastGood.Number,
		Clusters: []answers.ApplicationCluster{},
	}
	for _, a := range s.Clusters {
		report, _ := application.ReportOf(env.Feeds, a.Cluster, o.Name)
		row := explainCluster(application.OrderOf(o, a), report, heard(a.Cluster))
		if cluster, ok := v1alpha1.Get[*v1alpha1.Cluster](lookup, a.Cluster); ok {
			row.Center = cluster.Spec.Center
		}
		if s.Rollout != nil {
			row.Step = 1 + slices.IndexFunc(s.Rollout.Steps, func(step v1alpha1.PlannedStep) bool { return slices.Contains(step.Clusters, a.Cluster) })
		}
		out.Clusters = append(out.Clusters, row)
	}
	return out
}

// explainCluster compares an order with the cluster's last report, which may be empty.
func explainCluster(order application.Order, report application.Report, heard bool) answers.ApplicationCluster {
	if report.UID != order.UID {
		report = application.Report{}
	}
	row := answers.ApplicationCluster{Cluster: order.Cluster, Weight: order.Weight, State: answers.ApplicationWaiting}
	if order.Run != nil {
		row.Ordered = order.Run.Number
	}
	if order.Canary != nil {
		row.Canary = order.Canary.Number
	}
	if report.Run != nil {
		row.Release, row.State = report.Run.Number, string(report.Run.Health)
	}
	addWorkloads(&row, report.Run, false)
	addWorkloads(&row, report.Canary, true)
	addProblems(&row, report.Run, "release")
	addProblems(&row, report.Canary, "canary of release")
	addProblems(&row, report.Next, "dry run of release")
	addProblems(&row, report.Pull, "images of release")
	addFindings(&row, report.Run)
	unknown := func(why string) {
		row.State, row.Problems = answers.ApplicationUnknown, slices.Insert(row.Problems, 0, why)
	}
	switch {
	case !heard:
		unknown("this server doesn't hear the cluster's agent: see `pentad status`")
	case report.Unknown != "":
		unknown(report.Unknown)
	case report.Order != order.Hash():
		unknown("the agent hasn't answered its latest order yet")
	case order.Remove:
		row.State = answers.ApplicationRemoving
	}
	return row
}

func addWorkloads(row *answers.ApplicationCluster, o *application.Outcome, canary bool) {
	if o == nil {
		return
	}
	for _, w := range o.Workloads {
		row.Ready, row.Wanted = row.Ready+w.Ready, row.Wanted+w.Wanted
		row.Workloads = append(row.Workloads, answers.ApplicationWorkload{Name: w.Name, Canary: canary, Ready: w.Ready, Wanted: w.Wanted})
	}
}

// addFindings adds the findings of an outcome. The kind of the worst one replaces the state Ready.
func addFindings(row *answers.ApplicationCluster, o *application.Outcome) {
	if o == nil {
		return
	}

	if kind := o.Worst().Kind; kind != "" && row.State == string(application.Ready) {
		row.State = string(kind)
	}
	for _, f := range o.Findings {
		text := f.String()
		if f.Kind == application.Note {
			text = "note: " + text
		}
		row.Problems = append(row.Problems, text)
	}
}

// addProblems adds the problems of an outcome, and takes its health as the state if that is worse.
func addProblems(row *answers.ApplicationCluster, o *application.Outcome, what string) {
	if o == nil {
		return
	}
	worse := []application.Health{application.Progressing, application.Refused, application.Failed}
	if slices.Index(worse, o.Health) > slices.Index(worse, application.Health(row.State)) {
		row.State = string(o.Health)
	}
	for _, p := range o.Problems {
		if p.Object != "" {
			p.Message = p.Object + ": " + p.Message
		}
		row.Problems = append(row.Problems, fmt.Sprintf("%s %d: %s", what, o.Number, p.Message))
	}
}
