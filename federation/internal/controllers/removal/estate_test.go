package removal_test

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers"
	"pentad.dev/pentad/federation/internal/controllers/controllertest"
	"pentad.dev/pentad/federation/model"
)

// estate has the state machine and the controllers of one server, and the clusters a and b. The test writes their reports.
type estate struct {
	*controllertest.Machine
	feeds *feed.Set
}

// run calls test after the Application "orders" has been rolled out to both clusters.
func run(t *testing.T, test func(*estate)) {
	synctest.Test(t, func(t *testing.T) {
		e := &estate{Machine: controllertest.New(t)}
		var err error
		e.feeds, err = feed.OpenSet("", feed.Options{})
		e.Must(err)
		e.feeds.Add(e.Feed())
		e.Create("c", &v1alpha1.Center{Spec: v1alpha1.CenterSpec{Region: "r"}})
		for _, name := range []string{"a", "b"} {
			e.Create(name, &v1alpha1.Cluster{Spec: v1alpha1.ClusterSpec{Center: "c", Type: v1alpha1.ClusterKubernetes}})
			_, err = e.feeds.Log(model.ReportsFeed(name)).Begin(1, nil)
			e.Must(err)
		}
		env := contract.Env{
			View: func() contract.View { return e.View() }, Feeds: e.feeds, Loads: noRelays{}, Connected: func(string) (bool, bool) { return true, true },
			Heard:  func() func(string) bool { return func(string) bool { return true } },
			Silent: func() func(string) bool { return func(string) bool { return false } },
		}
		e.Elect(env, controllers.All()...)
		e.declare(&v1alpha1.ClusterSelector{})
		e.obey("a", "b")
		test(e)
	})
}

func (e *estate) declare(placement *v1alpha1.ClusterSelector) {
	e.Create("orders", &v1alpha1.Application{Spec: v1alpha1.ApplicationSpec{
		Placement: placement, Resources: []runtime.RawExtension{{Raw: []byte(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"}}`)}},
	}})
}

func (e *estate) delete(kind, name string) error {
	stored, ok := e.View().Get(kind, name)
	if !ok {
		e.Fatalf("there is no %s %s", kind, name)
	}
	deletion := &intentpb.Delete{Kind: kind, Name: name, ExpectRevision: stored.Revision}
	return e.Do(&intentpb.Command{Operation: &intentpb.Command_Delete{Delete: deletion}})
}

func (e *estate) removals() []*v1alpha1.Removal {
	return slices.Collect(v1alpha1.List[*v1alpha1.Removal](e.View().Lookup()))
}

func (e *estate) confirm() {
	r := e.removals()[0]
	e.Must(e.Do(&intentpb.Command{Actor: &intentpb.Actor{User: "alice"}, Operation: &intentpb.Command_Act{Act: &intentpb.Act{
		Kind: v1alpha1.KindRemoval, Name: r.Name, Uid: string(r.UID), Action: v1alpha1.ApplicationConfirm, Body: []byte("{}"),
	}}}))
}

// orders returns the orders in the intent feed by key.
func (e *estate) orders() map[string]application.Order {
	all := map[string]application.Order{}
	for r := range e.Feed().All() {
		if r.Kind == application.KindAssignment {
			order, err := application.DecodeOrder(r.Key, r.Value)
			e.Must(err)
			all[r.Key] = order
		}
	}
	return all
}

// obey reports for some seconds that these clusters have carried out their orders.
func (e *estate) obey(clusters ...string) {
	ready := func(variants ...*v1alpha1.Variant) *application.Outcome {
		for _, v := range variants {
			if v != nil {
				return &application.Outcome{ReleaseRef: v.ReleaseRef, Health: application.Ready}
			}
		}
		return nil
	}
	for range 10 {
		for key, o := range e.orders() {
			if cluster, key, _ := strings.Cut(key, "/"); slices.Contains(clusters, cluster) {
				value, _ := json.Marshal(application.Report{
					UID: o.UID, Order: o.Hash(), Removed: o.Remove, Run: ready(o.Run), Next: ready(o.Next), Pull: ready(o.Next, o.Run),
				})
				_, err := e.feeds.Log(model.ReportsFeed(cluster)).Commit(feed.Change{Kind: application.KindReport, Key: key, Value: value})
				e.Must(err)
			}
		}
		time.Sleep(time.Second)
		synctest.Wait()
	}
}

// restart replaces the state with its own snapshot.
func (e *estate) restart() {
	var file bytes.Buffer
	snapshot, err := e.Snapshot()
	e.Must(err)
	_, err = snapshot.WriteTo(&file)
	e.Must(err)
	e.Must(e.Restore(&file))
	synctest.Wait()
}

// after checks the number of Removals after a time, and which clusters have an order to remove.
func (e *estate) after(wait time.Duration, removals int, want ...string) {
	e.Helper()
	time.Sleep(wait)
	synctest.Wait()
	var got []string
	for _, o := range e.orders() {
		if o.Remove {
			got = append(got, o.Cluster)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) || len(e.removals()) != removals {
		e.Fatalf("got orders for %q and %d Removals, want %q and %d", got, len(e.removals()), want, removals)
	}
}

// noRelays has no data plane to wait for.
type noRelays struct{ contract.Loads }

func (noRelays) InForce(uint64) bool { return true }
