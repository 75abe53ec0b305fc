package application

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

func TestAClusterIsShownAsReadyOnlyOnACurrentReport(t *testing.T) {
	release := v1alpha1.ReleaseRef{Number: 2, Digest: "d"}
	order := application.Order{UID: "u", Assignment: v1alpha1.Assignment{Cluster: "a", Run: &v1alpha1.Variant{ReleaseRef: release}}}
	type report = application.Report
	finding := func(kind application.FindingKind) func(*report) {
		return func(r *report) {
			r.Run.Findings = []application.Finding{{Problem: application.Problem{Object: "o", Message: "m"}, Kind: kind}}
		}
	}
	for _, c := range []struct {
		heard  bool
		change func(*report)
		want   string
	}{
		{true, func(*report) {}, "Ready 2 3/3 []"},
		{false, func(*report) {}, "Unknown 2 3/3 [this server doesn't hear"},
		{true, func(r *report) { r.Unknown = "no API server" }, "Unknown 2 3/3 [no API server]"},
		{true, func(r *report) { r.Order = "older" }, "Unknown 2 3/3 [the agent hasn't answered"},
		{true, func(r *report) { r.UID = "deleted" }, "Unknown 0 0/0"},
		{true, func(r *report) { r.Run, r.Next = nil, r.Run }, "Waiting 0 0/0 []"},
		{true, finding(application.Missing), "Missing 2 3/3 [o: m]"},
		{true, finding(application.Unchecked), "Unchecked 2 3/3 [o: m]"},
		{true, finding(application.Note), "Ready 2 3/3 [note: o: m]"},
		{true, func(r *report) {
			r.Next = &application.Outcome{ReleaseRef: release, Health: application.Refused, Problems: []application.Problem{{Object: "o", Message: "quota"}}}
		}, "Refused 2 3/3 [dry run of release 2: o: quota]"},
	} {
		r := report{UID: "u", Order: order.Hash(), Run: &application.Outcome{
			ReleaseRef: release, Health: application.Ready, Workloads: []application.Workload{{Wanted: 3, Ready: 3}},
		}}
		c.change(&r)
		row := explainCluster(order, r, c.heard)
		if got := fmt.Sprintf("%s %d %d/%d %v", row.State, row.Release, row.Ready, row.Wanted, row.Problems); !strings.HasPrefix(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestTheListSaysWhyARolledOutApplicationIsNotReady(t *testing.T) {
	for ready, want := range map[metav1.ConditionStatus]string{"False": "confirm", "Unknown": "confirm", "True": ""} {
		s := &v1alpha1.ApplicationStatus{Phase: v1alpha1.ApplicationRolledOut, Conditions: []metav1.Condition{{Type: "Ready", Status: ready}}}
		if got := abridge(answers.Application{Message: "confirm"}, s).Message; got != want {
			t.Errorf("Ready is %s: got the message %q, want %q", ready, got, want)
		}
	}
}
