package issuing

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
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
		got, err := podName(c, &identitypb.PodRequest{Namespace: r.namespace, ServiceAccount: r.account, Name: r.name})
		if got != r.want || (err == nil) != (r.refused == "") || err != nil && !strings.Contains(err.Error(), r.refused) {
			t.Errorf("%+v: %q, %v", r, got, err)
		}
	}
	c.Spec.Type = v1alpha1.ClusterVM
	if _, err := podName(c, &identitypb.PodRequest{Namespace: "shop", ServiceAccount: "orders"}); err == nil {
		t.Error("a cluster of VMs has pods")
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
