package issuing

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/identitypb"
)

func TestAPodGetsOnlyTheNamesOfItsServiceAccount(t *testing.T) {
	c := &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "s1-vm"}}
	c.Spec.Type = v1alpha1.ClusterKubernetes
	c.Spec.Workloads = []v1alpha1.ClusterWorkload{{Namespace: "shop", ServiceAccount: "orders", Names: []string{"cell/a.s1"}}}
	for _, r := range []struct{ namespace, account, name, want, refused string }{
		{"shop", "orders", "", "pod/s1-vm/shop/orders", ""},
		{"shop", "orders", "pod/s1-vm/shop/orders", "pod/s1-vm/shop/orders", ""},
		{"shop", "orders", "cell/a.s1", "cell/a.s1", ""},
		{"shop", "orders", "store/a.s1", "", "spec.workloads of Cluster s1-vm"},
		{"shop", "orders", "pod/s1-vm/shop/payments", "", "may not have"},
		{"other", "orders", "cell/a.s1", "", "other/orders may not have"},
		{"shop", "payments", "cell/a.s1", "", "shop/payments may not have"},
		{"shop/x", "orders", "", "", "namespace"},
		{"shop", "a/b", "", "", "service_account"},
		{"", "", "", "", "namespace"},
	} {
		got, err := podName(c, declaredCells{}, &identitypb.PodRequest{Namespace: r.namespace, ServiceAccount: r.account, Name: r.name})
		if got != r.want || (err == nil) != (r.refused == "") || err != nil && !strings.Contains(err.Error(), r.refused) {
			t.Errorf("%+v: %q, %v", r, got, err)
		}
	}
	c.Spec.Type = v1alpha1.ClusterVM
	if _, err := podName(c, declaredCells{}, &identitypb.PodRequest{Namespace: "shop", ServiceAccount: "orders"}); err == nil {
		t.Error("a cluster of VMs has pods")
	}
}

// declaredCells has clusters and Unitizations, and every center.
type declaredCells struct {
	v1alpha1.Lookup
	clusters     []*v1alpha1.Cluster
	unitizations []*v1alpha1.Unitization
}

func (d declaredCells) Clusters() iter.Seq[*v1alpha1.Cluster] { return slices.Values(d.clusters) }

func (d declaredCells) Unitizations() iter.Seq[*v1alpha1.Unitization] {
	return slices.Values(d.unitizations)
}

func (d declaredCells) Center(name string) (*v1alpha1.Center, bool) {
	return &v1alpha1.Center{ObjectMeta: metav1.ObjectMeta{Name: name}}, true
}

func (d declaredCells) Unitization(name string) (*v1alpha1.Unitization, bool) {
	for _, u := range d.unitizations {
		if u.Name == name {
			return u, true
		}
	}
	return nil, false
}

func TestAPodGetsOnlyTheCellsOfAllowedUnitizationsInItsCluster(t *testing.T) {
	cluster := &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "k1", Labels: map[string]string{"pool": "blue"}}}
	cluster.Spec.Type, cluster.Spec.Center = v1alpha1.ClusterKubernetes, "s1"
	cluster.Spec.Workloads = []v1alpha1.ClusterWorkload{{Namespace: "shop", ServiceAccount: "orders", Unitizations: []string{"users"}}}

	pool := func(name string) *metav1.LabelSelector {
		return &metav1.LabelSelector{MatchLabels: map[string]string{"pool": name}}
	}
	users := &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}}
	users.Spec.Units = []v1alpha1.Unit{
		{Name: "a", Cells: []v1alpha1.Cell{{Center: "s1"}, {Center: "s2", Standby: true}}},
		{Name: "b", Cells: []v1alpha1.Cell{{Center: "s2"}, {Center: "s1", Standby: true, Clusters: pool("blue")}}},
		{Name: "c", Cells: []v1alpha1.Cell{{Center: "s1", Clusters: pool("green")}}},
	}
	merchants := &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "merchants"}}
	merchants.Spec.Units = []v1alpha1.Unit{{Name: "m", Cells: []v1alpha1.Cell{{Center: "s1"}}}}
	lookup := declaredCells{clusters: []*v1alpha1.Cluster{cluster}, unitizations: []*v1alpha1.Unitization{merchants, users}}

	for _, r := range []struct{ namespace, account, name, refused string }{
		{"shop", "orders", "cell/a.s1", ""},
		{"shop", "orders", "cell/b.s1", ""},
		{"shop", "orders", "cell/a.s2", "no Unitization has that cell in cluster k1"},
		{"shop", "orders", "cell/c.s1", "no Unitization has that cell in cluster k1"},
		{"shop", "orders", "cell/z.s1", "no Unitization has that cell in cluster k1"},
		{"shop", "orders", "cell/", "no Unitization has that cell in cluster k1"},
		{"shop", "orders", "store/a.s1", "must give it that name"},
		{"shop", "orders", "a.s1", "must give it that name"},
		{"shop", "orders", "cell/m.s1",
			"add {namespace: shop, serviceAccount: orders, unitizations: [merchants]} to spec.workloads of Cluster k1"},
		{"shop", "carts", "cell/a.s1", "add {namespace: shop, serviceAccount: carts, unitizations: [users]}"},
		{"other", "orders", "cell/a.s1", "add {namespace: other, serviceAccount: orders, unitizations: [users]}"},
	} {
		got, err := podName(cluster, lookup, &identitypb.PodRequest{Namespace: r.namespace, ServiceAccount: r.account, Name: r.name})
		if r.refused == "" && (err != nil || got != r.name) {
			t.Errorf("%+v: got %q, %v, want the name", r, got, err)
		}
		if r.refused != "" && (err == nil || !strings.Contains(err.Error(), r.refused)) {
			t.Errorf("%+v: got %q, %v, want the refusal", r, got, err)
		}
	}
}

func TestTheFirstPodCertificateAfterARevocationIsAccepted(t *testing.T) {
	for _, ms := range []int64{0, 1, 999} {
		revoked := time.UnixMilli(1_800_000_000_000 + ms)
		var register identity.Register
		register.Set(map[string]identity.Known{"cluster/k1": {Revoked: 1, RevokedAt: revoked}}, true)
		first := signsPodsAgain(revoked)
		for signed, want := range map[time.Time]error{first: nil, first.Add(-time.Millisecond): identity.ErrRevoked} {
			cert := &x509.Certificate{
				Subject:   pkix.Name{OrganizationalUnit: []string{identity.PodUnit("k1")}},
				NotBefore: signed.Add(-identity.Backdate).Truncate(time.Second),
			}
			if got := register.Refusal(cert); !errors.Is(got, want) {
				t.Errorf("signed %s after the revocation: got %v, want %v", signed.Sub(revoked), got, want)
			}
		}
	}
}
