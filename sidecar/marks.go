package sidecar

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"google.golang.org/grpc/metadata"

	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/xds-relay/render"
)

// markOf returns the mark of the request that a call of Envoy is about.
func markOf(call context.Context) string {
	return strings.Join(metadata.ValueFromIncomingContext(call, render.MetadataMark), ",")
}

// requestOf returns what the guard needs to know about a request.
func requestOf(call context.Context, headers http.Header) guard.Request {
	return guard.Request{Shards: headers.Values(guard.HeaderShard), Keys: metadata.ValueFromIncomingContext(call, render.MetadataKey), Mark: markOf(call)}
}

// checkMessage serves /v1/check: it tells a consumer whether it may apply a message. The right to write still comes from /v1/owned.
func (j *jobs) checkMessage(w http.ResponseWriter, r *http.Request) {
	var message struct {
		Key  string `json:"key"`
		Mark string `json:"mark"`
	}
	if err := decodeObject(http.MaxBytesReader(w, r.Body, maxReport), &message); err != nil {
		http.Error(w, fmt.Sprintf(`%.200s: the body must be like {"key": "1203456", "mark": ""}, in at most %d bytes`, err, maxReport), http.StatusBadRequest)
		return
	}
	_, d := j.guard.AdmitMessage(r.Context(), message.Key, message.Mark)
	d.Release()
	w.Header().Set("Content-Type", "application/json")
	code, body := http.StatusOK, fmt.Appendf(nil, `{"shard":%d,"shadow":%t}`+"\n", d.Shard, d.Marked)
	if refusal := d.Refusal(); refusal != nil {
		code, body = refusal.HTTP(w.Header())
	}
	w.WriteHeader(code)
	_, _ = w.Write(body) // without an answer, the consumer asks again
}
