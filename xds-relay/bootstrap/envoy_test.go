package bootstrap_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/xds-relay/bootstrap"
)

func envoyConfig() bootstrap.EnvoyConfig {
	return bootstrap.EnvoyConfig{Config: config(), Listen: "127.0.0.1:15001", Admin: "127.0.0.1:15000"}
}

func TestEnvoyGolden(t *testing.T) {
	tls := envoyConfig()
	tls.Certificates = &bootstrap.Certificates{Certificate: "/etc/pentad/tls.crt", Key: "/etc/pentad/tls.key", CA: "/etc/pentad/ca.crt"}
	tls.Secrets, tls.TCP = "/etc/envoy", []string{"15432=ledger:postgres"}
	relative := tls
	relative.Certificates = &bootstrap.Certificates{Certificate: "tls.crt", Key: "tls.key", CA: "ca.crt"}
	relative.Secrets = ""
	name := envoyConfig()
	name.Relays, name.Workload = []string{"relays.hz-a.example:15010"}, ""
	beside := envoyConfig()
	beside.Relays, beside.Sidecar = nil, "/run/pentad/sidecar.sock"
	access := beside
	access.Inbound, access.Access, access.NoGuard = []string{"0.0.0.0:8080=127.0.0.1:8081"}, "orders", true
	for folder, c := range map[string]bootstrap.EnvoyConfig{
		"envoy-tls": tls, "envoy-relative": relative, "envoy-name": name, "envoy-sidecar": beside, "envoy-access": access,
	} {
		t.Run(folder, func(t *testing.T) {
			text, files, err := bootstrap.Envoy(c)
			if err != nil {
				t.Fatal(err)
			}
			if files == nil {
				files = map[string][]byte{}
			}
			files["envoy.json"] = text
			for file, got := range files {
				checkGolden(t, filepath.Join("testdata", folder, file), got)
			}
		})
	}
}

func TestABadEnvoyConfigIsRefusedWithFieldAndValue(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*bootstrap.EnvoyConfig)
		want []string
	}{
		"no node":               {func(c *bootstrap.EnvoyConfig) { c.Node = "" }, []string{"node", "Required"}},
		"listen for everybody":  {func(c *bootstrap.EnvoyConfig) { c.Listen = "0.0.0.0:15001" }, []string{"listen", "0.0.0.0:15001", "loopback"}},
		"admin for everybody":   {func(c *bootstrap.EnvoyConfig) { c.Admin = "10.0.0.1:15000" }, []string{"admin", "10.0.0.1:15000", "loopback"}},
		"one address for both":  {func(c *bootstrap.EnvoyConfig) { c.Admin = c.Listen }, []string{"admin", "Duplicate"}},
		"access without a port": {func(c *bootstrap.EnvoyConfig) { c.Access = "orders" }, []string{"inbound", "Required"}},
		"nothing to check":      {func(c *bootstrap.EnvoyConfig) { c.Inbound, c.NoGuard = []string{"0.0.0.0:1=127.0.0.1:2"}, true }, []string{"access", "Required"}},
		"no certificate to show": {func(c *bootstrap.EnvoyConfig) {
			c.Inbound, c.NoGuard, c.Access = []string{"0.0.0.0:1=127.0.0.1:2"}, true, "orders"
		}, []string{"certificates", "Required"}},
		"sidecar and certificates": {func(c *bootstrap.EnvoyConfig) {
			c.Relays, c.Sidecar, c.Certificates = nil, "/run/s", &bootstrap.Certificates{Certificate: "a", Key: "b", CA: "c"}
		}, []string{"certificates: Forbidden"}},
		"no port":               {tcp("ledger:postgres"), []string{"tcp[0]", "ledger:postgres", "15432=ledger:postgres"}},
		"port's number":         {tcp("15432=ledger"), []string{"tcp[0]", "15432=ledger", "name of its port"}},
		"bad name":              {tcp("1=a_b:c"), []string{"tcp[0]", "a_b"}},
		"taken port":            {tcp("15432=a:b", "15432=c:d"), []string{"tcp[1]", "15432 is taken"}},
		"port of --listen":      {tcp("15001=a:b"), []string{"tcp[0]", "15001 is taken"}},
		"port of --admin":       {tcp("15000=a:b"), []string{"tcp[0]", "15000 is taken"}},
		"too many":              {tcp(slices.Repeat([]string{"1=a:b"}, 256)...), []string{"tcp", "at most 255"}},
		"port of --tcp":         {func(c *bootstrap.EnvoyConfig) { c.TCP, c.Dubbo = []string{"1=a:b"}, []string{"1=a:c"} }, []string{"dubbo[0]", "1 is taken"}},
		"secrets only":          {func(c *bootstrap.EnvoyConfig) { c.Secrets = "/x" }, []string{"secrets", "/x"}},
		"two mistakes are both": {func(c *bootstrap.EnvoyConfig) { c.Listen, c.Region = "x", "" }, []string{"listen", "region"}},
	} {
		t.Run(name, func(t *testing.T) {
			bad := envoyConfig()
			c.edit(&bad)
			text, _, err := bootstrap.Envoy(bad)
			if err == nil {
				t.Fatalf("accepted:\n%s", text)
			}
			for _, part := range c.want {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("%q doesn't say %q", err, part)
				}
			}
		})
	}
}

func tcp(ports ...string) func(*bootstrap.EnvoyConfig) {
	return func(c *bootstrap.EnvoyConfig) { c.TCP = ports }
}
