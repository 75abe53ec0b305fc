package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/internal/foundation/storehook"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/webhook"
)

// idleMember is an open primary that gets no orders.
type idleMember struct{ fence.Driver }

func (idleMember) Status(context.Context, fence.Request) (fence.State, error) {
	return fence.State{Open: true, Primary: true, Position: fence.Position{Index: 42}}, nil
}

func TestAnAgentShowsItsCertificateToAWebhookAndDoctorLearnsOfIt(t *testing.T) {
	t.Parallel()
	s := &shop{estate: newEstate(t, 1), regions: map[string]string{"s1": "east"}}
	caller := identity.ID{TrustDomain: trustDomain, Role: identity.RoleWorkload, Name: "caller"}
	files := issue(t, s.authority, caller)

	handler, err := webhook.NewAuthenticatedHandler(idleMember{}, webhook.Callers{Names: []string{caller.String()}})
	check(t, err)
	contents, err := files.Read()
	check(t, err)
	_, clients, err := contents.TLS()
	check(t, err)

	member := httptest.NewUnstartedServer(handler)
	member.TLS = &tls.Config{ClientCAs: clients, ClientAuth: tls.RequireAndVerifyClientCert}
	member.StartTLS()
	t.Cleanup(member.Close)

	c := s.client()
	create(t, c.Centers(), center("s1", "east"))
	create(t, c.Clusters(), &v1alpha1.Cluster{ObjectMeta: named(cluster("s1")), Spec: v1alpha1.ClusterSpec{Center: "s1"}})
	create(t, c.Stores(), &v1alpha1.Store{ObjectMeta: named("db"), Spec: v1alpha1.StoreSpec{
		Primary: "s1",
		Members: []v1alpha1.StoreMember{{Center: "s1", Cluster: cluster("s1"), Webhook: &v1alpha1.WebhookDriver{URL: member.URL}}},
	}})

	site := s.newShopSite("s1")
	site.agent.StoresFile = filepath.Join(t.TempDir(), "stores.yaml")
	ca := site.agent.StoresFile + ".ca"
	settings := fmt.Appendf(nil, "webhooks: {db: {url: %q, ca: %q, cert: %q, key: %q}}", member.URL, ca, files.Cert, files.Key)
	check(t, os.WriteFile(ca, identity.EncodeCertificates(member.Certificate()), 0o600))
	check(t, os.WriteFile(site.agent.StoresFile, settings, 0o600))
	site.startAgent()

	eventually(t, "the result of the probe", patient, func() bool {
		got := s.servers[0].checkup(t.Context()).Webhooks[0].Report
		return got != nil && got.Agent == storehook.Served && got.Anonymous == storehook.Refused
	})
	eventually(t, "the member's position", patient, func() bool {
		record, ok := s.servers[0].feeds.Log(model.ReportsFeed(cluster("s1"))).Get(model.KindStoreReport, "db")
		if !ok {
			return false
		}
		report, _ := model.DecodeStoreReport(record.Key, record.Value)
		return report.GetPosition().GetIndex() == 42
	})
}
