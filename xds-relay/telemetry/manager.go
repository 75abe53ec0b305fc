package telemetry

import (
	"maps"
	"slices"
)

const (
	// CollectorCluster is the static cluster that leads to Settings.OTLP.
	CollectorCluster = "pentad-traces"
	// Scope begins the names of the metrics of calls, as in envoy_pentad_calls_total.
	Scope = "pentad"
)

// Limits of the metrics of one listener. Above them, Envoy drops new combinations of labels, and counts that in server.stats_overflow.
const maxCounters, maxHistograms = 10_000, 2_000

// tree is an object in JSON.
type tree = map[string]any

// AddTo makes an HttpConnectionManager report as valid Settings say. The manager has the form of JSON, and keeps its other access logs.
func (s Settings) AddTo(manager map[string]any, p Proxy) {
	loggers, _ := manager["access_log"].([]tree)
	if s.Metrics {
		loggers = append(loggers, s.metrics(p))
	}
	if s.AccessLog != "" {
		loggers = append(loggers, s.accessLog(p))
	}
	if len(loggers) > 0 {
		manager["access_log"] = loggers
	}
	if s.OTLP != "" {
		manager["tracing"] = s.tracing(p)
		// By default, Envoy also samples by x-request-id, and a call needs both decisions. That would break most traces at each hop.
		manager["request_id_extension"] = tree{"typed_config": typed("extensions.request_id.uuid.v3.UuidRequestIdConfig",
			tree{"use_request_id_for_trace_sampling": false, "pack_trace_reason": false})}
	}
}

// metrics returns an access logger that counts each call when it ends. The histogram lacks the codes, because each of its buckets is a
// series in Prometheus.
func (s Settings) metrics(p Proxy) tree {
	stat := func(name string, labels map[string]string) tree {
		var tags []tree
		for _, label := range slices.Sorted(maps.Keys(labels)) {
			tags = append(tags, tree{"name": label, "value_format": labels[label]})
		}
		return tree{"name": name, "tags": tags}
	}
	logger := extension("pentad.metrics", "extensions.access_loggers.stats.v3.Config", tree{
		// The scope has no sharing_name, with which envoy --mode validate crashes.
		"stats_scope": tree{"prefix": Scope, "max_counters": maxCounters, "max_histograms": maxHistograms, "enable_eviction": true},
		"counters":    []tree{{"stat": stat("calls_total", union(s.labels(p), codes())), "value_fixed": 1}},
		"histograms":  []tree{{"stat": stat("call_duration_milliseconds", s.labels(p)), "unit": "Milliseconds", "value_format": "%DURATION%"}},
	})
	// Queries of checks and autoscalers must not take the calls of a load test for real ones.
	logger["filter"] = tree{"header_filter": tree{"header": tree{
		"name": headerMark, "string_match": tree{"prefix": markPrefix}, "invert_match": true, "treat_missing_header_as_empty": true,
	}}}
	return logger
}

// accessLog returns an access logger that writes a line of JSON for each call. Envoy escapes the values. Text of the caller has a
// limit in bytes, and the path has no query, which often contains secrets.
func (s Settings) accessLog(p Proxy) tree {
	format := tree{"omit_empty_values": true, "json_format": union(s.labels(p), codes(), map[string]string{
		"cell": cell(), "shard": "%REQ(" + headerShard + "):16%", "lane": "%REQ(" + headerLane + "):63%",
		"time": "%START_TIME%", "duration_ms": "%DURATION%", "flags": "%RESPONSE_FLAGS%", "details": "%RESPONSE_CODE_DETAILS%",
		"method": "%REQ(:method):16%", "host": "%REQ(:authority):256%", "path": "%PATH(NQ:PATH):256%", "protocol": "%PROTOCOL%",
		"client": "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%", "endpoint": "%UPSTREAM_HOST%", "attempts": attempts,
		"bytes_received": "%BYTES_RECEIVED%", "bytes_sent": "%BYTES_SENT%", "request_id": "%REQ(x-request-id):64%", "trace_id": "%TRACE_ID%",
	})}
	if s.AccessLog == Stdout { // /dev/stdout can't be opened if it is a socket, as under systemd
		return extension("pentad.log", "extensions.access_loggers.stream.v3.StdoutAccessLog", tree{"log_format": format})
	}
	return extension("pentad.log", "extensions.access_loggers.file.v3.FileAccessLog", tree{"path": s.AccessLog, "log_format": format})
}

func extension(name, kind string, config tree) tree {
	return tree{"name": name, "typed_config": typed(kind, config)}
}

func typed(kind string, config tree) tree {
	config["@type"] = "type.googleapis.com/envoy." + kind
	return config
}

func union(parts ...map[string]string) map[string]string {
	all := map[string]string{}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	return all
}
