package telemetry

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
)

// This file defines the values that describe a call, as format strings of Envoy. Metrics, logs and traces share them.

// Proxy is a kind of listener. It is the value of the label proxy.
type Proxy string

// The kinds of listeners.
const (
	Egress         Proxy = "egress"
	Gateway        Proxy = "gateway"
	NetworkGateway Proxy = "network-gateway"
	Inbound        Proxy = "inbound"
)

// Namespace is where metadata has the keys below.
const Namespace = "pentad.dev"

// The keys of metadata. A virtual host has service and port. The cluster of a cell has the others, and so has a route that answers in place
// of that cluster.
const (
	KeyService, KeyPort         = "service", "port"
	KeyUnit, KeyCell, KeyCenter = "unit", "cell", "center"
)

// workload returns the name under which a proxy reports.
func (s Settings) workload(p Proxy) string {
	if p == Gateway || p == NetworkGateway {
		return cmp.Or(s.Workload, string(p))
	}
	return cmp.Or(s.Workload, "unknown")
}

// labels returns the values that no request can choose freely, by name.
func (s Settings) labels(p Proxy) map[string]string {
	all := map[string]string{"proxy": string(p), "outcome": "%CEL(" + outcome() + ")%"}
	if p == Inbound {
		all["service"], all["center"] = s.workload(p), s.Center
		return all
	}
	if p != NetworkGateway { // it doesn't know its callers
		all["caller"], all["caller_center"] = s.workload(p), s.Center
	}
	all["service"], all["port"] = ofHost(KeyService).String(), ofHost(KeyPort).String()
	if p == Gateway { // its script names the service if it refuses a request before the service's routes apply
		all["service"] = first(ofHost(KeyService), operator{"DYNAMIC_METADATA", Namespace + ":" + KeyService})
	}
	all["unit"] = first(ofCluster(KeyUnit), ofRoute(KeyUnit))
	all["center"] = first(ofCluster(KeyCenter), operator{"CEL", "upstream.locality.zone"}, ofRoute(KeyCenter))
	return all
}

// codes returns the status of a response, by name.
func codes() map[string]string {
	return map[string]string{"code": "%RESPONSE_CODE%", "grpc_code": "%GRPC_STATUS(SNAKE_STRING)%"}
}

// cell returns the name of the cell. It is no label, because unit and center say the same.
func cell() string { return first(ofCluster(KeyCell), ofRoute(KeyCell)) }

// attempts counts how often the proxy sent a call.
const attempts = "%UPSTREAM_REQUEST_ATTEMPT_COUNT%"

// Callers choose the values of these headers, so they must never become labels.
const headerShard, headerLane = "x-pentad-shard", "x-pentad-lane"

// headerMark has the credential of a load test, which begins with markPrefix. It must never be logged.
const headerMark, markPrefix = "x-pentad-load-test", "pentad-lt-"

// operator is a command operator of a format string.
type operator struct {
	Command   string `json:"command"`
	Parameter string `json:"param"`
}

func (o operator) String() string { return "%" + o.Command + "(" + o.Parameter + ")%" }

func ofHost(key string) operator {
	return operator{"METADATA", "VIRTUAL_HOST:" + Namespace + ":" + key}
}
func ofRoute(key string) operator   { return operator{"METADATA", "ROUTE:" + Namespace + ":" + key} }
func ofCluster(key string) operator { return operator{"CLUSTER_METADATA", Namespace + ":" + key} }

// first returns a format string for the first operator that has a value.
func first(operators ...operator) string {
	text, _ := json.Marshal(tree{"operators": operators}) // strings can always be encoded
	return operator{"COALESCE", string(text)}.String()
}

// outcome returns the expression in CEL that says how a call ended. Each result is a constant, whatever the response contains. The errors
// of gRPC are those that Envoy counts as errors of a server.
func outcome() string {
	var byHeader, byMessage []string
	for _, reason := range []string{"FROZEN", "WRONG_CELL", "BAD_SHARD", "NO_PERMIT", "MARK_MISSING", "NO_KEY"} {
		byHeader = append(byHeader, "'"+reason+"'")
		// A guard in a gRPC server has the reason in the details of the status, which Envoy can't read, and in its message.
		begins := func(where string) string {
			return fmt.Sprintf("'grpc-message' in %[1]s && %[1]s['grpc-message'].startsWith('refused: %s')", where, reason)
		}
		byMessage = append(byMessage, begins("response.headers")+" || "+begins("response.trailers"), "'"+reason+"'")
	}
	const reason = "response.headers['x-pentad-reason']"
	return cases(
		"!(':status' in response.headers)", "'cancelled'",
		"'x-pentad-reason' in response.headers && "+reason+" in ["+strings.Join(byHeader, ", ")+"]", reason,
		"'grpc-status' in response.trailers || 'grpc-status' in response.headers", cases(
			"response.grpc_status == 0", "'ok'",
			"response.grpc_status == 1", "'cancelled'",
			"response.grpc_status == 9", cases(append(byMessage, "'client_error'")...),
			"response.grpc_status in [3, 5, 6, 7, 8, 10, 11, 16]", "'client_error'",
			"'error'"),
		"response.code >= 500", "'error'",
		"response.code >= 400", "'client_error'",
		// Either side may close a WebSocket.
		"response.code_details == 'via_upstream' || response.code_details == 'direct_response' || response.code == 101", "'ok'",
		"response.code_details in ['downstream_remote_disconnect', 'http2.remote_reset']", "'cancelled'",
		"'error'") // the response began well, and broke off
}

// cases returns an expression from pairs of a condition and its result, followed by the default.
func cases(parts ...string) string {
	if len(parts) == 1 {
		return parts[0]
	}
	return "(" + parts[0] + " ? " + parts[1] + " : " + cases(parts[2:]...) + ")"
}
