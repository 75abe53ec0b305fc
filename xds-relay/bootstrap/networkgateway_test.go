package bootstrap_test

import (
	"encoding/json"
	"strings"
	"testing"

	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/render"
)

func networkGateway(cluster string, from ...string) ([]byte, error) {
	text, _, err := bootstrap.NetworkGateway(bootstrap.NetworkGatewayConfig{
		Config: config(), Listen: "[::]:15080", Admin: "127.0.0.1:15000", Cluster: cluster, From: from,
	})
	return text, err
}

func TestOnlyTheRelaysOfItsClusterServeANetworkGateway(t *testing.T) {
	text, err := networkGateway("east", "10.2.0.0/16", "fd00:2::/48")
	var file struct {
		Node struct{ Metadata map[string]any }
	}
	if err != nil || json.Unmarshal(text, &file) != nil {
		t.Fatalf("got %v, %s", err, text)
	}
	if names, err := render.NetworkListeners(file.Node.Metadata, "east"); err != nil || len(names) != 1 {
		t.Errorf("got %q, %v, want one listener", names, err)
	}
	if names, err := render.NetworkListeners(file.Node.Metadata, "west"); err == nil {
		t.Errorf("a relay of another cluster serves %q", names)
	}
}

func TestWrongNetworkGatewaysAreRefused(t *testing.T) {
	for want, args := range map[string][]string{
		`cluster: Invalid value: ""`:  {"", "10.2.0.0/16"},
		"from: Required":              {"east"},
		"from: Too many":              make([]string, 18),
		"must be a range":             {"east", "10.2.0.1"},
		"to everybody":                {"east", "0.0.0.0/0"},
		"must be spelled 10.2.0.0/16": {"east", "10.2.0.1/16"},
		"from[1]: Duplicate":          {"east", "10.2.0.0/16", "10.2.0.0/16"},
	} {
		if _, err := networkGateway(args[0], args[1:]...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
