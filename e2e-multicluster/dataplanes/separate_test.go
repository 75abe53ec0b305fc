//go:build linux && e2e

package dataplanes

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"testing"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/xds-relay/bootstrap"
)

// separateSource is a source of resources with a stream of its own. It needs the protocol.
const separateSource = `{resource_api_version: V3, initial_fetch_timeout: 0s,
  api_config_source: {api_type: %s, transport_api_version: V3, grpc_services: [{envoy_grpc: {cluster_name: pentad-relays}}]}}`

// ownResources are a listener and a cluster that an operator wrote. They need a source, a host and a port.
const ownResources = `
source: &source %s
cluster: {name: "orders:grpc", type: EDS, eds_cluster_config: {eds_config: *source}}
listener:
  address: {socket_address: {address: %s, port_value: %s}}
  filter_chains:
  - filters:
    - name: http
      typed_config:
        "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
        stat_prefix: own
        http_filters: [{name: router, typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}}]
        scoped_routes:
          name: services
          scope_key_builder: {fragments: [{header_value_extractor: {name: ":authority", index: 0}}]}
          rds_config_source: *source
          scoped_rds: {scoped_rds_config_source: *source}
`

func TestEnvoyGetsEachTypeOnAStreamOfItsOwn(t *testing.T) {
	type tree = map[string]any
	for types, change := range map[string]func(config, own tree){
		"LDS and CDS": func(config, own tree) {
			dynamic := config["dynamic_resources"].(tree)
			dynamic["lds_config"], dynamic["cds_config"] = own["source"], own["source"]
		},
		"SRDS, RDS and EDS without ADS": func(config, own tree) {
			delete(config, "dynamic_resources")
			static := config["static_resources"].(tree)
			static["listeners"], static["clusters"] = []any{own["listener"]}, append(static["clusters"].([]any), own["cluster"])
		},
	} {
		for protocol, apiType := range protocols {
			t.Run(types+", "+protocol, func(t *testing.T) {
				t.Parallel()
				relay, free := serveGolden(t, "envoy-timeouts.yaml"), freeAddresses(t, 2)
				text, _, err := bootstrap.Envoy(bootstrap.EnvoyConfig{
					Config: bootstrap.Config{Node: "test", Region: "hangzhou", Center: "hz-a", Relays: []string{relay}, SingleRelay: true},
					Listen: free[0], Admin: free[1],
				})
				host, port, _ := net.SplitHostPort(free[0])
				ownText := fmt.Appendf(nil, ownResources, fmt.Sprintf(separateSource, apiType), host, port)
				var config, own tree
				if err := errors.Join(err, json.Unmarshal(text, &config), yaml.Unmarshal(ownText, &own)); err != nil {
					t.Fatal(err)
				}
				change(config, own)
				if text, err = json.Marshal(config); err != nil {
					t.Fatal(err)
				}
				e := startEnvoy(t, "Envoy", free[0], free[1], protocol, text)
				until(t, "a call", func() error { return request{host: "orders", status: 200, answer: "127.1.0.1"}.check(e.egress) })
				if rejected := e.rejected(); len(rejected) > 0 {
					t.Errorf("Envoy rejected %v", rejected)
				}
			})
		}
	}
}
