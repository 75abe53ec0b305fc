package apiserver

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
)

const (
	ordersResources = `resources: [{apiVersion: v1, kind: Namespace, metadata: {name: shop}},
  {apiVersion: v1, kind: Secret, metadata: {name: db, namespace: shop}},
  {apiVersion: apps/v1, kind: Deployment, metadata: {name: orders, namespace: shop, annotations: {a: "<&>"}}, spec: {replicas: 4}}]`
	ordersSettings = `placement: {}, division: {standby: 20%}, rollout: {steps: [{in: {names: [a]}, soak: 30s}]},
  overrides: [{in: {}, target: {kind: Deployment}, patch: [{op: add, path: /spec/a, value: text}, {op: add, path: /spec/b, value: 0},
    {op: add, path: /spec/c, value: false}, {op: add, path: /spec/d, value: [{e: 1.5}]}, {op: add, path: /spec/f, value: {g: null}}]}]`
)

// withClusters serves an estate with the Kubernetes clusters a and b.
func withClusters(t *testing.T) (*estate, *served) {
	return withClustersAt(t, v1alpha1.ApplicationsLevel)
}

func withClustersAt(t *testing.T, level uint32) (*estate, *served) {
	e := newEstate(t, 1)
	e.raiseTo(level)
	s := serve(t, newAuthority(t), e.members[0])
	mustCreate(t, s, "hz-a")
	for _, name := range []string{"a", "b"} {
		c := cluster(name, "hz-a")
		c.Spec.Type = v1alpha1.ClusterKubernetes
		if _, err := s.client(AdminGroup).Clusters().Create(t.Context(), c, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	return e, s
}

func applicationYAML(name, spec string) string {
	return fmt.Sprintf("apiVersion: pentad.dev/v1alpha1\nkind: Application\nmetadata: {name: %s}\nspec: {%s}\n", name, spec)
}

func (s *served) applyApplication(t *testing.T, name, spec string) answer {
	return s.do(t, admins(), "PATCH", api+"applications/"+name+"?fieldManager=test", asApply, applicationYAML(name, spec))
}

func (a answer) mustPass(t *testing.T) {
	t.Helper()
	if a.code >= http.StatusMultipleChoices {
		t.Fatalf("got %d %.1000s", a.code, a.body)
	}
}

func TestTwoManagersApplyAnApplicationInEitherOrder(t *testing.T) {
	t.Parallel()
	_, s := withClusters(t)
	k := newKubectl(t, s, s)
	k.write("pack", applicationYAML("orders", ordersResources))
	k.write("platform", applicationYAML("orders", ordersSettings))
	for _, order := range [][]string{{"pack", "platform", "pack"}, {"platform", "pack", "platform"}} {
		for _, manager := range order {
			k.run("apply --server-side --field-manager="+manager+" -f "+manager, 0)
		}
		got := k.out("get app orders -o jsonpath={.metadata.generation},{.spec.resources[*].kind},{.spec.overrides[0].patch[*].value}")
		if want := `2,Namespace Secret Deployment,text 0 false [{"e":1.5}] {"g":null}`; got != want {
			t.Errorf("%s first: got %s, want %s", order[0], got, want)
		}
		k.run("apply --server-side --field-manager="+order[0]+" -f "+order[1], 1, "each needs its own manager")
		k.run("delete app orders", 0)
	}
	k.run("apply -f pack", 0, "created", "runs nowhere")
	k.write("all", applicationYAML("orders", strings.ReplaceAll(ordersSettings, "null", "1")+", "+ordersResources)) // in a merge patch, null deletes
	k.run("apply -f all", 0, "configured")
	k.run("apply -f all", 0, "unchanged")
	k.run("get app", 0, "NAME READY PHASE RELEASE MESSAGE AGE orders")
	k.run("explain app.spec.overrides.patch.value", 0, "operand")
}

func TestApplicationsThatCannotRunAreRefused(t *testing.T) {
	t.Parallel()
	_, s := withClusters(t)
	s.applyApplication(t, "orders", "placement: {names: [a]}, "+ordersResources).mustPass(t)
	inB := "placement: {names: [b]}, " + ordersResources
	for spec, want := range map[string][]string{
		"placement: {}, " + ordersResources:                                                   {"spec.resources[2]", "Deployment shop/orders", "cluster a", `Application "orders"`},
		"placement: {regions: [hangzou]}":                                                     {"spec.placement.regions[0]", "such as hangzhou"},
		"rollout: {steps: [{in: {cells: [rz01.hz-a]}}]}":                                      {"spec.rollout.steps[0].in.cells[0]", "declared cell"},
		"rollout: {steps: [{in: {}, soak: 10}]}":                                              {"spec.rollout.steps[0].soak", "with its unit"},
		"division: {shares: [{in: {names: [c]}}]}":                                            {"spec.division.shares[0].in.names[0]", "Kubernetes"},
		"division: {timeZone: Shanghai}":                                                      {"spec.division.timeZone", "Asia/Shanghai"},
		inB + ", overrides: [{in: {}, target: {kind: Job}, patch: [{op: remove, path: /a}]}]": {"spec.overrides[0].target", "selects no resource"},
		inB + ", overrides: [{in: {}, target: {name: orders}, patch: [{op: remove, path: /spec/paused}]}]": {
			"spec.overrides", "cluster b", "shop/orders", "/spec/paused",
		},
	} {
		if a := s.applyApplication(t, "second", spec); !a.says(http.StatusUnprocessableEntity, want[0], want[1:]...) || len(a.status.Details.Causes) != 1 {
			t.Errorf("%s: got %s, want only %q", spec, a.body, want)
		}
	}
	s.applyApplication(t, "second", inB).mustPass(t)
	s.do(t, admins(), "DELETE", api+"clusters/b", asJSON, "").mustPass(t)
	s.applyApplication(t, "second", inB+", adopt: Always").mustPass(t)
}

func TestAnApplicationHasOneMiBBesideItsStatus(t *testing.T) {
	t.Parallel()
	e, s := withClusters(t)
	apply := func(data string) answer {
		return s.applyApplication(t, "big", "resources: [{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: '"+data+"'}}]")
	}
	noise, rnd := make([]byte, 1010<<10), rand.New(rand.NewPCG(1, 2))
	for i := range noise {
		const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+/-_.,;!?()"
		noise[i] = letters[rnd.IntN(len(letters))]
	}
	for want, data := range map[string]string{"the Application has": strings.Repeat("x", 1<<20), "its Release would have": string(noise)} {
		if a := apply(data); !a.says(http.StatusUnprocessableEntity, "spec.resources", want, "ConfigMap a") {
			t.Errorf("got %.500s, want %q", a.body, want)
		}
	}
	apply(strings.Repeat("x", 1<<20-600)).mustPass(t)
	if got := e.members[0].fsm.View().ApplicationBytes(); got <= intent.MaxValue {
		t.Fatalf("the Application has %d bytes with its status, but the test needs more than 1 MiB", got)
	}
	apply(strings.Repeat("y", 1<<20-600)).mustPass(t)
}

func TestALargeClientSideApplyIsRefusedWithTheRemedy(t *testing.T) {
	t.Parallel()
	_, s := withClusters(t)
	k := newKubectl(t, s, s)
	k.write("big", applicationYAML("big", "resources: [{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: "+strings.Repeat("x", 256<<10)+"}}]"))
	k.write("small", applicationYAML("big", ordersResources))
	k.run("apply -f big", 1, "kubectl apply --server-side")
	k.run("apply -f small", 0, "created")
	k.run("apply -f big", 1, "kubectl apply --server-side")
	k.run("apply --server-side -f big", 0)
}

func TestARefusedSecretIsInNoAnswerAndNoLog(t *testing.T) {
	t.Parallel()
	e, s := withClusters(t)
	s.applyApplication(t, "orders", ordersResources).mustPass(t)
	const secret = `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"db"},"stringData":{"password":"hunter2"}}`
	for _, spec := range []string{
		`"resources":[` + secret + `]`, `"resources":` + secret, `"resource":[` + secret + `]`, `"adopt":true,"resources":[` + secret + `]`,
		`"overrides":[{"in":{},"target":{"kind":"Secret"},"patch":[{"op":"add","path":"/data","value":{"a":"hunter2"}}]}]`,
	} {
		body := `{"apiVersion":"pentad.dev/v1alpha1","kind":"Application","metadata":{"name":"orders"},"spec":{` + spec + `}}`
		for _, r := range [][3]string{
			{"POST", "", asJSON}, {"PUT", "/orders", asJSON}, {"PATCH", "/orders", asApply}, {"PATCH", "/orders", asMerge},
			{"PATCH", "/orders", "application/strategic-merge-patch+json"},
		} {
			a := s.do(t, admins(), r[0], api+"applications"+r[1]+"?fieldManager=test&fieldValidation=Strict", r[2], body)
			if a.code < http.StatusBadRequest || strings.Contains(a.body, "hunter2") {
				t.Errorf("%v of %s: got %s", r, spec, a.body)
			}
		}
	}
	s.stop()
	if logs := fmt.Sprintf("%s %s", s.audit, e.log); strings.Contains(logs, "hunter2") || !strings.Contains(logs, "applications/orders") {
		t.Error("want the requests in the audit log, and the password neither there nor in the replicated log")
	}
}

func TestOnlyAdminsWriteApplicationsAndOnlyServersReleases(t *testing.T) {
	t.Parallel()
	_, s := withClusters(t)
	for kind, groups := range map[string][]string{"Application": {TeamPrefix + "orders"}, "Release": admins(), "Removal": admins()} {
		path := api + v1alpha1.Describe(kind).Called().Plural
		body := `{"apiVersion":"pentad.dev/v1alpha1","kind":"` + kind + `","metadata":{"name":"orders"}}`
		for _, a := range []answer{s.do(t, groups, "POST", path, asJSON, body), s.do(t, groups, "PATCH", path+"/orders?fieldManager=test", asApply, body)} {
			if a.code != http.StatusForbidden {
				t.Errorf("%s: got %s, want 403", kind, a.body)
			}
		}
		s.do(t, groups, "GET", path, asJSON, "").mustPass(t)
	}
}
