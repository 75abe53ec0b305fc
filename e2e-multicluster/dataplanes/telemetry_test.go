//go:build linux && e2e

package dataplanes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestEnvoysReportCallsAcrossTwoCenters(t *testing.T) {
	t.Parallel()
	o := startObserved(t)
	o.checkOutcomesOfHTTP()
	o.checkOutcomesOfGRPC()
	o.checkRetryAtAnotherCell()
	o.checkCallersChooseNoLabel()
	o.checkOutsidersCannotForceSampling()
	o.checkOnlyMetricsAreOpen()
	o.checkOneTrace()
	o.checkOddCallsAreTraced()
	o.checkFreeze()
	o.checkDashboard()
	for _, r := range []reporter{o.entrance, o.between, o.beside} {
		if rejected := r.rejected(); len(rejected) > 0 {
			t.Errorf("%s rejected %v", r.name, rejected)
		}
	}
}

// counts repeats a call until an Envoy has counted one with the wanted labels.
func (o *observed) counts(r reporter, want string, call func()) {
	o.Helper()
	until(o.T, r.name+" counts a call", func() error {
		call()
		return r.counted(want)
	})
}

// checkOneTrace follows one request through all proxies. It has secrets, and text that would break careless JSON or protobuf.
func (o *observed) checkOneTrace() {
	const secret = "s3cret"
	call := o.fromOutside(`/orders/traced"?token=`+secret, "12", http.StatusOK)
	for name, value := range map[string]string{
		"authorization": "Bearer " + secret, "cookie": "session=" + secret, "referer": "https://shop.example.com/?token=" + secret,
		"user-agent": "\xff\xfe", "x-client-trace-id": "\xff",
	} {
		call.headers[name] = value
	}
	until(o.T, "the guard admits the request in time", func() error { return call.check(o.entrance.egress) })
	const orders = "service=orders port=main center=hz-a unit=rz01 outcome=ok code=200"
	const line = " path=/orders/traced%22 method=GET host=" + publicHost + " shard=2"
	id := o.entrance.logged("proxy=gateway caller=gateway caller_center=hz-b cell=rz01.hz-a " + orders + line)["trace_id"]
	o.between.logged("proxy=network-gateway caller= cell=rz01.hz-a trace_id=" + id + " " + orders + line)
	o.beside.logged("proxy=inbound service=orders center=hz-a outcome=ok trace_id=" + id + line)
	o.beside.logged("proxy=egress caller=orders caller_center=hz-a service=web center=hz-a unit= shard= trace_id=" + id)

	const toOrders = " pentad.service=orders pentad.center=hz-a pentad.unit=rz01 pentad.shard=2 pentad.outcome=ok"
	chain := []string{
		"service.name=gateway cloud.availability_zone=hz-b kind=SERVER" + toOrders,
		"service.name=network-gateway cloud.availability_zone=hz-a kind=SERVER" + toOrders,
		"service.name=orders cloud.availability_zone=hz-a kind=SERVER pentad.proxy=inbound",
		"service.name=orders cloud.availability_zone=hz-a kind=CLIENT pentad.proxy=egress pentad.service=web http.url=http://web/web",
	}
	until(o.T, "the collector has the trace", func() error {
		parent := ""
		for _, want := range chain {
			span, err := findRecord(o.collector.trace(id), want+" parent="+parent)
			if err != nil {
				return err
			}
			parent = span["id"]
		}
		return nil
	})
	if spans := o.collector.trace(id); strings.Contains(fmt.Sprint(spans), secret) {
		o.Errorf("the spans have a secret: %v", spans)
	}
	for _, r := range []reporter{o.entrance, o.between, o.beside} {
		if text, err := os.ReadFile(r.log); err != nil || strings.Contains(string(text), secret) {
			o.Errorf("the log of %s has a secret (%v):\n%s", r.name, err, text)
		}
	}
	until(o.T, "the proxies measure the calls", func() error {
		const latency = "envoy_pentad_call_duration_milliseconds_bucket"
		return errors.Join(
			o.entrance.exports(latency, "le=30000 proxy=gateway caller=gateway caller_center=hz-b service=orders center=hz-a unit=rz01 outcome=ok"),
			o.between.counted("proxy=network-gateway "+orders),
			o.beside.counted("proxy=inbound service=orders center=hz-a outcome=ok"),
			o.beside.exports(latency, "le=30000 proxy=egress caller=orders service=web center=hz-a outcome=ok"))
	})
}

