package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/unitization/permit"
)

// newRelayedSite returns a site with a relay, whose server signs certificates.
func newRelayedSite(t *testing.T, renewsWorkloads bool) *shopSite {
	t.Helper()
	s := newSigningShop(t, 30*time.Minute, func(s *Signing) { s.Workloads = renewsWorkloads })
	create(t, s.api.Clusters(), clusterIn("s1", "s1"))
	p := s.newShopSite("s1")
	p.startRelay()
	return p
}

// dialRelay returns a workload's connection to the site's relay.
func (p *shopSite) dialRelay(workload *identity.Source) *grpc.ClientConn {
	p.t.Helper()
	conn, err := grpc.NewClient(p.relay.Listen.GRPC, grpc.WithDefaultCallOptions(grpc.WaitForReady(true)),
		grpc.WithTransportCredentials(credentials.NewTLS(workload.Client(identity.RoleRelay))))
	check(p.t, err)
	p.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// workloadFiles issues a certificate for a workload.
func workloadFiles(t *testing.T, authority *ca.Authority, name string, r ca.Request) identity.Files {
	t.Helper()
	dir := t.TempDir()
	files := identity.Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
	r.ID = identity.ID{TrustDomain: trustDomain, Role: identity.RoleWorkload, Name: name}
	check(t, authority.Issue(r, files))
	return files
}

func loaded(t *testing.T, files identity.Files) *identity.Source {
	t.Helper()
	source, err := identity.Load(files)
	check(t, err)
	return source
}

func TestAWorkloadRenewsItsCertificateThroughARelay(t *testing.T) {
	t.Parallel()
	p := newRelayedSite(t, true)
	life := scaled(6 * time.Second).Round(time.Second)
	given, dataDir := workloadFiles(t, p.authority, "cell/shop.s1", ca.Request{Hosts: []string{"shop.test"}, Validity: life}), t.TempDir()

	files, err := join.Adopt(given, dataDir)
	check(t, err)
	source := loaded(t, files)
	first := source.Certificate()
	renewal, err := join.NewRenewal(dataDir, source, join.Relays([]string{p.relay.Listen.GRPC}), nil, p.log, prometheus.NewRegistry())
	check(t, err)

	stop := p.start("renewal", renewal.Run)
	comes(t, "renewal", func() error {
		if source.Certificate().Equal(first) {
			return fmt.Errorf("the certificate is the first one: %+v", renewal.Status())
		}
		return nil
	})
	stop()

	got := source.Certificate()
	if source.ID().RoleName() != "workload/cell/shop.s1" || fmt.Sprint(got.DNSNames) != "[shop.test]" || identity.Life(got) != life {
		t.Errorf("the new certificate is for %s and %q, for %s", source.ID(), got.DNSNames, identity.Life(got))
	}
	if bytes.Equal(got.RawSubjectPublicKeyInfo, first.RawSubjectPublicKeyInfo) {
		t.Error("the new certificate has the old key")
	}

	files, err = join.Adopt(given, dataDir)
	check(t, err)
	if loaded(t, files).Certificate().Equal(first) {
		t.Error("a restart has gone back to the first certificate")
	}

	other := workloadFiles(t, p.authority, "cell/other.s1", ca.Request{Validity: time.Minute})
	files, err = join.Adopt(other, dataDir)
	check(t, err)
	if id := loaded(t, files).ID(); id.Name != "cell/other.s1" {
		t.Errorf("after the operator has replaced the certificate, the process uses that of %s", id)
	}
}

func TestAnAgentAndARelayRenewCertificatesThatWereMadeElsewhere(t *testing.T) {
	t.Parallel()
	s := newSigningShop(t, 30*time.Minute)
	create(t, s.api.Clusters(), clusterIn("s1", "s1"))
	p := s.newShopSite("s1")

	life := scaled(6 * time.Second)
	for _, files := range []identity.Files{p.agent.Certificates, p.relay.Certificates} {
		check(t, s.authority.Issue(ca.Request{ID: loaded(t, files).ID(), Hosts: []string{"127.0.0.1"}, Validity: life}, files))
	}
	p.agent.Renew, p.relay.Renew = true, true
	check(t, errors.Join(p.agent.Enrol(t.Context(), s.log), p.relay.Enrol(t.Context(), s.log)))
	p.startRelay()
	p.startAgent()

	for _, dataDir := range []string{p.agent.DataDir, p.relay.DataDir} {
		source := loaded(t, join.Files(dataDir))
		eventually(t, "renewal for "+source.ID().String(), patient, func() bool {
			_, err := source.Reload()
			return err == nil && identity.Life(source.Certificate()) == 30*time.Minute
		})
	}
	p.startDataPlane()
	p.waitFor("s1:1", patient)
}

func TestARenewalNeedsTheKeyOfAValidWorkload(t *testing.T) {
	t.Parallel()
	p := newRelayedSite(t, true)
	hour := ca.Request{Validity: time.Hour}
	caller := loaded(t, workloadFiles(t, p.authority, "cell/shop.s1", hour))
	relay := identitypb.NewWorkloadRenewalClient(p.dialRelay(caller))

	signedBy := func(source *identity.Source) *identitypb.WorkloadRenewRequest {
		r := &identitypb.WorkloadRenewRequest{Request: certificateRequest(t)}
		var err error
		r.Certificate, r.Signature, err = source.SignRenewal(r.Request)
		check(t, err)
		return r
	}
	comes(t, "renewal", func() error {
		_, err := relay.Renew(t.Context(), signedBy(caller))
		return err
	})

	unsigned, otherRequest, otherKey := signedBy(caller), signedBy(caller), signedBy(caller)
	unsigned.Signature = nil
	otherRequest.Request = certificateRequest(t)
	otherKey.Certificate = signedBy(p.source(identity.RoleWorkload, "cell/bank.s1")).Certificate

	_, err := p.api.RevokeIdentity(t.Context(), "workload", "cell/gone.s1", "it was stolen")
	check(t, err)
	pod := workloadFiles(t, p.authority, "cell/shop.s1", ca.Request{Cluster: cluster("s1"), Validity: time.Hour})

	for name, c := range map[string]struct {
		request *identitypb.WorkloadRenewRequest
		want    string
	}{
		"no certificate":  {&identitypb.WorkloadRenewRequest{Request: certificateRequest(t)}, "certificate: "},
		"no signature":    {unsigned, "not signed with the certificate's key"},
		"another request": {otherRequest, "not signed with the certificate's key"},
		"another key":     {otherKey, "not signed with the certificate's key"},
		"another CA":      {signedBy(loaded(t, workloadFiles(t, p.raft, "cell/shop.s1", hour))), "unknown authority"},
		"an agent":        {signedBy(p.source(identity.RoleAgent, cluster("s1"))), "no workload of this estate"},
		"a pod":           {signedBy(loaded(t, pod)), "belongs to a pod"},
		"revoked":         {signedBy(p.source(identity.RoleWorkload, "cell/gone.s1")), "workload/cell/gone.s1 is revoked"},
	} {
		if _, err := relay.Renew(t.Context(), c.request); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want a refusal with %q", name, err, c.want)
		}
	}
}

