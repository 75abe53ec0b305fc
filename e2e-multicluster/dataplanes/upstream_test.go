//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/xds-relay/upstreams/upstreamtest"
)

// upstreamsField is added to the configuration of each relay.
const upstreamsField = `
upstreams:
- name: fleet
  address: %s
  allow: [127.0.0.1/32]
  protocol: %s
  tls: {ca: %q}
  prefix: fleet_
  keys: [{workload: "edge/(.+)", key: $1}]
`

func TestEnvoyGetsTheResourcesOfAnUpstreamBesideThoseOfPentad(t *testing.T) {
	e := startEstate(t)
	backends := []*instance{newInstance(t, "fleet-1"), newInstance(t, "fleet-2")}
	processes := e.site.Supervisor()
	// Each relay translates in another direction.
	for i, c := range []struct{ up, down string }{{"sotw", "delta"}, {"delta", "state of the world"}} {
		relay, address, files := processes.Names(dev.RoleRelay)[i], loopback.Address(t), e.issueWorkload("fleet", "127.0.0.1")
		restart := func() {
			processes.Stop(relay)
			e.must(processes.Start(relay))
			e.must(e.site.WaitReady(e.ctx, patience, relay))
		}
		file := e.path("config", relay+".yaml")
		config, err := os.ReadFile(file)
		e.must(err)
		e.must(os.WriteFile(file, fmt.Appendf(config, upstreamsField, address, c.up, files.CA), 0o600))
		restart()

		free := freeAddresses(t, 3)
		egress, admin, theirs := free[0], free[1], free[2]
		upstream := upstreamtest.New(t, files)
		// The second listener has the address of Pentad's, and comes before it in each response.
		leadTo := func(in *instance) {
			backend := in.listeners["http1"].Addr().String()
			upstream.Set("web", append(upstreamtest.Service("fleet_web", theirs, backend), upstreamtest.Service("fleet_clash", egress, backend)...)...)
		}
		own := e.issueWorkload("edge/web")
		bootstrap := e.printBootstrap("envoy", "web-1", "--listen", egress, "--admin", admin, "--relay", e.site.Relays(center)[i], "--single-relay",
			"--cert", own.Cert, "--key", own.Key, "--ca", own.CA, "--secrets", t.TempDir())
		reaches := func(t *testing.T, proxy *envoy, in *instance) {
			t.Helper()
			until(t, "the upstream's listener", func() error { return request{host: "any", status: 200, answer: in.name}.check(theirs) })
			until(t, "Pentad's listener", func() error { return request{host: service, status: 200, answer: "checkout-"}.check(egress) })
			if rejected := proxy.rejected(); len(rejected) > 0 {
				t.Errorf("Envoy rejected %v", rejected)
			}
		}

		leadTo(backends[0])
		stop := upstream.Serve(loopback.Listen(t, address))
		t.Run(c.up+" to "+c.down, func(t *testing.T) {
			proxy := startEnvoy(t, "Envoy", egress, admin, c.down, bootstrap)
			reaches(t, proxy, backends[0])
			leadTo(backends[1])
			reaches(t, proxy, backends[1])
		})
		stop()
		restart()
		t.Run("disk to "+c.down, func(t *testing.T) {
			reaches(t, startEnvoy(t, "Envoy", egress, admin, c.down, bootstrap), backends[1])
		})
		pages := envoy{admin: e.site.Admin(relay)}
		for path, want := range map[string]string{
			"/status": "upstream fleet: no stream to " + address, "/metrics": `pentad_xds_upstream_disconnected_keys{upstream="fleet"} 1`,
		} {
			until(t, path+" has "+want, func() error {
				if text, err := pages.page(path); !strings.Contains(text, want) {
					return fmt.Errorf("got %s (%v)", text, err)
				}
				return nil
			})
		}
	}
}