// checkOddCallsAreTraced puts bytes that aren't UTF-8 into each header from which Envoy makes an attribute.
func (o *observed) checkOddCallsAreTraced() {
	const trace = "4bf92f3577b34da6a3ce929d0e0e4736"
	call := request{host: "web", path: "/web?token=a", status: http.StatusOK, headers: map[string]string{"traceparent": "00-" + trace + "-00f067aa0ba902b7-01"}}
	for _, name := range []string{
		"content-type", "grpc-timeout", "user-agent", "x-client-trace-id", "x-envoy-downstream-service-cluster", "x-pentad-lane", "x-pentad-shard", "x-request-id",
	} {
		call.headers[name] = "application/grpc+\xff"
	}
	o.must(call.check(o.beside.egress))
	until(o.T, "the collector has the span", func() error {
		_, err := findRecord(o.collector.trace(trace), "parent=00f067aa0ba902b7 grpc.path=/web user_agent=(omitted) pentad.lane=(omitted)")
		return err
	})
}

func (o *observed) checkOutcomesOfHTTP() {
	for _, c := range []struct{ path, user, want string }{
		{"/web", "", "service=web center=hz-a unit= outcome=ok code=200 grpc_code="},
		{"/web/302", "", "service=web outcome=ok code=302"},
		{"/web/404", "", "service=web outcome=client_error code=404"},
		{"/web/500", "", "service=web outcome=error code=500"},
		{"/web/503?reason=NO_PERMIT", "", "service=web outcome=NO_PERMIT code=503"},
		{"/web/403?reason=MARK_MISSING", "", "service=web outcome=MARK_MISSING code=403"},
		{"/web/409?reason=INVENTED", "", "service=web outcome=client_error code=409"},
		{"/web/cut", "", "service=web outcome=error code=200"},
		{"/nothing", "", "service= center= outcome=client_error code=404"},
		{"/orders", "", "service=orders center= outcome=BAD_SHARD code=400"},
		{"/orders", "7", "service=orders center=hz-a unit=rz02 outcome=error code=503"}, // no endpoint
		{"/cart/nowhere", "1", "service=cart outcome=WRONG_CELL code=421"},
	} {
		o.counts(o.entrance, c.want, func() { _ = o.fromOutside(c.path, c.user, 0).check(o.entrance.egress) })
	}
	o.counts(o.beside, "service=orders outcome=BAD_SHARD code=400", func() { _ = request{host: "orders"}.check(o.beside.egress) })

	ctx, leave := context.WithTimeout(o.ctx, patience)
	defer leave()
	hang, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+o.beside.egress+"/web/hang", nil)
	o.must(err)
	hang.Host = "web"
	o.calling.Go(func() { _, _ = http.DefaultClient.Do(hang) }) // it gets no response
	select {
	case <-o.hanging:
	case <-ctx.Done():
	}
	leave()
	o.counts(o.beside, "service=web center=hz-a outcome=cancelled code=0 __value__=1", func() {})
}

func (o *observed) checkOutcomesOfGRPC() {
	until(o.T, "pay answers", func() error { return o.rpc("pay", "/late/0", "", false) })
	for how, want := range map[string]string{
		"5": "outcome=client_error grpc_code=NOT_FOUND", "9": "outcome=client_error grpc_code=FAILED_PRECONDITION",
		"13": "outcome=error grpc_code=INTERNAL", "4": "outcome=error grpc_code=DEADLINE_EXCEEDED",
		"FROZEN": "outcome=FROZEN", "WRONG_CELL": "outcome=WRONG_CELL", "BAD_SHARD": "outcome=BAD_SHARD", "NO_PERMIT": "outcome=NO_PERMIT",
		"MARK_MISSING": "outcome=MARK_MISSING", "NO_KEY": "outcome=NO_KEY",
	} {
		// Without a message, the status comes in the headers.
		_, _ = o.rpc("pay", "/early/"+how, "", false), o.rpc("pay", "/late/"+how, "", false)
		o.counts(o.beside, "service=pay center=hz-a code=200 __value__=2 "+want, func() {})
	}
	o.must(o.rpc("pay", "/late/hang", "", true))
	o.counts(o.beside, "service=pay outcome=cancelled __value__=1", func() {})
	o.counts(o.beside, "service=pay outcome=ok grpc_code=OK __value__=1", func() {})
	o.counts(o.beside, "service="+shardedService+" outcome=BAD_SHARD", func() { _ = o.rpc(shardedService+":9002", "/a/b", "10", false) })
}

