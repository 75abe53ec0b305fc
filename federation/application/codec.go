package application

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
)

// OrderOf returns the order for one of an application's assignments. Its queries are about the canary if there is one.
func OrderOf(app *v1alpha1.Application, a v1alpha1.Assignment) Order {
	order := Order{
		Application: app.Name, UID: string(app.UID), Incarnation: app.Status.Incarnation, Assignment: a, Adopt: app.Spec.Adopt, Deletion: app.Spec.Deletion,
	}
	judged, track := a.Run, Stable
	if a.Canary != nil {
		judged, track = a.Canary, Canary
	}
	if !a.Query || judged == nil {
		return order
	}
	variables := strings.NewReplacer("$release", strconv.FormatInt(judged.Number, 10), "$track", track, "$cluster", a.Cluster)
	for i, check := range app.Spec.Rollout.Checks {
		if check.Query == "" {
			continue
		}
		if order.Queries == nil {
			order.Queries = map[int]string{}
		}
		order.Queries[i] = variables.Replace(check.Query)
	}
	return order
}

// DecodeOrder decodes a record of KindAssignment, and checks that it belongs to its key.
func DecodeOrder(key string, value []byte) (Order, error) {
	var o Order
	if err := json.Unmarshal(value, &o); err != nil {
		return Order{}, fmt.Errorf("decode the order %q: %w", key, err)
	}
	if own := o.Cluster + "/" + o.Application; o.Application == "" || o.UID == "" || key != own && (!o.Remove || key != own+"/"+o.UID) {
		return Order{}, fmt.Errorf("order %q has cluster %q, application %q and uid %q: they must be set and match the key", key, o.Cluster, o.Application, o.UID)
	}
	return o, nil
}

// DecodeWeights decodes a record of KindWeights.
func DecodeWeights(key string, value []byte) (Weights, error) {
	var w Weights
	if err := json.Unmarshal(value, &w); err != nil {
		return nil, fmt.Errorf("decode the weights of application %q: %w", key, err)
	}
	for cluster, percent := range w {
		if percent < 0 || percent > 100 {
			return nil, fmt.Errorf("application %q has weight %d in cluster %q: must be from 0 to 100", key, percent, cluster)
		}
	}
	return w, nil
}

// DecodeReport decodes a record of KindReport. It cuts problems and texts down to their limits, because they may become part of a status.
func DecodeReport(key string, value []byte) (Report, error) {
	var r Report
	if err := json.Unmarshal(value, &r); err != nil {
		return Report{}, fmt.Errorf("decode the report about application %q: %w", key, err)
	}
	r.Unknown = cut(r.Unknown)
	for i := range r.Results {
		r.Results[i].Error = cut(r.Results[i].Error)
	}
	for _, o := range []*Outcome{r.Run, r.Canary, r.Next, r.Pull} {
		if o == nil {
			continue
		}
		o.Problems = o.Problems[:min(len(o.Problems), MaxProblems)]
		for i := range o.Problems {
			p := &o.Problems[i]
			p.Object, p.Message = cut(p.Object), cut(p.Message)
		}
		o.Findings = o.Findings[:min(len(o.Findings), MaxFindings)]
		for i := range o.Findings {
			f := &o.Findings[i]
			f.Object, f.Message = cut(f.Object), cut(f.Message)
		}
		for i, w := range o.Workloads {
			o.Workloads[i].Unreserved = cut(w.Unreserved)
			if min(w.Wanted, w.Ready, w.Unschedulable, w.Max) < 0 {
				return Report{}, fmt.Errorf("the report about application %q has a negative number of pods for %.256q", key, w.Name)
			}
		}
	}
	return r, nil
}

func cut(text string) string { return strings.ToValidUTF8(text[:min(len(text), MaxText)], "") }

// ReportOf returns a cluster's last report with this key, if there is a valid one. The cluster may have fallen silent since.
func ReportOf(feeds *feed.Set, cluster, key string) (Report, bool) {
	log, ok := feeds.Get(model.ReportsFeed(cluster))
	if !ok {
		return Report{}, false
	}
	record, ok := log.Get(KindReport, key)
	if !ok {
		return Report{}, false
	}
	report, err := DecodeReport(key, record.Value)
	return report, err == nil
}
