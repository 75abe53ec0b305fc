package sidecar

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	extproc "github.com/envoyproxy/go-control-plane/envoy/service/ext_proc/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/structpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

// owner returns a guard that owns the shards 0 and 1 for the rest of the test.
func owner(t *testing.T) *guard.Guard {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	cells := []string{"rz01.hz-a"}
	hop, err := permit.NewHop(permit.HopConfig{Holder: permitpb.Holder_HOLDER_RELAY, Center: "hz-a", Clock: stoppedClock{}})
	must(err)
	hop.Granted(&permit.Permit{Asked: stoppedClock{}.Now(), Holds: time.Minute, Revision: 1, Maps: []*permitpb.Map{{
		Unitization: "users", Shards: 2, Epoch: 1, Keep: true, Ranges: []*permitpb.Range{{To: 1, Unit: "rz01", Cells: cells, Since: 1}},
	}}})
	permits, err := stream.NewServer(stream.ServerConfig{Grantor: hop, Authorize: func(context.Context, *permitpb.Open) error { return nil }})
	must(err)
	server, address := grpc.NewServer(), loopback.Address(t)
	permitpb.RegisterPermitsServer(server, permits)
	go server.Serve(loopback.Listen(t, address))
	t.Cleanup(server.Stop)
	g, err := guard.New(guard.Config{
		Cells: cells, Center: "hz-a", Service: "orders", Name: "test", Relays: []stream.Peer{{Name: "relay", Address: address}}, Drain: 1, Clock: stoppedClock{},
	})
	must(err)
	ended := make(chan error)
	go func() { ended <- g.Run(t.Context()) }()
	t.Cleanup(func() { <-ended })
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if d := g.Admit([]string{"0"}, 0); d.Reason == "" {
			d.Release()
			return g
		}
	}
	t.Fatalf("no permit: %+v", g.Status())
	return nil
}

type stoppedClock struct{}

func (stoppedClock) Now() permit.Instant { return permit.InstantAt(time.Hour, time.Hour) }

// messages are the messages of Envoy for one write.
type messages struct {
	grpc.ServerStream
	left []*extproc.ProcessingRequest
}

func (*messages) Send(*extproc.ProcessingResponse) error { return nil }

func (m *messages) Recv() (next *extproc.ProcessingRequest, _ error) {
	if len(m.left) == 0 {
		return nil, io.EOF
	}
	next, m.left = m.left[0], m.left[1:]
	return next, nil
}

func TestAWriteEndsEarlyOnlyIfItsHandlerIsDone(t *testing.T) {
	headers := func(text string) *corev3.HeaderMap {
		list := &corev3.HeaderMap{}
		for pair := range slices.Chunk(strings.Fields(text), 2) {
			list.Headers = append(list.Headers, &corev3.HeaderValue{Key: pair[0], RawValue: []byte(pair[1])})
		}
		return list
	}
	const application, call = "via_upstream", ":status 200 content-type application/grpc"
	w := newWrites(owner(t), time.Hour, slog.New(slog.DiscardHandler))
	for _, c := range []struct {
		from, response, trailers string
		whole, ends              bool
	}{
		{application, ":status 200 content-length 2", "", false, true},
		{application, ":status 404", "", true, true},
		{application, call, "grpc-status 0", false, true},
		{application, call + " grpc-status 5", "", true, true},
		{"", "", "", false, false},
		{"max_duration_timeout", ":status 200", "", true, false},
		{application, ":status 200", "", false, false},
		{application, ":status 202", "", true, false},
		{application, ":status 504", "", true, false},
		{application, call, "", false, false},
		{application, call, "grpc-status 4", false, false},
	} {
		details, _ := structpb.NewStruct(map[string]any{"response.code_details": c.from})
		all := []*extproc.ProcessingRequest{
			{Request: &extproc.ProcessingRequest_RequestHeaders{RequestHeaders: &extproc.HttpHeaders{Headers: headers("x-pentad-shard 1")}}},
			{
				Request:    &extproc.ProcessingRequest_ResponseHeaders{ResponseHeaders: &extproc.HttpHeaders{Headers: headers(c.response), EndOfStream: c.whole}},
				Attributes: map[string]*structpb.Struct{"envoy.filters.http.ext_proc": details},
			},
			{Request: &extproc.ProcessingRequest_ResponseTrailers{ResponseTrailers: &extproc.HttpTrailers{Trailers: headers(c.trailers)}}},
		}
		before := w.guard.InFlight()
		err := w.Process(&messages{left: all[:1+slices.Index([]string{c.response, c.trailers, ""}, "")]})
		if ended := w.guard.InFlight() == before; err != nil || ended != c.ends {
			t.Errorf("%+v: ended: %t, %v", c, ended, err)
		}
	}
}

