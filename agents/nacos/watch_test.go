package nacos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/remote"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/suite"
)

// script plays what Alibaba's server does according to its sources, and what no real server does on demand.
type script struct {
	// answer returns the response to a request. Nil gives the usual response.
	answer func(s *script, kind string, request object) object
	// services each have one instance, with the port 1.
	services []string
	secure   bool
	// web answers HTTP requests other than logins. It may be nil.
	web    http.HandlerFunc
	logins atomic.Int32

	pushes chan payload
	acks   chan string
}

func service(name string, port int) object {
	return object{"resultCode": 200, "requestId": "7", "serviceInfo": object{"name": name, "hosts": []object{{"ip": "::1", "port": port}}}}
}

func failure(code int) object {
	return object{"resultCode": 500, "errorCode": code, "message": "no, reader-name"}
}

func (s *script) usual(kind string, request object) object {
	switch kind {
	case "ServiceListRequest":
		size := int(request["pageSize"].(float64))
		rest := s.services[min(len(s.services), (int(request["pageNo"].(float64))-1)*size):]
		return object{"resultCode": 200, "count": len(s.services), "serviceNames": rest[:min(len(rest), size)]}
	case "SubscribeServiceRequest", "ServiceQueryRequest":
		return service(request["serviceName"].(string), 1)
	}
	return object{"resultCode": 200}
}

// push sends a request to the client, and returns the kind of its response.
func (s *script) push(kind string, body object) string {
	text, _ := json.Marshal(body)
	s.pushes <- payload{kind: kind, body: text}
	return <-s.acks
}

func (s *script) handle(_ any, stream grpc.ServerStream) error {
	var p payload
	if err := stream.RecvMsg(&p); err != nil {
		return err
	}
	for p.kind == "ConnectionSetupRequest" {
		select {
		case <-stream.Context().Done():
			return nil
		case push := <-s.pushes:
			var ack payload
			_ = errors.Join(stream.SendMsg(&push), stream.RecvMsg(&ack))
			s.acks <- ack.kind
		}
	}
	var request, response object
	if err := json.Unmarshal(p.body, &request); err != nil {
		return err
	}
	if s.answer != nil {
		response = s.answer(s, p.kind, request)
	}
	if response == nil {
		response = s.usual(p.kind, request)
	}
	text, _ := json.Marshal(response)
	return stream.SendMsg(&payload{kind: "Response", body: text})
}

// ServeHTTP has the login of Nacos 2.
func (s *script) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.web != nil && !strings.HasSuffix(r.URL.Path, "/login") {
		s.web(w, r)
		return
	}
	if r.URL.Path != "/nacos/v1/auth/users/login" || r.PostFormValue("password") != "secret" {
		http.NotFound(w, r)
		return
	}
	fmt.Fprintf(w, `{"accessToken":"token-%d","tokenTtl":18000}`, s.logins.Add(1))
}

// open starts the servers, and returns a client with pages of two services.
func (s *script) open(t *testing.T, f faults, imported ...string) *client {
	s.pushes, s.acks = make(chan payload), make(chan string, 1)
	web := httptest.NewUnstartedServer(s)
	options := []grpc.ServerOption{grpc.ForceServerCodec(codec{}), grpc.UnknownServiceHandler(s.handle)}
	if s.secure {
		web.StartTLS()
		options = append(options, grpc.Creds(credentials.NewServerTLSFromCert(&web.TLS.Certificates[0])))
	} else {
		web.Start()
	}
	t.Cleanup(web.Close)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(options...)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	c := open(t, f, v1alpha1.RegistrySpec{
		Addresses: []string{web.Listener.Addr().String()}, Import: &v1alpha1.RegistryImport{Services: imported},
		Nacos: &v1alpha1.NacosRegistry{GRPCPortOffset: int32(listener.Addr().(*net.TCPAddr).Port - web.Listener.Addr().(*net.TCPAddr).Port)},
	}, registry.Credentials{Username: "reader-name", Password: "secret"})
	c.pageSize, c.conn.Pace = 2, 1
	if s.secure {
		c.conn.TLS = web.Client().Transport.(*http.Transport).TLSClientConfig
		c.http = remote.NewHTTP(c.conn)
	}
	return c
}

