package bootstrap

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestGuardedPortsThatCannotWorkAreRefused(t *testing.T) {
	const socket, good = "/run/sidecar.sock", "0.0.0.0:8080=127.0.0.1:8081"
	for _, c := range []struct{ sidecar, inbound, want string }{
		{socket, good + " [::]:9090=[::1]:9091", "<nil>"},
		{"127.0.0.1:15010", good, "must be the path of a sidecar's socket"},
		{socket, "8080=8081", "as in " + good},
		{socket, "0.0.0.0:8080=0.0.0.0:8081", "the application's loopback address"},
		{socket, "0.0.0.0:8080=127.0.0.1:8080", "two different ports"},
		{socket, "0.0.0.0:8080=127.0.0.1:15000", "two different ports"},
		{socket, "0.0.0.0:15001=127.0.0.1:8081", "two different ports"},
		{socket, good + " 0.0.0.0:9090=127.0.0.1:8080", "inbound[1]"},
		{socket, strings.Repeat(good+" ", 17), "at most 16"},
	} {
		_, _, err := Envoy(EnvoyConfig{
			Config: Config{Node: "orders-1", Region: "hangzhou", Center: "hz-a", Sidecar: c.sidecar},
			Listen: "127.0.0.1:15001", Admin: "127.0.0.1:15000", Inbound: strings.Fields(c.inbound),
		})
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.inbound, err, c.want)
		}
	}
}

func TestTheLimitComesAfterAccessRulesAndBeforeTheGuard(t *testing.T) {
	filters := regexp.MustCompile(`"name": "(access/orders|pentad\.(?:buffer|shed|guard|admitted))"`)
	for want, change := range map[string]func(*EnvoyConfig){
		"pentad.buffer pentad.shed pentad.guard pentad.admitted": func(*EnvoyConfig) {},
		"pentad.buffer pentad.guard pentad.admitted":             func(c *EnvoyConfig) { c.Shed = false },
		"pentad.shed": func(c *EnvoyConfig) { c.NoGuard = true },
		"access/orders pentad.shed access/orders pentad.shed": func(c *EnvoyConfig) { c.NoGuard, c.Access = true, "orders" },
		"inbound: Required value: with access, shed":          func(c *EnvoyConfig) { c.Inbound = nil },
		"the sidecar holds the limit":                         func(c *EnvoyConfig) { c.NoGuard, c.Sidecar = true, "127.0.0.1:15010" },
	} {
		config := EnvoyConfig{
			Config: Config{Node: "orders-1", Region: "hangzhou", Center: "hz-a", Sidecar: "/run/sidecar.sock"},
			Listen: "127.0.0.1:15001", Admin: "127.0.0.1:15000", Inbound: []string{"0.0.0.0:8080=127.0.0.1:8081"}, Shed: true,
		}
		change(&config)
		text, _, err := Envoy(config)
		var got []string
		for _, match := range filters.FindAllSubmatch(text, -1) {
			got = append(got, string(match[1]))
		}
		if strings.Join(got, " ") != want && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}