// checkRetryAtAnotherCell checks that a call counts for the cell that answered, not for the one that refused it first.
func (o *observed) checkRetryAtAnotherCell() {
	o.must(o.fromOutside("/cart/moved", "1", http.StatusOK).check(o.entrance.egress))
	o.counts(o.entrance, "service=cart unit=rz02 outcome=ok __value__=1", func() {})
	o.must(matches(o.entrance.logged("path=/cart/moved shard=1 cell=rz02.hz-a")["attempts"], "[2-4]$"))
}

func (o *observed) checkCallersChooseNoLabel() {
	const chosen = "chosen"
	headers := map[string]string{"x-envoy-downstream-service-cluster": chosen, "x-envoy-upstream-alt-stat-name": chosen}
	for _, name := range []string{"service", "cell", "unit", "shard", "reason"} {
		headers["x-pentad-"+name] = chosen
	}
	headers["x-pentad-lane"] = chosen + "\",\"a\":\"\xff"
	for _, r := range []reporter{o.entrance, o.between, o.beside} {
		for _, host := range []string{chosen, publicHost, "web", "cart"} {
			_ = request{host: host, path: "/web/" + chosen, headers: headers}.check(r.egress)
		}
		if text, err := (&envoy{admin: r.metrics}).page("/metrics"); err != nil || strings.Contains(text, chosen) {
			o.Errorf("the metrics of %s have a caller's text (%v):\n%s", r.name, err, text)
		}
	}
	o.beside.logged("proxy=egress service= host=chosen outcome=error a= lane=chosen\",\"a\":\"ÿ")
}

func (o *observed) checkOutsidersCannotForceSampling() {
	gateway := o.startEntrance("gateway-2", "0")
	const trace = "0af7651916cd43dd8448eb211c80319c"
	call := request{host: publicHost, path: "/web", status: http.StatusOK, answer: "-00] []", headers: map[string]string{
		"traceparent": "00-" + trace + "-b7ad6b7169203331-01", "tracestate": "a=b", "x-client-trace-id": trace, "x-envoy-force-trace": "true",
		"x-request-id": "0af76519-16cd-93dd-8448-eb211c80319c", // with the digit by which Envoy marks sampled requests
	}}
	until(o.T, "the service gets a trace that is not sampled", func() error { return call.check(gateway.egress) })
	call.host, call.answer = "web", "-01] [a=b]"
	o.must(call.check(o.beside.egress)) // applications may
}

func (o *observed) checkOnlyMetricsAreOpen() {
	for _, path := range []string{"/", "/config_dump", "/stats/prometheus", "/metrics?filter=cluster", "/metrics/../certs", "/metrics/"} {
		o.must(request{path: path, status: http.StatusNotFound}.check(o.entrance.metrics))
	}
	if text, err := (&envoy{admin: o.beside.metrics}).page("/metrics"); err != nil || strings.Contains(text, shardedService+":") {
		o.Errorf("the metrics have the statistics of clusters (%v):\n%s", err, text)
	}
}

// checkFreeze freezes shard 4, and leaves it so.
func (o *observed) checkFreeze() {
	o.Cleanup(o.beginWrite("4"))
	made, err := o.operator.Switchovers().Create(o.ctx, &v1alpha1.Switchover{
		ObjectMeta: metav1.ObjectMeta{Name: "four"},
		Spec: v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned, Moves: []v1alpha1.Move{{
			Unitization: "users", Unit: "rz01", Shards: []v1alpha1.ShardRange{{From: 4, To: 4}}, ToUnit: "rz02", ToCenters: []string{center},
		}}},
	}, metav1.CreateOptions{})
	o.must(err)
	_, err = o.operator.Switchovers().ApproveIgnoringPrecheck(o.ctx, made.Name, made.Status.PlanHash) // only rz01 runs orders
	o.must(err)
	const frozen = " center=hz-a unit=rz01 outcome=FROZEN"
	o.counts(o.beside, "service="+shardedService+" grpc_code=FAILED_PRECONDITION"+frozen, func() { _ = o.rpc(shardedService+":9002", "/a/b", "4", false) })
	o.counts(o.beside, "service=cart code=409"+frozen, func() {
		_ = request{host: "cart", headers: map[string]string{"x-pentad-shard": "4"}}.check(o.beside.egress)
	})
	o.counts(o.entrance, "service=cart code=409"+frozen, func() { _ = o.fromOutside("/cart", "4", 0).check(o.entrance.egress) })
}
