package render

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/xds-relay/telemetry"

	// protojson needs the types that package telemetry names.
	_ "github.com/envoyproxy/go-control-plane/envoy/config/trace/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/file/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/stats/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/stream/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/request_id/uuid/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/tracers/opentelemetry/resource_detectors/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/tracers/opentelemetry/samplers/v3"
)

// reporting adds what an Envoy reports about calls to the manager of a listener, and returns that manager.
func reporting(s telemetry.Settings, p telemetry.Proxy, manager *hcmv3.HttpConnectionManager) (*hcmv3.HttpConnectionManager, error) {
	fields := map[string]any{}
	s.AddTo(fields, p)
	text, _ := json.Marshal(fields) // strings and finite numbers can always be encoded
	added := &hcmv3.HttpConnectionManager{}
	if err := protojson.Unmarshal(text, added); err != nil {
		return nil, fmt.Errorf("encode the settings for telemetry: %w", err)
	}
	proto.Merge(manager, added)
	return manager, nil
}

// labelRoutes adds the metadata from which an Envoy learns the service of a call, and the cell for which a route refuses it.
func labelRoutes(host *routev3.VirtualHost, s *catalog.Service, p *modelpb.Port) {
	host.Metadata = labelMetadata(map[string]string{telemetry.KeyService: s.Name, telemetry.KeyPort: p.GetName()})
	if s.Units == nil {
		return
	}
	for _, r := range host.GetRoutes() {
		if !refuses(r) {
			continue
		}
		if _, cell, ok := strings.Cut(targetsOf(r.GetRoute())[0].GetName(), "/"); ok {
			r.Metadata = cellLabels(s, cell)
		}
	}
}

// refuseGRPC returns a refusing route for gRPC calls. Their status is the same for all reasons, so a header names the reason, as for HTTP.
func refuseGRPC(r *routev3.Route, with httpRefusal) *routev3.Route {
	r = onlyGRPC(r)
	r.ResponseHeadersToAdd = append(r.ResponseHeadersToAdd,
		&corev3.HeaderValueOption{Header: &corev3.HeaderValue{Key: "x-pentad-reason", Value: with.reason}, AppendAction: overwrite})
	return r
}

// cellLabels returns the metadata for the clusters of a cell, or nil if the name is empty. It is not in the endpoints, because calls to a
// cell without any matter most.
func cellLabels(s *catalog.Service, name string) *corev3.Metadata {
	if name == "" {
		return nil
	}
	cell := s.Units.Cells[slices.IndexFunc(s.Units.Cells, func(c *catalog.Cell) bool { return c.Name == name })]
	return labelMetadata(map[string]string{telemetry.KeyUnit: cell.Unit, telemetry.KeyCell: name, telemetry.KeyCenter: cell.Center})
}

func labelMetadata(values map[string]string) *corev3.Metadata {
	fields := map[string]*structpb.Value{}
	for key, value := range values {
		fields[key] = structpb.NewStringValue(value)
	}
	return &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{telemetry.Namespace: {Fields: fields}}}
}
