//go:build linux && e2e

package dataplanes

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pentad.dev/pentad/xds-relay/render"
)

// Each expression is as long as the API allows.
func TestEnvoyAcceptsTheRegularExpressionsThatTheAPIAdmits(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	var piece func(depth int) string
	piece = func(depth int) string {
		text := pick("a", "k", "7", "/", "-", ".", `\d`, `\w`, `\s`, `\D`, `\W`, "[^/]", "[a-fx-z]", "(?i:k)", "(?i:[a-z])", "(?i:Ab)", "(?s:.)", "abc")
		switch n := random.IntN(8); {
		case n == 0:
			return pick("^", "$", `\b`)
		case n <= 3 && depth < 3:
			text = pick("(", "(?:") + piece(depth+1) + pick("|", "|", "") + piece(depth+1) + pick("", "", "|") + ")"
		}
		return text + pick("", "", "", "*", "+", "?", "*?", "{2}", "{1,3}", "{2,}")
	}
	var routes []object
	for range 3000 {
		expression := "a"
		for failures := 0; failures < 10; {
			if longer := expression + piece(0); render.ProgramSize(longer) <= 100 {
				expression = longer
			} else {
				failures++
			}
		}
		routes = append(routes, object{"match": object{"safe_regex": object{"regex": expression}}, "direct_response": object{"status": 200}})
	}
	if out, err := validateRoutes(t, routes); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	tooLong := object{"match": object{"safe_regex": object{"regex": "a{100}"}}, "direct_response": object{"status": 200}}
	if out, err := validateRoutes(t, []object{tooLong}); err == nil || !strings.Contains(out, "program size") {
		t.Errorf("Envoy has no limit any more: %v: %s", err, out)
	}
}

// validateRoutes lets Envoy check a configuration with these routes. It opens no port.
func validateRoutes(t *testing.T, routes []object) (string, error) {
	encoded, err := json.Marshal(routes)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "envoy.json")
	config := fmt.Sprintf(`{"static_resources": {"listeners": [{"address": {"socket_address": {"address": "127.0.0.1", "port_value": 0}},
		"filter_chains": [{"filters": [{"name": "http", "typed_config": {
			"@type": "type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager",
			"stat_prefix": "http", "route_config": {"virtual_hosts": [{"name": "all", "domains": ["*"], "routes": %s}]}}}]}]}]}}`, encoded)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(executable(t, "PENTAD_ENVOY"), "--mode", "validate", "--log-level", "error", "--config-path", file).CombinedOutput()
	return string(out), err
}
