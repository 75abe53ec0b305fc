package eureka

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	ready     = modelpb.EndpointState_ENDPOINT_STATE_READY
	draining  = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	unhealthy = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY

	bothPorts = `"port":{"$":80,"@enabled":"true"},"securePort":{"$":443,"@enabled":"true"}`
)

var withTLS = map[string]string{registry.TLSKey: "true"}

// listOf returns an answer with one application.
func listOf(instances string) []byte {
	return fmt.Appendf(nil, `{"applications":{"apps__hashcode":"UP_1_","application":[{"name":"ORDERS","instance":%s}]}}`, instances)
}

func TestInstancesAreDecoded(t *testing.T) {
	for _, c := range []struct {
		fields string
		secure bool
		want   registry.Instance
	}{
		{`"status":"UP",` + bothPorts, false, registry.Instance{Port: 80}},
		{`"status":"UP",` + bothPorts, true, registry.Instance{Port: 443, Metadata: withTLS}},
		{`"status":"UP","port":{"$":80,"@enabled":false},"securePort":{"$":"443","@enabled":true}`, false, registry.Instance{Port: 443, Metadata: withTLS}},
		{`"status":"UP","port":{"$":80},"securePort":{"$":443,"@enabled":"false"}`, true, registry.Instance{Port: 80}},
		{`"status":"OUT_OF_SERVICE",` + bothPorts, false, registry.Instance{Port: 80, State: draining}},
		{`"status":"DOWN",` + bothPorts, false, registry.Instance{Port: 80, State: unhealthy}},
		{`"status":"STARTING","metadata":{"@class":"java.util.Collections$EmptyMap"},` + bothPorts, false, registry.Instance{Port: 80, State: unhealthy}},
		{`"status":"UP","metadata":{"pentad-origin":"a/b/c","n":1},` + bothPorts, false,
			registry.Instance{Port: 80, Origin: registry.Origin{"a/b/c"}, Metadata: map[string]string{"n": "1"}}},
	} {
		c.want.ID, c.want.Host = "vm1", "127.0.0.2"
		// A single instance may come without its array, and an old one has its host name as its ID.
		got, err := decodeListing(listOf(`{"hostName":"vm1","ipAddr":"127.0.0.2",`+c.fields+`}`), c.secure)
		if err != nil || len(got.records) != 1 || !reflect.DeepEqual(got.records[0].instance, c.want) {
			t.Errorf("%s: got %+v, %v, want %+v", c.fields, got.records, err, c.want)
		}
	}
}

func TestABadInstanceIsReportedAloneAndCountsForTheHash(t *testing.T) {
	for _, bad := range []string{`"port":"80"`, `"port":{"$":"http"}`, `"port":{"$":80,"@enabled":"false"}`, `"ipAddr":7,` + bothPorts} {
		got, err := decodeListing(listOf(`[{`+bad+`,"instanceId":"bad","status":"UP"},{"instanceId":"good","status":"UP",`+bothPorts+`}]`), false)
		if err != nil || len(got.records) != 2 || got.records[0].instance.Err == nil || got.records[1].instance.Err != nil {
			t.Fatalf("%s: got %+v, %v, want an error in the first instance only", bad, got.records, err)
		}
		if hash := newTable(got.records).counts.hash(); hash != "UP_2_" {
			t.Errorf("%s: got the hash %q, want UP_2_", bad, hash)
		}
	}
}

func TestAnotherServersAnswerIsNotAnEmptyRegistry(t *testing.T) {
	for _, body := range []string{``, `{}`, `null`, `<html>`, `{"applications":null}`, `{"applications":{"application":7}}`, `{"applications":{"application":[`} {
		if _, err := decodeListing([]byte(body), false); err == nil {
			t.Errorf("%q was accepted", body)
		}
	}
}

