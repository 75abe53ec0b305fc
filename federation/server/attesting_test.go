package server

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process/loopback"
)

// attestingAgent declares the cluster k1, and returns the configuration of its agent.
func (e *estate) attestingAgent() *join.Config {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(e.t, err)
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public()}}})
	check(e.t, err)
	declared := &v1alpha1.Cluster{ObjectMeta: named("k1"), Spec: v1alpha1.ClusterSpec{
		Center: "s1", Type: v1alpha1.ClusterKubernetes, ServiceAccounts: &v1alpha1.ClusterServiceAccounts{Issuer: "k1", Keys: string(keys)},
	}}
	comes(e.t, "the level", func() error { return e.servers[0].machine.Admits(declared) })
	create(e.t, e.api(0, patient).Centers(), center("s1", "east"))
	create(e.t, e.api(0, patient).Clusters(), declared)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	check(e.t, err)
	token, err := jwt.Signed(signer).Claims(map[string]any{
		"iss": "k1", "aud": join.Audience(trustDomain, "k1"), "iat": time.Now().Unix(), "exp": time.Now().Unix() + 600,
		"sub": "system:serviceaccount:pentad-system:pentad-agent", "kubernetes.io": map[string]any{"pod": map[string]any{"name": "agent"}},
	}).Serialize()
	check(e.t, err)
	config := &join.Config{ServiceAccountTokenFile: filepath.Join(e.t.TempDir(), "token"), CAFile: e.configs[0].Certificates.CA}
	check(e.t, os.WriteFile(config.ServiceAccountTokenFile, []byte(token), 0o600))
	return config
}

func TestACloneIsReportedAndJoinsOnlyAfterItsOriginalHasStopped(t *testing.T) {
	t.Parallel()
	e := layEstate(t, 3)
	for i := range e.configs {
		e.configs[i].Signing, e.configs[i].Listen.Join = e.signing(time.Hour), loopback.Address(t)
		e.start(i)
	}
	e.leader()
	config := e.attestingAgent()
	run := func(dir string, server int) (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		listen := e.configs[server].Listen
		var running sync.WaitGroup
		running.Go(func() {
			files, err := config.Obtain(ctx, dir, "agent/k1", []string{listen.Join}, e.log.With())
			if err != nil {
				return // stopped
			}
			source, err := identity.Load(files)
			check(t, err)
			renewal, err := join.NewRenewal(dir, source, []join.Server{{Address: listen.GRPC}}, nil, e.log.With(), prometheus.NewRegistry())
			check(t, err)
			renewal.Confirm(ctx, config, []string{listen.Join})
		})
		t.Cleanup(running.Wait)
		return func() { cancel(); running.Wait() }
	}
	joined := func(dir string) {
		comes(t, "a certificate", func() error { _, err := identity.Load(join.Files(dir)); return err })
	}
	reports := func(server int, want string) {
		comes(t, want, func() error {
			if got := fmt.Sprint(e.servers[server].issuing.Problems()); !strings.Contains(got, want) {
				return fmt.Errorf("got %s", got)
			}
			return nil
		})
	}
	original, twin, empty := t.TempDir(), t.TempDir(), t.TempDir()
	stopOriginal := run(original, 0)
	joined(original)
	check(t, os.CopyFS(twin, os.DirFS(original)))
	stopTwin := run(twin, 0)
	reports(0, "two processes use the identity agent/k1")
	run(empty, 1)
	reports(1, "the identity is in use at 127.")
	stopOriginal()
	stopTwin()
	joined(empty)
	run(original, 2)
	reports(2, "the identity is in use at 127.")
	if got := e.servers[2].machine.Identity("agent/k1").GetCertificates(); len(got) != 2 {
		t.Errorf("got %d certificates, want 2", len(got))
	}
}
