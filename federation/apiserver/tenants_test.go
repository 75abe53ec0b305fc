package apiserver

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
)

// withTenants serves an estate with Tenants t0, t1 and so on. They share a cluster and the group team:sre.
func withTenants(t testing.TB, n int) (*estate, *served) {
	e := newEstate(t, 1)
	e.raiseTo(v1alpha1.TenantsLevel)
	s := serve(t, newAuthority(t), e.members[0], func(c *Config) { c.Audit = nil })
	admin := s.client(AdminGroup)
	for i := range n {
		if _, err := admin.Tenants().Create(t.Context(), tenant(fmt.Sprint("t", i)), metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	return e, s
}

func tenant(name string) *v1alpha1.Tenant {
	editor := []v1alpha1.Role{v1alpha1.RoleEditor}
	return &v1alpha1.Tenant{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.TenantSpec{
		Environment: "staging", Namespaces: []string{name}, Clusters: []string{"shared"},
		Members: []v1alpha1.Member{{Group: "team:" + name, Roles: editor}, {Group: "team:sre", Roles: editor}},
	}}
}

func TestTheActorIsTheRealUserWithTheGroupsThatMatter(t *testing.T) {
	t.Parallel()
	e, s := withTenants(t, 1)
	groups := []string{AdminGroup, "team:t0"}
	for i := range 100 {
		groups = append(groups, fmt.Sprint("oidc:", i))
	}
	for _, c := range []struct{ patch, reason string }{
		{`{"metadata":{"annotations":{"kubernetes.io/change-cause":"CHG-7"}}}`, "CHG-7"},
		{`{"metadata":{"labels":{"a":"b"}}}`, ""},
	} {
		a := s.do(t, groups, "PATCH", api+"tenants/t0", asMerge, c.patch, "Impersonate-User", "li", "Impersonate-Group", AdminGroup)
		e.set(func(e *estate) {
			command, err := intent.Decode(e.log[len(e.log)-1])
			got := command.GetActor()
			if got.GetUser() != "tester" || got.GetImpersonated() != "li" || got.GetReason() != c.reason ||
				!slices.Equal(slices.Sorted(slices.Values(got.GetGroups())), groups[:2]) {
				t.Errorf("%s: status %d, actor %v, %v", c.patch, a.code, got, err)
			}
		})
	}
}

func TestRolesSurviveASnapshot(t *testing.T) {
	t.Parallel()
	e, _ := withTenants(t, 1)
	var snapshot bytes.Buffer
	taken, err := e.members[0].fsm.Snapshot()
	if err == nil {
		_, err = taken.WriteTo(&snapshot)
	}
	if err != nil {
		t.Fatal(err)
	}
	restored := newEstate(t, 1).members[0].fsm
	if err := restored.Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
	if got := rolesOf(restored.View().Lookup(), []string{"team:t0"}); !slices.Contains(got, "tenant/t0:editor") {
		t.Errorf("got the roles %v", got)
	}
}

// BenchmarkTenants measures dry runs through the API, which are authorized and validated like writes.
func BenchmarkTenants(b *testing.B) {
	for _, n := range []int{1, 1000} {
		_, s := withTenants(b, n)
		policy := &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: "web"}, Spec: v1alpha1.ServicePolicySpec{Service: fmt.Sprint("web.t", n-1)}}
		for group, object := range map[string]v1alpha1.Object{"team:sre": policy, AdminGroup: tenant("new")} {
			c := s.client(group).OfKind(v1alpha1.KindOf(object))
			b.Run(fmt.Sprint(v1alpha1.KindOf(object), "/", n), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if _, err := c.Create(b.Context(), object, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
