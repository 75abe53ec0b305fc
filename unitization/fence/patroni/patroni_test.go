package patroni

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/access"
)

func validConfig(api string) Config {
	return Config{API: API{Addresses: []string{api}}, Database: Database{Login: access.Login{User: "pentad", PasswordFile: "/p"}}}
}

func TestValidateNamesTheWrongField(t *testing.T) {
	for want, edit := range map[string]func(*Config){
		"":                      func(*Config) {},
		"api.addresses: has 0":  func(c *Config) { c.API.Addresses = nil },
		"api.addresses[0]":      func(c *Config) { c.API.Addresses[0] = "http://127.0.0.1:8008" },
		"api.passwordFile":      func(c *Config) { c.API.User = "admin" },
		"database.user":         func(c *Config) { c.Database.Login = access.Login{} },
		"database.name":         func(c *Config) { c.Database.Name = strings.Repeat("n", 64) },
		`allow[0]: "0.0.0.0/0"`: func(c *Config) { c.Allow = []string{"0.0.0.0/0"} },
	} {
		c := validConfig("127.0.0.1:8008")
		edit(&c)
		if got := c.Validate(); (got == nil) != (want == "") || got != nil && !strings.Contains(got.Error(), want) {
			t.Errorf("got %v, want %q", got, want)
		}
	}
}

func TestInspectSaysNoFenceAlsoWhenPatroniIsDown(t *testing.T) {
	d, err := New(validConfig(loopback.Address(t)), fence.Site{})
	if err != nil {
		t.Fatal(err)
	}
	checks := d.Inspect(t.Context(), fence.Task{}).Checks
	if len(checks) != 2 || checks[0] != noFence || checks[1].Light != fence.Red {
		t.Errorf("got %+v, want the check for no fence and a red one", checks)
	}
}

// Operators write the port as a number or as a string.
func TestTheSourceOfAStandbyClusterIsReadBack(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 7))
	for range 100 {
		port := 1 + random.IntN(65535)
		config, _ := json.Marshal(map[string]any{"standby_cluster": map[string]any{"host": "::1", "port": []any{port, fmt.Sprint(port)}[random.IntN(2)]}})
		c, err := decodeCluster([]byte(`{"members":[{"name":"one"}]}`), config)
		if want := standbyOf(fmt.Sprintf("[::1]:%d", port)); err != nil || c.settings.Standby != want || !c.isStandby() {
			t.Fatalf("%s: got %+v, %v, want %+v", config, c.settings.Standby, err, want)
		}
	}
}

func FuzzDecodeCluster(f *testing.F) {
	f.Add([]byte(`{"members":[{"name":"one","role":"leader","host":"db","port":5432}],"pause":true}`), []byte(`{"standby_cluster":{"host":"db","port":1}}`))
	f.Fuzz(func(t *testing.T, nodes, config []byte) {
		if c, err := decodeCluster(nodes, config); err == nil && (len(c.Nodes) == 0 || len(c.Nodes) > maxNodes) {
			t.Fatalf("%q is read as a cluster with %d nodes", nodes, len(c.Nodes))
		}
	})
}