func open(t *testing.T, f faults, spec v1alpha1.RegistrySpec, user registry.Credentials) *client {
	c, err := adapter(f).Open(registry.Connection{
		Spec: &spec, Self: "estate/cluster/nacos", Credentials: user, Pace: 10, Log: slog.New(slog.DiscardHandler),
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.(*client)
}

// observer keeps what one watch reports.
type observer struct {
	mu              sync.Mutex
	services        map[string][]registry.Instance
	whole, complete bool
	err, problem    error
}

func (o *observer) Whole(services map[string][]registry.Instance, complete bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.services, o.whole, o.complete = services, true, complete
}

func (o *observer) Service(service string, instances []registry.Instance) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.services[service] = instances
}
func (*observer) Put(string, registry.Instance) { panic("Nacos reports only whole services") }
func (*observer) Delete(string, string)         { panic("Nacos reports only whole services") }

func (o *observer) Problem(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.problem = err
}

// observe starts a watch, and waits for its first content or its end.
func observe(t *testing.T, c *client) *observer {
	o := new(observer)
	var running sync.WaitGroup
	running.Go(func() {
		err := c.Watch(t.Context(), o)
		o.mu.Lock()
		defer o.mu.Unlock()
		o.err = err
	})
	t.Cleanup(running.Wait)
	o.wait(t, "the first content", func() bool { return o.whole || o.err != nil })
	return o
}

// wait calls done under the lock until it returns true.
func (o *observer) wait(t *testing.T, what string, done func() bool) {
	t.Helper()
	eventually(t, what, func() bool {
		o.mu.Lock()
		defer o.mu.Unlock()
		return done()
	})
}

// now returns the services as name:port, and whether the list was complete.
func (o *observer) now() (string, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var all []string
	for _, name := range slices.Sorted(maps.Keys(o.services)) {
		for _, instance := range o.services[name] {
			all = append(all, fmt.Sprint(name, ":", instance.Port))
		}
	}
	return strings.Join(all, " "), o.complete
}

var eventually = await.Poll{Within: 2 * time.Minute, Every: 20 * time.Millisecond}.Must

func TestAllPagesAreReadAndOnlyImportedServicesAreSubscribed(t *testing.T) {
	s := &script{services: []string{"a1", "b", "a2", "c", "a3"}}
	if got, complete := observe(t, s.open(t, faults{}, "a*")).now(); got != "a1:1 a2:1 a3:1" || !complete {
		t.Errorf("got %q, complete: %t", got, complete)
	}
}

func TestPlantedFirstPageAsTheWholeListIsFound(t *testing.T) {
	suite.Planted(t)
	s := &script{services: []string{"a", "b", "c"}}
	if got, _ := observe(t, s.open(t, faults{firstPageOnly: true})).now(); got == "a:1 b:1 c:1" {
		t.Error("not found")
	}
}

func TestTheContentIsIncompleteUntilThePagesStopShifting(t *testing.T) {
	var steady atomic.Bool
	s := &script{services: []string{"a", "b", "c"}, answer: func(_ *script, kind string, _ object) object {
		if kind == "ServiceListRequest" && !steady.Load() {
			return object{"resultCode": 200, "count": 4, "serviceNames": []string{"a", "b"}}
		}
		return nil
	}}
	o := observe(t, s.open(t, faults{}))
	if got, complete := o.now(); got != "a:1 b:1" || complete {
		t.Errorf("got %q, complete: %t", got, complete)
	}
	steady.Store(true)
	o.wait(t, "a complete content", func() bool { return o.complete && len(o.services) == 3 })
}

func TestTLSAppliesToBothPorts(t *testing.T) {
	c := (&script{secure: true}).open(t, faults{})
	if got, err := c.Read(t.Context(), "a"); err != nil || len(got) != 1 {
		t.Errorf("got %v, %v, want one instance", got, err)
	}
}

func TestAResponseDoesNotUndoAPushThatOvertookIt(t *testing.T) {
	s := &script{services: []string{"a"}, answer: func(s *script, kind string, _ object) object {
		if kind == "SubscribeServiceRequest" {
			s.push("NotifySubscriberRequest", service("a", 2))
		}
		return nil
	}}
	if got, _ := observe(t, s.open(t, faults{})).now(); got != "a:2" {
		t.Errorf("got %q, want a:2", got)
	}
}

func TestTheServersRequestsAreAnswered(t *testing.T) {
	s := &script{services: []string{"a"}}
	o := observe(t, s.open(t, faults{}))
	for _, kind := range []string{"ClientDetection", "NotifySubscriber"} {
		if got := s.push(kind+"Request", service("a", 2)); got != kind+"Response" {
			t.Errorf("got %q for a %sRequest", got, kind)
		}
	}
	s.push("ConnectResetRequest", object{})
	o.wait(t, "the end of the watch", func() bool { return errors.Is(o.err, source.ErrLost) })
}

func TestRequestsAreRepeatedWhileTheServerIsNotReadyForThem(t *testing.T) {
	var checks, subscriptions atomic.Int32
	s := &script{services: []string{"a"}, answer: func(_ *script, kind string, _ object) object {
		switch {
		case kind == "HealthCheckRequest" && checks.Add(1) < 3:
			return failure(codeUnregistered)
		case kind == "SubscribeServiceRequest" && subscriptions.Add(1) < 3:
			return failure(codeOverloaded)
		}
		return nil
	}}
	if got, _ := observe(t, s.open(t, faults{})).now(); got != "a:1" {
		t.Errorf("got %q, want a:1", got)
	}
}

func TestANameThatTheServerRefusesDoesNotStopTheOthers(t *testing.T) {
	s := &script{services: []string{"a b", "c"}, answer: func(_ *script, _ string, request object) object {
		if request["serviceName"] == "a b" {
			return failure(codeInvalid)
		}
		return nil
	}}
	if got, _ := observe(t, s.open(t, faults{})).now(); got != "a b:0 c:1" {
		t.Errorf("got %q, want a bad entry and c:1", got)
	}
}

func TestARefusedTokenIsReplaced(t *testing.T) {
	c := (&script{answer: func(s *script, kind string, _ object) object {
		if kind == "ServiceQueryRequest" && s.logins.Load() < 2 {
			return failure(codeForbidden)
		}
		return nil
	}}).open(t, faults{})
	c.conn.Pace = registry.Pace(loginAtMost)
	if got, err := c.Read(t.Context(), "a"); err != nil || len(got) != 1 {
		t.Errorf("got %v, %v, want one instance", got, err)
	}
}

func TestARefusalIsNeitherALossNorAnEmptyListNorNamesTheUser(t *testing.T) {
	s := &script{answer: func(_ *script, kind string, _ object) object {
		if kind == "ServiceListRequest" {
			return failure(codeForbidden)
		}
		return nil
	}}
	o := observe(t, s.open(t, faults{}))
	if o.whole || errors.Is(o.err, source.ErrLost) || strings.Contains(o.err.Error(), "reader-name") {
		t.Errorf("got %v, with content: %t", o.err, o.whole)
	}
}