func TestServersRenewNoWorkloadUnlessTheyAreSetTo(t *testing.T) {
	t.Parallel()
	p := newRelayedSite(t, false)
	caller := loaded(t, workloadFiles(t, p.authority, "cell/shop.s1", ca.Request{Validity: time.Hour}))
	relay := identitypb.NewWorkloadRenewalClient(p.dialRelay(caller))

	r := &identitypb.WorkloadRenewRequest{Request: certificateRequest(t)}
	var err error
	r.Certificate, r.Signature, err = caller.SignRenewal(r.Request)
	check(t, err)

	comes(t, "the refusal", func() error {
		if _, err := relay.Renew(t.Context(), r); !strings.Contains(fmt.Sprint(err), "set signing.workloads") {
			return errors.Join(errors.New("it is not refused for the setting"), err)
		}
		return nil
	})
}

func TestASignerNearItsEndDoesNotShortenLaterRenewals(t *testing.T) {
	t.Parallel()
	p := newRelayedSite(t, true)
	old, err := p.authority.Intermediate("old signer", 5*time.Minute)
	check(t, err)
	files := workloadFiles(t, p.authority, "unused", ca.Request{Validity: time.Minute}) // only its CA file stays
	check(t, errors.Join(os.WriteFile(files.Cert, old.Cert, 0o600), os.WriteFile(files.Key, old.Key, 0o600)))
	signer, err := ca.LoadIntermediate(files)
	check(t, err)

	workload := loaded(t, workloadFiles(t, signer, "cell/shop.s1", ca.Request{Validity: time.Until(signer.Expires()) - time.Second/2}))
	r := &identitypb.WorkloadRenewRequest{Request: certificateRequest(t)}
	r.Certificate, r.Signature, err = workload.SignRenewal(r.Request)
	check(t, err)

	var answer *identitypb.CertificateResponse
	relay := identitypb.NewWorkloadRenewalClient(p.dialRelay(p.source(identity.RoleWorkload, "cell/shop.s1")))
	comes(t, "renewal", func() (err error) {
		answer, err = relay.Renew(t.Context(), r)
		return err
	})
	chain, err := identity.ParseCertificates(answer.GetCertificate())
	check(t, err)
	if got := identity.Life(chain[0]); got != 30*time.Minute {
		t.Errorf("the new certificate lasts %s, want the server's 30m", got)
	}
}

