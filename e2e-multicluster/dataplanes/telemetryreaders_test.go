//go:build linux && e2e

package dataplanes

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	otlp "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// record is a series of a metric, a line of an access log, or a span: values by their names.
type record map[string]string

// has reports whether a record has all values of a text in the form "name=value name=value". A missing value counts as empty.
func (r record) has(want string) bool {
	for pair := range strings.FieldsSeq(want) {
		if name, value, _ := strings.Cut(pair, "="); r[name] != value {
			return false
		}
	}
	return true
}

// findRecord returns the first record that has the wanted values.
func findRecord(all []record, want string) (record, error) {
	if i := slices.IndexFunc(all, func(r record) bool { return r.has(want) }); i >= 0 {
		return all[i], nil
	}
	var text strings.Builder
	for _, r := range all[max(0, len(all)-40):] {
		fmt.Fprintf(&text, "\n%v", r)
	}
	return nil, fmt.Errorf("nothing has %s, of:%s", want, &text)
}

var (
	seriesLine = regexp.MustCompile(`(?m)^(\w+)(?:\{(.*)\})? (\S+)$`)
	labelPair  = regexp.MustCompile(`(\w+)="((?:[^"\\]|\\.)*)"`)
)

// scrapeSeries returns the series at an address. Each has its labels, __name__ and __value__.
func scrapeSeries(address string) (all []record, err error) {
	text, err := (&envoy{admin: address}).page("/metrics")
	for _, line := range seriesLine.FindAllStringSubmatch(text, -1) {
		series := record{"__name__": line[1], "__value__": line[3]}
		for _, label := range labelPair.FindAllStringSubmatch(line[2], -1) {
			series[label[1]] = label[2]
		}
		all = append(all, series)
	}
	return all, err
}

// exports returns an error unless a metric has a series with the wanted values.
func (r reporter) exports(metric, want string) error {
	all, err := scrapeSeries(r.metrics)
	if err == nil {
		_, err = findRecord(slices.DeleteFunc(all, func(s record) bool { return s["__name__"] != metric }), want)
	}
	return err
}

func (r reporter) counted(want string) error { return r.exports("envoy_pentad_calls_total", want) }

// logged waits for a line of the access log with the wanted values. Every line must be valid JSON.
func (r reporter) logged(want string) (found record) {
	r.t.Helper()
	until(r.t, r.name+" logs a call", func() error {
		text, err := os.ReadFile(r.log)
		if err != nil {
			return err
		}
		var all []record
		for line := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
			var values map[string]any
			if err := json.Unmarshal(line, &values); err != nil || !utf8.Valid(line) {
				r.t.Fatalf("%s logged %q: %v", r.name, line, err)
			}
			all = append(all, record{})
			for name, value := range values {
				all[len(all)-1][name] = fmt.Sprint(value)
			}
		}
		found, err = findRecord(all, want)
		return err
	})
	return found
}

// collector takes spans over OTLP, at one address without TLS and one with it.
type collector struct {
	otlp.UnimplementedTraceServiceServer
	plain, secure string
	// discard says that it keeps no spans.
	discard bool

	mu    sync.Mutex
	spans []record
}

func startCollector(e *estate) *collector {
	c, files := &collector{}, e.issueWorkload("collector", "127.0.0.1")
	withTLS, err := credentials.NewServerTLSFromFile(files.Cert, files.Key)
	e.must(err)
	c.plain, c.secure = c.listen(e.T), c.listen(e.T, grpc.Creds(withTLS))
	return c
}

func (c *collector) listen(t T, options ...grpc.ServerOption) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(options...)
	otlp.RegisterTraceServiceServer(server, c)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}

// Export keeps each span with its attributes and those of its resource, and with trace, id, parent, kind and name.
func (c *collector) Export(_ context.Context, batch *otlp.ExportTraceServiceRequest) (*otlp.ExportTraceServiceResponse, error) {
	if c.discard {
		return &otlp.ExportTraceServiceResponse{}, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, resource := range batch.GetResourceSpans() {
		for _, scope := range resource.GetScopeSpans() {
			for _, s := range scope.GetSpans() {
				span := record{
					"trace": hex.EncodeToString(s.GetTraceId()), "id": hex.EncodeToString(s.GetSpanId()), "parent": hex.EncodeToString(s.GetParentSpanId()),
					"kind": strings.TrimPrefix(s.GetKind().String(), "SPAN_KIND_"), "name": s.GetName(),
				}
				for _, attribute := range slices.Concat(resource.GetResource().GetAttributes(), s.GetAttributes()) {
					span[attribute.GetKey()] = attribute.GetValue().GetStringValue()
				}
				c.spans = append(c.spans, span)
			}
		}
	}
	return &otlp.ExportTraceServiceResponse{}, nil
}

// trace returns the spans of a trace that have arrived.
func (c *collector) trace(id string) []record {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.spans), func(span record) bool { return span["trace"] != id })
}
