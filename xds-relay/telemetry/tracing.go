package telemetry

import (
	"fmt"
	"maps"
	"math"
	"slices"
)

// tracing returns the settings for traces. A proxy has one span for a call. A span for each attempt (spawn_upstream_span) would make every
// call much dearer, also those that aren't sampled.
func (s Settings) tracing(p Proxy) tree {
	labels := s.labels(p)
	values := callersText()
	for name, value := range union(labels, map[string]string{"cell": cell(), "attempts": attempts}) {
		values["pentad."+name] = value
	}
	var tags []tree
	for _, name := range slices.Sorted(maps.Keys(values)) {
		tags = append(tags, tree{"tag": name, "value": values[name]})
	}
	return tree{
		"operation":   string(p) + " " + labels["service"],
		"custom_tags": tags,
		"provider": extension("envoy.tracers.opentelemetry", "config.trace.v3.OpenTelemetryConfig", tree{
			"service_name": s.workload(p),
			"sampler":      s.sampler(),
			"grpc_service": tree{"envoy_grpc": tree{"cluster_name": CollectorCluster, "authority": s.OTLP}, "timeout": "10s"},
			"resource_detectors": []tree{extension("envoy.tracers.opentelemetry.resource_detectors.static_config",
				"extensions.tracers.opentelemetry.resource_detectors.v3.StaticConfigResourceDetectorConfig",
				tree{"attributes": tree{"cloud.availability_zone": s.Center}})},
		}),
	}
}

// sampler keeps the decision in the header traceparent. It samples calls without that header at random.
func (s Settings) sampler() tree {
	const name, kind = "envoy.tracers.opentelemetry.samplers.", "extensions.tracers.opentelemetry.samplers.v3."
	percent, _ := s.percent()
	random := extension(name+"trace_id_ratio_based", kind+"TraceIdRatioBasedSamplerConfig", tree{
		"sampling_percentage": tree{"numerator": math.Round(percent * 100), "denominator": "TEN_THOUSAND"},
	})
	return extension(name+"parent_based", kind+"ParentBasedSamplerConfig", tree{"wrapped_sampler": random})
}

// callersText returns the attributes of a span that contain text of the request. They replace Envoy's own, which have the query of the URL,
// and any bytes that the caller sent. One string that isn't UTF-8 makes a collector refuse all spans of a batch. Envoy ignores empty values.
func callersText() map[string]string {
	const omitted = "'(omitted)'"
	plain := func(text string) string { return fmt.Sprintf("%[1]s.matches('^[ -~]*$') && size(%[1]s) <= 256", text) }
	// ofHeader returns a format string for a header that the request may lack. ifPlain is the value if the header is harmless.
	ofHeader := func(name, ifPlain string) string {
		return "%CEL(" + cases("'"+name+"' in request.headers", cases(plain(header(name)), ifPlain, omitted), "''") + ")%"
	}
	path := cases(plain("request.url_path"), "request.url_path", omitted)
	isGRPC := "'content-type' in request.headers && " + header("content-type") + ".startsWith('application/grpc')"
	all := map[string]string{
		"http.url":     "%REQ(:scheme)%://%REQ(:authority):256%%CEL(" + path + ")%",
		"grpc.path":    "%CEL(" + cases(isGRPC, path, "''") + ")%",
		"pentad.shard": ofHeader(headerShard, header(headerShard)),
		"pentad.lane":  ofHeader(headerLane, header(headerLane)),
	}
	for attribute, name := range map[string]string{
		"user_agent": "user-agent", "downstream_cluster": "x-envoy-downstream-service-cluster", "guid:x-request-id": "x-request-id",
		"guid:x-client-trace-id": "x-client-trace-id", "grpc.content_type": "content-type", "grpc.timeout": "grpc-timeout",
	} {
		all[attribute] = ofHeader(name, "''")
	}
	return all
}

// header returns the expression in CEL for a header of the request.
func header(name string) string { return "request.headers['" + name + "']" }
