package bootstrap_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pentad.dev/pentad/xds-relay/bootstrap"
)

func mosnConfig() bootstrap.MOSNConfig {
	return bootstrap.MOSNConfig{Config: config(), Host: "127.0.0.1", Admin: "127.0.0.1:15000", HTTP: []string{"15001=orders:grpc"}}
}

func TestMOSNGolden(t *testing.T) {
	tls := mosnConfig()
	tls.Host, tls.Certificates = "::1", &bootstrap.Certificates{Certificate: "tls.crt", Key: "tls.key", CA: "ca.crt"}
	beside := mosnConfig()
	beside.Relays, beside.Sidecar, beside.HTTP = nil, "/run/pentad/sidecar.sock", nil
	beside.Dubbo, beside.PlainDubbo = []string{"20880=orders:dubbo"}, []string{"20881=catalog:dubbo"}
	beside.Bolt, beside.TCP = []string{"12200=payments:bolt"}, []string{"15432=ledger:postgres"}
	for file, c := range map[string]bootstrap.MOSNConfig{"mosn-tls.json": tls, "mosn-sidecar.json": beside} {
		got, err := bootstrap.MOSN(c)
		if err != nil {
			t.Fatal(err)
		}
		checkGolden(t, filepath.Join("testdata", file), got)
	}
}

func checkGolden(t *testing.T, golden string, got []byte) {
	t.Helper()
	if *rewrite {
		if err := os.MkdirAll(filepath.Dir(golden), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(golden, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(golden); !bytes.Equal(got, want) {
		t.Errorf("%s differs (%v; go test -update writes it again):\n%s", golden, err, got)
	}
}

func TestABadMOSNConfigIsRefusedWithFieldAndValue(t *testing.T) {
	for want, edit := range map[string]func(*bootstrap.MOSNConfig){
		`node: Required`:                            func(c *bootstrap.MOSNConfig) { c.Node = "" },
		`host: Invalid value: "0.0.0.0"`:            func(c *bootstrap.MOSNConfig) { c.Host = "0.0.0.0" },
		`admin: Invalid value: ":15000"`:            func(c *bootstrap.MOSNConfig) { c.Admin = ":15000" },
		`a port for each service`:                   func(c *bootstrap.MOSNConfig) { c.HTTP = nil },
		`bolt[0]: Invalid value: "1=payments"`:      func(c *bootstrap.MOSNConfig) { c.Bolt = []string{"1=payments"} },
		`port 15001 is taken`:                       func(c *bootstrap.MOSNConfig) { c.TCP = []string{"15001=a:b"} },
		`port 15000 is taken`:                       func(c *bootstrap.MOSNConfig) { c.PlainDubbo = []string{"15000=a:b"} },
		`two ports at most: use plain-dubbo`:        func(c *bootstrap.MOSNConfig) { c.Dubbo = []string{"1=a:b", "2=b:b", "3=c:b"} },
		`tcp: Invalid value: 256: a proxy may have`: func(c *bootstrap.MOSNConfig) { c.TCP = make([]string, 255) },
	} {
		bad := mosnConfig()
		edit(&bad)
		if _, err := bootstrap.MOSN(bad); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// A port is refused with its place, or the configuration requests the routes that it names.
func TestAPortIsAcceptedExactlyIfItsNumberIsFree(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		first, second := 65_533+random.IntN(5), 65_533+random.IntN(5)
		c := mosnConfig()
		c.Bolt, c.TCP = []string{fmt.Sprint(first, "=orders.shop:bolt")}, []string{fmt.Sprintf("%0*d=ledger:sql", random.IntN(8), second)}
		if _, err := bootstrap.MOSN(c); (err == nil) != (first != second && max(first, second) <= 65_535) {
			t.Fatalf("%q and %q: got %v", c.Bolt, c.TCP, err)
		}
	}
}

func FuzzPort(f *testing.F) {
	for _, seed := range []string{"12200=orders.shop:bolt", "0=a:b", "65536=a:b", "1=a:b:c", `1=a":b`, "=", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, port string) {
		c := mosnConfig()
		c.Bolt = []string{port}
		text, err := bootstrap.MOSN(c)
		_, target, _ := strings.Cut(port, "=")
		switch {
		case err != nil && !strings.Contains(err.Error(), "bolt[0]"):
			t.Errorf("%q: the error doesn't name the port: %v", port, err)
		case err == nil && (!json.Valid(text) || !bytes.Contains(text, []byte(`"route_config_name": "`+target+`"`))):
			t.Errorf("%q gives\n%s", port, text)
		}
	})
}