func TestARegistrationDecodesToTheStoredEntry(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &client{conn: registry.Connection{Self: "a/b/c"}, settings: v1alpha1.EurekaRegistry{SecurePort: rapid.Bool().Draw(t, "secure")}}
		entry := registry.Entry{Service: "orders", Instance: registry.Instance{
			Host: "::1", Port: rapid.IntRange(1, 65535).Draw(t, "port"), Weight: rapid.Uint32().Draw(t, "weight"), Origin: registry.Origin{"x/y/z", "a/b/c"},
			State:    rapid.SampledFrom([]modelpb.EndpointState{ready, draining, unhealthy}).Draw(t, "state"),
			Metadata: rapid.MapOf(rapid.StringMatching(`[a-c1/.@]{1,4}`), rapid.String()).Draw(t, "metadata"),
		}}
		want, _ := c.Stored(entry)
		want.ID = c.idOf(entry)
		body, err := c.encode(entry)
		if err != nil {
			t.Fatal(err)
		}
		got, err := decodeApplication([]byte(`{"application":`+string(body)+`}`), false)
		if err != nil || len(got) != 1 || !reflect.DeepEqual(got[0].instance, want.Instance) {
			t.Fatalf("got %+v, %v, want %+v", got, err, want.Instance)
		}
		if (want.State == ready) != (entry.State == ready) {
			t.Fatalf("%v is stored as %v", entry.State, want.State)
		}
	})
}

func TestAnEntryWithTLSHasOnlyASecurePort(t *testing.T) {
	body, err := new(client).encode(registry.Entry{Service: "orders", Instance: registry.Instance{Port: 443, Metadata: withTLS}})
	if want := `"port":{"$":443,"@enabled":"false"},"securePort":{"$":443,"@enabled":"true"}`; !strings.Contains(string(body), want) {
		t.Errorf("got %s, %v, want %s", body, err, want)
	}
}

func TestANameThatCannotBePartOfAPathIsRefused(t *testing.T) {
	for _, name := range []string{"", "..", "a/b", "a b", "a;b"} {
		if _, err := new(client).Stored(registry.Entry{Service: name}); err == nil || !strings.Contains(err.Error(), "spec.names.exceptions") {
			t.Errorf("%q: got %v", name, err)
		}
	}
}

// BenchmarkReadAll decodes a list and builds its table. The floor decodes the same JSON into maps.
func BenchmarkReadAll(b *testing.B) {
	for _, n := range []int{5_000, 50_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			instances := make([]string, n)
			for i := range instances {
				instances[i] = fmt.Sprintf(`{"instanceId":"vm%d:orders:80","hostName":"vm%[1]d","app":"ORDERS","ipAddr":"127.1.0.1","status":"UP",`+bothPorts+
					`,"leaseInfo":{"renewalIntervalInSecs":30,"durationInSecs":90,"registrationTimestamp":1700000000000,"lastRenewalTimestamp":1700000000000},`+
					`"metadata":{"version":"v1"},"healthCheckUrl":"http://vm%[1]d/actuator/health","vipAddress":"orders","actionType":"ADDED"}`, i)
			}
			body := listOf("[" + strings.Join(instances, ",") + "]")
			var floor time.Duration
			for b.Loop() {
				all, err := decodeListing(body, false)
				records, _ := merge(all, listing{})
				if err != nil || len(newTable(records).marks) != n {
					b.Fatal(err)
				}
				b.StopTimer()
				began := time.Now()
				_ = json.Unmarshal(body, new(any))
				floor += time.Since(began)
				b.StartTimer()
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*n), "µs/instance")
			b.ReportMetric(float64(b.Elapsed())/float64(floor), "x-floor")
		})
	}
}

func FuzzListing(f *testing.F) {
	f.Add(listOf(`[{"instanceId":"a","status":"UP","metadata":{"k":"v"},` + bothPorts + `},{"instanceId":"a","actionType":"DELETED"},null]`))
	f.Add(listOf(`{"hostName":"a","status":"DOWN","port":{"$":"80"}}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		delta, err := decodeListing(body, false)
		if err != nil {
			return
		}
		table := newTable(nil)
		changed, want := table.changes(delta.records)
		table.apply(changed)
		if again, got := table.changes(delta.records); len(again) > 0 || got != want {
			t.Errorf("the same delta made %d more changes, and the hash %q became %q", len(again), want, got)
		}
	})
}
