package application_test

import (
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/survey"
)

const databaseID = "StatefulSet.apps/shop/db"

func withDatabase(spec *v1alpha1.ApplicationSpec) {
	spec.Resources = []runtime.RawExtension{{Raw: []byte(`{"apiVersion":"apps/v1","kind":"StatefulSet",` +
		`"metadata":{"name":"db","namespace":"shop"},"spec":{"replicas":1,` +
		`"template":{"spec":{"containers":[{"image":"db","name":"db"}]}},"volumeClaimTemplates":[{"metadata":{"name":"data"}}]}}`)}}
}

func (l *leader) edit(change func(*v1alpha1.ApplicationSpec)) {
	o := l.app().DeepCopy()
	o.Generation++
	change(&o.Spec)
	l.commit(&intentpb.Command{Operation: &intentpb.Command_Update{Update: &intentpb.Update{
		Kind: o.Kind, Name: o.Name, ExpectRevision: l.stored().Revision, Value: l.encode(o),
	}}})
}

// databases returns the names of the clusters that run the database, as one text.
func (l *leader) databases() (names string) {
	for _, name := range members {
		if l.runs[name] == "db*1" {
			names += name
		}
	}
	return names
}

func TestVolumesLeaveAClusterOnlyAfterAConfirmation(t *testing.T) {
	withLeader(t, func(l *leader) {
		l.edit(withDatabase)
		l.run()
		home := l.databases()

		l.edit(func(spec *v1alpha1.ApplicationSpec) {
			spec.Placement.Names = slices.DeleteFunc(slices.Clone(members), func(name string) bool { return name == home })
		})
		l.run()
		if got, message := l.databases(), l.app().Status.Message; got != home || !strings.Contains(message, databaseID) {
			l.Fatalf("the database runs in %q, want %q and a question; the message is %q", got, home, message)
		}

		l.commit(l.decision(v1alpha1.ApplicationConfirm, ""))
		l.run()
		if got := l.databases(); len(got) != 1 || got == home {
			l.Errorf("the database runs in %q, want one other cluster than %q", got, home)
		}
	})
}

func TestADrainListsVolumesAsStaying(t *testing.T) {
	withLeader(t, func(l *leader) {
		l.edit(withDatabase)
		l.run()

		centers := []string{"c"}
		got := survey.New(l.feeds, l.machine.View().Lookup(), func(string) bool { return false }, centers).Left(centers).Services
		want := []string{databaseID + " of application orders: its volumes are in cluster " + l.databases()}
		if !slices.Equal(got, want) {
			l.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestALaterReleaseAdoptsAWorkloadWhereItRuns(t *testing.T) {
	for _, home := range members {
		withLeader(t, func(l *leader) {
			l.edit(withDatabase)
			l.reconcile()
			l.answer()

			report, _ := application.ReportOf(l.feeds, home, "orders")
			report.Next.Workloads = []application.Workload{{Name: databaseID, Wanted: 1, Ready: 1}}
			change := feed.Change{Kind: application.KindReport, Key: "orders", Value: l.encode(report)}
			_, err := l.feeds.Log(model.ReportsFeed(home)).Commit(change)
			l.must(err)

			l.run()
			if got := l.databases(); got != home {
				l.Errorf("the database runs in %q, want %q", got, home)
			}
		})
	}
}

func TestARollbackReturnsADroppedWorkloadToItsVolumes(t *testing.T) {
	withLeader(t, func(l *leader) {
		l.edit(func(spec *v1alpha1.ApplicationSpec) {
			withDatabase(spec)
			spec.Division.Shares = []v1alpha1.ReplicaShare{{In: v1alpha1.ClusterSelector{Names: []string{"e"}}}}
		})
		l.run()
		l.edit(func(spec *v1alpha1.ApplicationSpec) { spec.Division.Shares = nil })

		for _, image := range []string{"bad", "v2"} {
			l.declare(image)
			l.run()
			l.commit(l.decision(v1alpha1.ApplicationRollback, ""))
			l.run()
			if got := l.databases(); got != "e" {
				l.Errorf("after the image %s, the database runs in %q, want e", image, got)
			}
		}
	})
}

func TestACustomResourceThatMayHoldDataLeavesOnlyAfterAConfirmation(t *testing.T) {
	for name, c := range map[string]struct {
		apiVersion, annotations string
		asks                    bool
	}{
		"an unknown kind":  {apiVersion: "example.org/v1", asks: true},
		"a known kind":     {apiVersion: "networking.istio.io/v1"},
		"one without data": {apiVersion: "example.org/v1", annotations: `"pentad.dev/keep":"false"`},
		"a movable one":    {apiVersion: "example.org/v1", annotations: `"pentad.dev/movable":"true"`},
	} {
		withLeader(t, func(l *leader) {
			// Its operator would give it volumes by default.
			raw := `{"apiVersion":"` + c.apiVersion + `","kind":"Broker",` +
				`"metadata":{"name":"mq","namespace":"shop","annotations":{` + c.annotations + `}},"spec":{"size":3}}`
			l.edit(func(spec *v1alpha1.ApplicationSpec) {
				spec.Resources = append(spec.Resources, runtime.RawExtension{Raw: []byte(raw)})
			})
			l.run()

			l.edit(func(spec *v1alpha1.ApplicationSpec) { spec.Placement.Names = members[1:] })
			l.run()

			status := l.app().Status
			stays := slices.ContainsFunc(status.Clusters, func(a v1alpha1.Assignment) bool { return a.Cluster == members[0] && !a.Remove })
			if stays != c.asks || strings.Contains(status.Message, "/shop/mq") != c.asks {
				l.Errorf("%s: stays: %t, with the message %q; want a question: %t", name, stays, status.Message, c.asks)
			}
		})
	}
}
