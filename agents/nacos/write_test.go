package nacos

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"sync"
	"testing"

	"pentad.dev/pentad/agents/registry"
)

// nacos32 is a model of Nacos 3.2 with room for one instance.
type nacos32 struct {
	mu sync.Mutex
	// pinned has the fields that an operator has edited.
	host, pinned object
	beats, old   int
}

func (n *nacos32) with(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *nacos32) open(t *testing.T, name string) (*client, registry.Entry) {
	c := (&script{services: []string{name}, web: func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		defer n.mu.Unlock()
		code := 0
		switch {
		case r.URL.Path != "/nacos/v3/client/ns/instance":
			n.old++
			w.WriteHeader(http.StatusNotImplemented)
		case r.FormValue("serviceName") != name || r.Method == http.MethodPut:
			code = 20002
		case r.Method == http.MethodDelete:
			n.host = nil
		case r.FormValue("heartBeat") != "true":
			n.host = object{"ip": r.FormValue("ip"), "port": 1, "weight": json.Number(r.FormValue("weight")), "metadata": json.RawMessage(r.FormValue("metadata"))}
		case n.host == nil:
			code = 21003
		default:
			n.beats++
		}
		fmt.Fprintf(w, `{"code":%d}`, code)
	}, answer: func(_ *script, kind string, _ object) object {
		if kind != "ServiceQueryRequest" {
			return nil
		}
		return object{"resultCode": 200, "serviceInfo": object{"hosts": n.listed()}}
	}}).open(t, faults{})
	c.conn.Pace, c.attempts.pace = registry.Pace(renewEvery), 100
	return c, registry.Entry{Service: name, Instance: registry.Instance{Host: "::1", Port: 1, Origin: registry.Origin{c.conn.Self}}}
}

func (n *nacos32) listed() (hosts []object) {
	n.with(func() {
		if _, disabled := n.pinned["enabled"]; n.host != nil && !disabled {
			hosts = []object{maps.Clone(n.host)}
			maps.Copy(hosts[0], n.pinned)
		}
	})
	return hosts
}

func TestAServerWithOnlyVersion3IsWritten(t *testing.T) {
	n := new(nacos32)
	c, entry := n.open(t, "orders")
	err := errors.Join(c.Put(t.Context(), entry), c.Renew(t.Context(), entry))
	n.with(func() {
		if err != nil || n.beats != 1 || n.old != 1 {
			t.Errorf("got %v, %d heartbeats and %d requests of version 1, want one of each", err, n.beats, n.old)
		}
		n.host = nil
	})
	c.conn.Pace = 1 // the last read still shows the entry
	if err := c.Renew(t.Context(), entry); err != nil || len(n.listed()) != 1 {
		t.Errorf("got %v and %v, want the lost entry again", err, n.listed())
	}
	if err := c.Delete(t.Context(), entry); err != nil || len(n.listed()) != 0 {
		t.Errorf("got %v and %v, want no entry", err, n.listed())
	}
	if entry.Service = "refused"; !hasCode(c.Put(t.Context(), entry), 20002) {
		t.Error("a failure with status 200 counts as a success")
	}
}

func TestAnEditInTheConsoleIsReportedAndDoesNotKeepCallsComing(t *testing.T) {
	n := &nacos32{pinned: object{"weight": 5}}
	c, entry := n.open(t, "orders")
	want := func(want error, listed int) {
		t.Helper()
		eventually(t, fmt.Sprint(want), func() bool { return errors.Is(c.Put(t.Context(), entry), want) && len(n.listed()) == listed })
	}
	want(errPinned, 1)
	entry.State = draining
	want(errWithdrawn, 0)
	entry.State = ready
	if err := c.Put(t.Context(), entry); err != nil || len(n.listed()) != 1 {
		t.Errorf("got %v and %v, want the ready endpoint back at once", err, n.listed())
	}
	n.with(func() { n.pinned = object{"enabled": false} })
	want(errHidden, 0)
	n.with(func() { n.pinned = nil })
	want(nil, 1)
}

func TestAProviderOfDubboHasWhatItsConsumersRead(t *testing.T) {
	n := new(nacos32)
	c, entry := n.open(t, "providers:shop.Orders:1:")
	entry.State, entry.Dubbo, entry.Metadata = draining, "path=orders&protocol=tri&retries=0&version=1", map[string]string{"version": "v2"}
	if err := c.Put(t.Context(), entry); err != nil {
		t.Fatal(err)
	}
	var got map[string]string
	_ = json.Unmarshal(n.listed()[0]["metadata"].(json.RawMessage), &got)
	for key, want := range map[string]string{"protocol": "tri", "path": "orders", "interface": "shop.Orders", "version": "1", "retries": "0", "enabled": "false"} {
		if got[key] != want {
			t.Errorf("got %s=%q, want %q", key, got[key], want)
		}
	}
	want, _ := c.Stored(entry)
	want.ID = "[::1]:1##" + c.conn.Self
	if own, err := c.Own(t.Context()); err != nil || !reflect.DeepEqual(own, []registry.Entry{want}) {
		t.Errorf("got %+v and %v, want %+v", own, err, want)
	}
}

func TestProvidersOfTwoProtocolsAreNotOneService(t *testing.T) {
	const host = `{"ip":"::1","port":%d,"metadata":{"category":"providers","protocol":%q,"weight":"7"}}`
	c, _ := new(nacos32).open(t, "orders")
	for name, want := range map[string]int{"http": 1, "dubbo": 1, "tri": 2} {
		c.conn.Spec.Port.Name = name
		got, err := decodeService(fmt.Sprintf(`{"hosts":[`+host+`,`+host+`]}`, 1, "dubbo", 2, "tri"), faults{})
		if got = c.oneProtocol(got); err != nil || len(got) != 1 || got[0].Port != want || got[0].Weight != 7 {
			t.Errorf("%s: got %+v and %v, want the port %d with Dubbo's weight", name, got, err, want)
		}
	}
}
