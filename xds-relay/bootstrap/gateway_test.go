package bootstrap_test

import (
	"encoding/json"
	"strings"
	"testing"

	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/render"
)

type gatewayChange = func(*bootstrap.GatewayConfig)

func gateway(change gatewayChange) ([]byte, map[string][]byte, error) {
	c := bootstrap.GatewayConfig{Config: config(), Listen: "[::]:8443", Admin: "127.0.0.1:15000", TLSCert: "a.crt", TLSKey: "a.key", JWKSCA: "ca.crt"}
	change(&c)
	return bootstrap.Gateway(c)
}

func TestRelaysRenderTheListenerThatAGatewayNames(t *testing.T) {
	const folder, keys = "/etc/a b&c=d", "https://login.example.com/keys?p=1&q=%2F"
	text, secrets, err := gateway(func(c *bootstrap.GatewayConfig) { c.Secrets, c.JWKS, c.Proxies = folder, keys, 2 })
	var file struct {
		Node struct{ Metadata map[string]any }
	}
	if err != nil || json.Unmarshal(text, &file) != nil || !strings.Contains(string(secrets["public.json"]), "./a.key") {
		t.Fatalf("got %v, %s, %s", err, text, secrets)
	}
	names, err := render.ClassGateway.Listeners(file.Node.Metadata)
	if err != nil || len(names) != 1 {
		t.Fatalf("got %q, %v, want one listener", names, err)
	}
	listener, _ := render.OnDemand(render.TypeListener, names[0], render.View{Class: render.ClassGateway})
	for _, want := range []string{folder + "/public.json", keys} {
		if !strings.Contains(string(listener.Body), want) {
			t.Errorf("the listener lacks %q", want)
		}
	}
}

func TestWrongGatewaysAreRefused(t *testing.T) {
	for want, change := range map[string]gatewayChange{
		`listen: Invalid value: ":443"`:          func(c *bootstrap.GatewayConfig) { c.Listen = ":443" },
		"another port than listen":               func(c *bootstrap.GatewayConfig) { c.Admin = "127.0.0.1:8443" },
		"tls-cert: Required":                     func(c *bootstrap.GatewayConfig) { c.TLSKey = "" },
		"tls-cert: Too many: 65":                 func(c *bootstrap.GatewayConfig) { c.MoreTLS = make([]bootstrap.KeyPair, 64) },
		"plaintext: Forbidden":                   func(c *bootstrap.GatewayConfig) { c.Plaintext = true },
		`jwks: Invalid value: "http://a/"`:       func(c *bootstrap.GatewayConfig) { c.JWKS = "http://a/" },
		`jwks: Invalid value: "https://a:99999"`: func(c *bootstrap.GatewayConfig) { c.JWKS = "https://a:99999" },
		"bytes shorter":                          func(c *bootstrap.GatewayConfig) { c.Secrets = strings.Repeat("a", 1024) },
	} {
		if _, _, err := gateway(change); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
