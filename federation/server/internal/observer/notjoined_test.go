package observer

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

func TestAnUnusedTokenIsReportedAfterTwoMinutes(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	declared := func(ago time.Duration) *v1alpha1.Cluster {
		return &v1alpha1.Cluster{
			ObjectMeta: metav1.ObjectMeta{Name: "k1", CreationTimestamp: metav1.NewTime(now.Add(-ago))},
			Spec:       v1alpha1.ClusterSpec{Center: "hz-a", Type: v1alpha1.ClusterKubernetes},
		}
	}
	token := func(ago time.Duration) *intentpb.Invitation {
		return &intentpb.Invitation{Identity: "agent/k1", ExpiresAtUnixMs: now.Add(time.Hour - ago).UnixMilli()}
	}
	for name, c := range map[string]struct {
		declared time.Duration
		token    *intentpb.Invitation
		want     string
	}{
		"just declared":      {time.Second, nil, ""},
		"just invited":       {time.Hour, token(time.Minute), ""},
		"declared, no token": {time.Hour, nil, "neither a certificate nor a token: `pentad cluster join k1 --center hz-a`"},
		"unused":             {time.Hour, token(5 * time.Minute), "still unused after 5m0s: in that cluster, `kubectl -n pentad-system describe pods`"},
		"expired, not used":  {2 * time.Hour, token(61 * time.Minute), "expired at 2026-01-02T02:59:00Z without being used: `pentad cluster join"},
	} {
		got := explainToken(declared(c.declared), c.token, now)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
