package agents

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/agents/queries"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process"
)

func TestAShiftSetsTheMetricAndGetsReportsFromLevel4UntilItsEnd(t *testing.T) {
	var asked atomic.Int32
	prometheus := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		fmt.Fprint(w, `{"status":"success","data":{"resultType":"scalar","result":[1,"0.98"]}}`)
	}))
	defer prometheus.Close()
	s := newSite(t)
	server, address := s.holder(identity.RoleServer, "hz-a")
	config := s.config([]Server{{Name: "hz-a", Place: process.Place{Region: "hangzhou", Center: "hz-a"}, GRPC: address}})
	config.Prometheus = &queries.Config{URL: prometheus.URL, Allow: []string{"127.0.0.0/8", "::1/128"}}
	p, err := New(config, quiet)
	check(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { _ = p.Run(ctx) })

	metric := func() string {
		_, body := get(t, "http://"+p.listeners["admin"].Addr().String()+"/metrics")
		_, value, _ := strings.Cut(string(body), `pentad_planned_calls_per_second{cluster="vm-hz-a",service="orders"} `)
		value, _, _ = strings.Cut(value, "\n")
		return value
	}
	report := func(in *feed.Set) *modelpb.ShiftReport {
		if log, ok := in.Get(model.ReportsFeed("vm-hz-a")); ok {
			if r, ok := log.Get(model.KindShiftReport, "sale"); ok {
				report, err := model.DecodeShiftReport(r.Key, r.Value)
				check(t, err)
				return report
			}
		}
		return nil
	}
	change := func(kind, key string, m proto.Message) feed.Change {
		value, err := model.Encode(m)
		check(t, err)
		return feed.Change{Kind: kind, Key: key, Value: value}
	}
	eventually(t, "answer of the source", func() bool { return p.agent.Ready() == nil })
	if got := metric(); got != "" {
		t.Errorf("without the intent, the metric is %s, want none", got)
	}

	intent := server.Log(feed.IntentID)
	_, err = intent.Begin(1, []feed.Change{change(model.KindShift, "sale", &modelpb.Shift{
		Name: "sale", Uid: "1", QueryIntervalMs: 100, Queries: []*modelpb.ShiftQuery{{Query: "0.98"}},
		Services: []*modelpb.ShiftedService{{Name: "orders", Planned: []*modelpb.PlannedLoad{{Center: "hz-a", CallsPerSecond: 999, Clusters: 2}}}},
	})})
	check(t, err)
	eventually(t, "planned load and a second round", func() bool { return metric() == "500" && asked.Load() > 1 })
	if got := report(p.agent.Feeds()); got != nil {
		t.Errorf("below level 4, the feed has the report %v", got)
	}
	_, err = intent.Commit(change(model.KindLevel, model.LevelKey, &modelpb.Level{Level: 4}))
	check(t, err)
	eventually(t, "report at the server", func() bool {
		results := report(server).GetResults()
		return len(results) == 1 && results[0].GetValue() == 0.98
	})

	_, err = intent.Commit(feed.Change{Kind: model.KindShift, Key: "sale"})
	check(t, err)
	eventually(t, "end of the planned load and of the report", func() bool { return metric() == "0" && report(server) == nil })
}