// declareShop declares the unit shop, which is active in the center s1 and has a standby in s2.
func (s *shop) declareShop() {
	cells := []v1alpha1.Cell{{Center: "s1"}, {Center: "s2", Standby: true}}
	create(s.t, s.api.Unitizations(), &v1alpha1.Unitization{ObjectMeta: named("shop"), Spec: v1alpha1.UnitizationSpec{
		Shards: 1,
		Guard:  true,
		Units:  []v1alpha1.Unit{{Name: "shop", Shards: []v1alpha1.ShardRange{{}}, Cells: cells}},
	}})
}

// candidate returns an instance that asks the site's relay for a job of a cell. Its certificate is for the cell certified.
func (p *shopSite) candidate(certified, cell, instance string) *joblease.Candidate {
	relay, boot := leasepb.NewLeasesClient(p.dialRelay(p.source(identity.RoleWorkload, "cell/"+certified))), time.Now()
	return &joblease.Candidate{
		Call:      func(ctx context.Context, r *leasepb.Request) (*leasepb.Response, error) { return relay.Call(ctx, r) },
		Clock:     permit.SystemClock(),
		SinceBoot: func() time.Duration { return time.Since(boot) },
		Cell:      cell,
		Job:       "report",
		Instance:  instance,
	}
}

func awaitLease(t *testing.T, c *joblease.Candidate) (run *joblease.Run) {
	t.Helper()
	comes(t, "lease", func() (err error) {
		if run, err = c.Try(t.Context()); run == nil {
			return errors.Join(errors.New(c.Instance+" has no lease"), err)
		}
		return nil
	})
	return run
}

func TestALeaseIsRenewedAfterTheLossOfTheLeaderAndOfTheNearestServer(t *testing.T) {
	t.Parallel()
	began := time.Now()
	s := newShop(t, 3, "s1", "s2")
	s.declareShop()
	run := awaitLease(t, s.sites["s1"].candidate("shop.s1", "shop.s1", "vm1"))
	if waited := time.Since(began); waited < joblease.Lasts {
		t.Errorf("new servers gave a lease after %s, when one from before a restore might still have lasted", waited)
	}
	s.sites["s1"].start("lease", run.Keep)

	for _, server := range []func() int{s.leader, func() int { return 0 }} {
		i := server()
		s.stop(i)

		// The first renewal may have been answered before the server stopped.
		for range 2 {
			end := run.End()
			eventually(t, "renewal", patient, func() bool { return run.End() > end })
		}
		s.start(i)
	}
}

func TestAJobIsLeasedThroughARelayAndListed(t *testing.T) {
	t.Parallel()
	p := newShop(t, 1, "s1", "s2").sites["s1"]
	p.declareShop()

	listed := func(state string, interruptions uint32) {
		t.Helper()
		got, err := p.api.Jobs(t.Context())
		check(t, err)
		if len(got.Jobs) != 1 || got.Jobs[0].State != state || got.Jobs[0].Instance != "vm1" || got.Jobs[0].Interruptions != interruptions {
			t.Errorf("got %+v, want a job of vm1 that is %s after %d interruptions", got.Jobs, state, interruptions)
		}
	}

	run := awaitLease(t, p.candidate("shop.s1", "shop.s1", "vm1"))
	listed(answers.JobRunning, 0)

	if second, err := p.candidate("shop.s1", "shop.s1", "vm2").Try(t.Context()); second != nil || err != nil {
		t.Errorf("a second instance got %v and %v, want it to wait", second, err)
	}
	if _, err := p.candidate("bank.s1", "shop.s1", "vm3").Try(t.Context()); status.Code(err) != codes.PermissionDenied {
		t.Errorf("the workload of another cell got %v, want a refusal", err)
	}
	if _, err := p.candidate("shop.s2", "shop.s2", "vm4").Try(t.Context()); err == nil || !strings.Contains(err.Error(), "may not speak for") {
		t.Errorf("through the relay of another center: got %v, want a refusal", err)
	}

	check(t, run.Release(t.Context(), true))
	listed(answers.JobIdle, 1)
}