func TestOnlyAValidReportOnTheLastAnswerReleasesShards(t *testing.T) {
	j := &jobs{guard: owner(t), sessions: map[string]*session{}}
	earlier, _ := j.renew("a", false)
	last, _ := j.renew("a", false)
	for _, c := range []struct {
		session, answer, stopped, want string
	}{
		{"a", earlier.Answer, "0", "409, 2 held"},
		{"other", last.Answer, "0", "204, 2 held"},
		{"", last.Answer, "0", "400, 2 held"},
		{"a", "", "0", "400, 2 held"},
		{"a", last.Answer, "0,-1", "400, 2 held"},
		{"a", last.Answer, "null", "400, 2 held"},
		{"a", last.Answer, strings.Repeat("0,", maxReport) + "0", "400, 2 held"},
		{"a", last.Answer, "0, 0", "204, 1 held"},
	} {
		w, body := httptest.NewRecorder(), fmt.Sprintf(`{"answer": %q, "stopped": [%s]}`, c.answer, c.stopped)
		withSession(j.release)(w, httptest.NewRequest(http.MethodPost, "/v1/owned?session="+c.session, strings.NewReader(body)))
		if got := fmt.Sprintf("%d, %d held", w.Code, j.guard.InFlight()); got != c.want {
			t.Errorf("%s: %.80s: got %s, want %s", c.session, body, got, c.want)
		}
	}
	for i := 1; i <= maxSessions; i++ {
		if _, err := j.renew(fmt.Sprint(i), false); (err != nil) != (i == maxSessions) {
			t.Errorf("session %d: %v", i+1, err)
		}
	}
}

// checkReport checks that an accepted report means what it means to another parser.
func checkReport(t *testing.T, body string) {
	if strings.Count(body, ":") > 2 {
		return // with a repeated field, the other parser also checks the values that are replaced
	}
	var want struct{ Stopped []*uint16 }
	_, stopped, err := parseReport(strings.NewReader(body))
	if err == nil && (json.Unmarshal([]byte(body), &want) != nil || len(stopped) > len(want.Stopped) ||
		slices.ContainsFunc(want.Stopped, func(shard *uint16) bool { return shard == nil || !stopped[int(*shard)] })) {
		t.Fatalf("%q: got %v", body, stopped)
	}
}

const goodReport = `{"answer":"a","stopped":[7,16383]}`

func TestDamagedReports(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		body := []byte(goodReport + " ")
		body[random.IntN(len(body))] = byte(random.IntN(128))
		checkReport(t, string(body))
	}
}

func FuzzReport(f *testing.F) {
	f.Add(goodReport)
	f.Fuzz(checkReport)
}

func TestOnlyTheUsersOfTheWorkloadGetShards(t *testing.T) {
	for other := range uint32(2) {
		p := newPlace(t, loopback.Address(t))
		p.config.Certificates, p.config.Users = p.issue(identity.RoleWorkload, "cell/rz01.hz-a"), []uint32{uint32(os.Getuid()) + other}
		p.config.Guard, p.config.Listen.Jobs = &Guard{Service: "orders"}, p.config.Listen.Socket+"-jobs"
		p.sidecar()
		conn, err := net.Dial("unix", p.config.Listen.Jobs)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(conn, "GET /v1/owned?session=a HTTP/1.0\r\n\r\n")
		if got, _ := io.ReadAll(conn); strings.Contains(string(got), `"shards":[],"holdsMs":0`) != (other == 0) {
			t.Errorf("with users %v: got %q", p.config.Users, got)
		}
		_ = conn.Close()
	}
}

func TestASidecarWhoseGuardRefusesEverythingIsNotReady(t *testing.T) {
	g, err := guard.New(guard.Config{
		Name: "a", Cells: []string{"rz01.hz-a"}, Center: "hz-a", Service: "orders", Relays: []stream.Peer{{Name: "relay", Address: loopback.Address(t)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := (&Sidecar{inbound: &inbound{guard: g}}).ready(); !strings.Contains(fmt.Sprint(err), `the service "orders"`) {
		t.Errorf("got %v, want an error that names the service", err)
	}
	if err := owner(t).Ready(); err != nil {
		t.Errorf("a guard with a permit: %v", err)
	}
}

func TestAGuardThatCannotWorkIsRefused(t *testing.T) {
	for want, change := range map[string]func(*Config){
		"guard.service":          func(c *Config) { c.Guard.Service = "" },
		"guard.writeLimit: 0s":   func(c *Config) { c.Guard.WriteLimit.Duration = 0 },
		"guard.writeLimit: 1m0s": func(c *Config) { c.Guard.WriteLimit.Duration = time.Minute },
		"with listen.jobs":       func(c *Config) { c.Guard, c.Listen.Jobs = nil, c.Listen.Socket+"-jobs" },
		"must differ":            func(c *Config) { c.Listen.Jobs = c.Listen.Socket },
		"must be for a cell":     func(*Config) {},
	} {
		config := newPlace(t, loopback.Address(t)).config
		config.Guard = &Guard{Service: "orders", WriteLimit: metav1.Duration{Duration: time.Second}}
		change(&config)
		err := config.Validate()
		if err == nil {
			_, err = New(config, slog.New(slog.DiscardHandler))
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAnApplicationThatOtherMachinesReachIsReported(t *testing.T) {
	if _, err := os.Stat("/proc/net/tcp"); err != nil {
		t.Skipf("only Linux has a table of its sockets: %v", err)
	}
	for host, want := range map[string]int{"127.0.0.1": 0, "": 1} {
		listener, err := net.Listen("tcp", host+":0")
		if err != nil {
			t.Fatal(err)
		}
		in := &inbound{ports: map[uint16]int{uint16(listener.Addr().(*net.TCPAddr).Port): 1}}
		if got := in.exposures(); len(got) != want {
			t.Errorf("%s: got %q", listener.Addr(), got)
		}
		_ = listener.Close()
	}
}
