package zookeeper

import (
	"bytes"
	"io"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"pgregory.net/rapid"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/federation/model/modelpb"
)

const dubboNode = `{"name":"shop","id":"10.0.0.1:50051","address":"10.0.0.1","port":50051,"sslPort":null,"payload":{` +
	`"@class":"org.apache.dubbo.registry.zookeeper.ZookeeperInstance","metadata":{` +
	`"dubbo.endpoints":"[{\"port\":50051,\"protocol\":\"tri\"},{\"port\":20880,\"protocol\":\"dubbo\"}]"}},"serviceType":"DYNAMIC","uriSpec":null}`

func springNode(metadata string) string {
	return `{"address":"10.0.0.2","port":8080,"payload":{"@class":"` + springClass + `","metadata":{` + metadata + `}}}`
}

func TestEachLayoutTakesOnlyTheInstancesOfItsFramework(t *testing.T) {
	if got, ok := decodeDubbo("a", []byte(dubboNode), "dubbo"); !ok || got.Port != 20880 {
		t.Errorf("got %+v, want the port of the protocol dubbo", got)
	}
	if got, ok := decodeSpring("a", []byte(dubboNode)); ok {
		t.Errorf("Spring Cloud's layout has Dubbo's instance %+v", got)
	}
	if got, ok := decodeDubbo("a", []byte(springNode("")), "dubbo"); ok {
		t.Errorf("Dubbo's layout has Spring Cloud's instance %+v", got)
	}
}

func TestANodeOfSpringCloudGivesStateAndPort(t *testing.T) {
	const ready, draining, unhealthy = 0, modelpb.EndpointState_ENDPOINT_STATE_DRAINING, modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
	for data, want := range map[string]modelpb.EndpointState{
		springNode(""):                                                  ready,
		springNode(`"instance_status":"UP"`):                            ready,
		springNode(`"instance_status":"OUT_OF_SERVICE"`):                draining,
		springNode(`"instance_status":"STARTING"`):                      unhealthy,
		springNode(`"weight":"0"`):                                      draining,
		`{"address":"10.0.0.2","port":8080,"enabled":false}`:            draining,
		`{"address":"10.0.0.2","port":null,"sslPort":8080,"payload":7}`: ready,
	} {
		if got, _ := decodeSpring("a", []byte(data)); got.Err != nil || got.State != want || got.Port != 8080 {
			t.Errorf("%s: got %+v, want %s and the port 8080", data, got, want)
		}
	}
}

func TestEveryEntryOfSpringCloudIsReadAsItWasWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := registry.Instance{
			ID: "a", Host: "10.0.0.1", Port: rapid.IntRange(1, 65535).Draw(t, "port"), Weight: rapid.Uint32Range(1, 100).Draw(t, "weight"),
			State: modelpb.EndpointState(rapid.IntRange(0, 2).Draw(t, "state")), Origin: registry.Origin{"a/b/c", "d/e/f"},
			Metadata: rapid.MapOfN(rapid.StringMatching(`x.*|dubbo\.endpoints`), rapid.String(), 1, 4).Draw(t, "metadata"),
		}
		entry := registry.Entry{Service: "orders", Instance: want}
		entry.Weight *= registry.UsualWeight
		data, err := encodeSpring("a", entry, time.Time{})
		if got, _ := decodeSpring("a", data); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: got %+v and %v, want %+v", data, got, err, want)
		}
	})
}

func FuzzCuratorInstance(f *testing.F) {
	f.Add([]byte(dubboNode))
	f.Add([]byte(springNode(`"weight":"2","pentad-origin":"a/b/c"`)))
	f.Fuzz(func(t *testing.T, data []byte) {
		ofDubbo, inDubbo := decodeDubbo("a", data, "dubbo")
		ofSpring, inSpring := decodeSpring("a", data)
		if !inDubbo && !inSpring || inDubbo && ofDubbo.ID != "a" || inSpring && ofSpring.ID != "a" {
			t.Fatalf("got %+v and %+v, want an instance or an error in at least one layout", ofDubbo, ofSpring)
		}
	})
}

func TestAliasesFollowTheMapping(t *testing.T) {
	var a aliases
	a.set("shop.Payments", []string{"a"})
	a.set("shop.Orders", []string{"a", "b"})
	changed := a.set("shop.Orders", []string{"a", "c"})
	if !slices.Equal(changed, []string{"b", "c"}) || !slices.Equal(a.of["a"], []string{"shop.Orders", "shop.Payments"}) || len(a.of["b"]) > 0 {
		t.Errorf("got the changes %v and the aliases %v", changed, a.of)
	}
}

// replay is a connection that returns given bytes.
type replay struct {
	net.Conn
	io.Reader
}

func (r replay) Read(p []byte) (int, error) { return r.Reader.Read(p) }

func TestOnlyAnswersOfAPossibleLengthReachTheLibrary(t *testing.T) {
	good := strings.Repeat("\x00\x00\x00\x10sixteen bytes...", 2)
	for _, bad := range []string{"HTTP/1.1 400 Bad Request", "\x00\x00\x00\x01x"} {
		var refusal error
		f := &frames{Conn: replay{Reader: iotest.HalfReader(strings.NewReader(good + bad))}, refuse: func(err error) { refusal = err }}
		if got, err := io.ReadAll(f); !bytes.Equal(got, []byte(good)) || err == nil || refusal == nil {
			t.Errorf("%q: got %q and %v, want the good answers and a refusal", bad, got, err)
		}
	}
}

func TestAPortWithTLSIsWrittenAsSSLPort(t *testing.T) {
	for ports, want := range map[string]string{
		`"sslPort":443`:            `"port":443,"sslPort":443`,
		`"port":443,"sslPort":443`: `"port":443,"sslPort":443`,
		`"port":80,"sslPort":443`:  `"port":80,"sslPort":null`,
	} {
		instance, _ := decodeSpring("1", []byte("{"+ports+"}"))
		if got, err := encodeSpring("1", registry.Entry{Instance: instance}, time.Now()); !strings.Contains(string(got), want) {
			t.Errorf("%s: got %s, %v, want %s", ports, got, err, want)
		}
	}
}
