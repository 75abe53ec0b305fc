package sidecar

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/websocket"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/internal/foundation/errorpage"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/unitization/guard"
)

// web is an instance that takes requests. Its program is idle, and a server in the test's process answers for it.
type web struct {
	*running
	address string
	// sick makes the health check fail.
	sick atomic.Bool
}

func (u *unit) web(cell string, run Run, handler http.HandlerFunc) *web {
	w := &web{address: loopback.Address(u)}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(response http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" {
			handler(response, r)
		} else if w.sick.Load() {
			response.WriteHeader(http.StatusInternalServerError)
		}
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	u.Cleanup(server.Close)

	run.Listen, run.Target, run.Health = w.address, server.Listener.Addr().String(), "/healthz"
	run.StopTimeout.Duration = max(run.StopTimeout.Duration, 500*time.Millisecond)
	w.running = u.run(u.configFor(cell, run), u.daemon(run.Instance))
	return w
}

// activeWeb returns a ready instance in a new unit.
func activeWeb(t *testing.T, handler http.HandlerFunc) *web {
	t.Parallel()
	return newUnit(t).web(east, Run{When: Active, Instance: "e1"}, handler).ready()
}

func (w *web) ready() *web {
	w.Helper()
	eventually(w, "the instance is ready", func() bool { return w.send(nil, http.MethodGet, "/.pentad/ready", nil).code == http.StatusOK })
	return w
}

// reply is a response with its body. After an error, the body is that error.
type reply struct {
	code   int
	header http.Header
	body   string
}

func clientOf(t *testing.T, http2 bool) *http.Client {
	transport := &http.Transport{Protocols: new(http.Protocols), DisableCompression: true, ExpectContinueTimeout: patience}
	transport.Protocols.SetHTTP1(!http2)
	transport.Protocols.SetUnencryptedHTTP2(http2)
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: patience}
}

// send sends a request with pairs of header names and values. client may be nil.
func (w *web) send(client *http.Client, method, path string, body io.Reader, headers ...string) reply {
	if client == nil {
		client = clientOf(w.T, false)
	}
	r, _ := http.NewRequestWithContext(w.Context(), method, "http://"+w.address+path, body)
	r.Host = "shop.example"
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}

	response, err := client.Do(r)
	if err != nil {
		return reply{body: err.Error()}
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	if err != nil {
		return reply{body: err.Error()}
	}
	return reply{response.StatusCode, response.Header, string(text)}
}

func (w *web) post(body string) reply {
	return w.send(nil, http.MethodPost, "/", strings.NewReader(body))
}

// hold starts a request, and returns when it waits at the instance.
func (w *web) hold(request func() reply) <-chan reply {
	w.Helper()
	before, result := w.status().Held, make(chan reply, 1)
	go func() { result <- request() }()
	eventually(w, "the request waits", func() bool { return w.status().Held > before })
	return result
}

// echoAs answers with a name and the request's body.
func echoAs(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s: %s", name, body)
	}
}

func TestTheProxyChangesAsLittleAsItCan(t *testing.T) {
	w := activeWeb(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Content-Type"] = nil
		w.Header().Set("X-Pentad-Reason", "WRONG_CELL")
		w.WriteHeader(http.StatusTeapot)
		fmt.Fprintf(w, "<html> %s %s %s %q %q ", r.Method, r.Host, r.RequestURI, r.Header["X-Forwarded-For"], r.Header["Accept-Encoding"])
		_, _ = io.Copy(w, r.Body)
	})

	const path = "/a%2Fb//../c?x=1;y=%zz"
	for _, http2 := range []bool{false, true} {
		got := w.send(clientOf(t, http2), http.MethodPut, path, strings.NewReader("body"), "X-Forwarded-For", "192.0.2.1")
		if want := `<html> PUT shop.example ` + path + ` ["192.0.2.1"] [] body`; got.code != http.StatusTeapot || got.body != want {
			t.Errorf("HTTP/2 %t: got %d %q, want %q", http2, got.code, got.body, want)
		}
		if got.header.Get("Content-Type") != "" || got.header.Get("X-Pentad-Reason") != "" {
			t.Errorf("HTTP/2 %t: got %v, want neither a guessed type nor a reason that makes callers send the request again", http2, got.header)
		}
	}
}

func TestALargeUploadPasses(t *testing.T) {
	digest := func(r io.Reader) string {
		sum := sha256.New()
		n, err := io.Copy(sum, r)
		return fmt.Sprintf("%d %x %v", n, sum.Sum(nil), err)
	}
	upload := func() io.Reader { return io.LimitReader(rand.NewChaCha8([32]byte{}), 64<<20) }
	w := activeWeb(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, digest(r.Body)) })

	want := digest(upload())
	for _, http2 := range []bool{false, true} {
		if got := w.send(clientOf(t, http2), http.MethodPost, "/", upload(), "Expect", "100-continue"); got.body != want {
			t.Errorf("HTTP/2 %t: got %+v, want %q", http2, got, want)
		}
	}
}

func TestAProgramMayAnswerWhileItReads(t *testing.T) {
	w := activeWeb(t, func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).EnableFullDuplex()
		_, _ = io.Copy(w, r.Body)
	})

	client, body := clientOf(t, false), strings.Repeat("0123456789", 1<<20)
	for range 2 {
		if got := w.send(client, http.MethodPost, "/", strings.NewReader(body)); got.body != body {
			t.Fatalf("got %d with %d bytes: %.100s", got.code, len(got.body), got.body)
		}
	}
}

func TestAnUploadThatAwaitsPermissionIsRefusedAtOnce(t *testing.T) {
	t.Parallel()
	standby := newUnit(t).web(west, Run{When: Active, Instance: "w1"}, nil).ready()

	for _, length := range []string{"Content-Length: 2000000", "Transfer-Encoding: chunked"} {
		conn, err := net.Dial("tcp", standby.address)
		standby.must(err)
		defer conn.Close()
		standby.must(conn.SetDeadline(time.Now().Add(patience / 10)))

		fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: shop\r\nExpect: 100-continue\r\n%s\r\n\r\n", length)
		if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(line, "421") {
			t.Errorf("%s: got %q, %v, want 421", length, line, err)
		}
	}
}

func TestGRPCPassesAndItsStreamsEndInAFreeze(t *testing.T) {
	server := grpc.NewServer()
	healthpb.RegisterHealthServer(server, health.NewServer())
	w := activeWeb(t, server.ServeHTTP)

	conn, err := grpc.NewClient(w.address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	w.must(err)
	defer conn.Close()
	client := healthpb.NewHealthClient(conn)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()

	if got, err := client.Check(ctx, &healthpb.HealthCheckRequest{}); got.GetStatus() != healthpb.HealthCheckResponse_SERVING {
		t.Errorf("a unary call: got %v, %v", got, err)
	}
	if _, err := client.Check(ctx, &healthpb.HealthCheckRequest{Service: "other"}); status.Code(err) != codes.NotFound {
		t.Errorf("got %v, want the program's NOT_FOUND", err)
	}

	watch, err := client.Watch(ctx, &healthpb.HealthCheckRequest{})
	w.must(err)
	_, err = watch.Recv()
	w.must(err)

	w.freeze()
	if _, err := watch.Recv(); status.Code(err) != codes.Aborted {
		t.Errorf("the stream has ended with %v, want ABORTED", err)
	}
	eventually(t, "east is drained", w.drained)

	w.openIn(west)
	_, err = client.Check(ctx, &healthpb.HealthCheckRequest{})
	if got, ok := guard.RefusalOf(err); !ok || got.Cell != west {
		t.Errorf("after the move: got %v, want a refusal that names the new cell", err)
	}
}

func TestAWebSocketPassesAndEndsInAFreeze(t *testing.T) {
	w := activeWeb(t, websocket.Handler(func(c *websocket.Conn) { _, _ = io.Copy(c, c) }).ServeHTTP)
	conn, err := websocket.Dial("ws://"+w.address, "", "http://shop.example")
	w.must(err)
	defer conn.Close()
	w.must(conn.SetDeadline(time.Now().Add(patience)))

	var got string
	w.must(websocket.Message.Send(conn, "hello"))
	if err := websocket.Message.Receive(conn, &got); got != "hello" {
		t.Fatalf("got %q, %v", got, err)
	}

	w.freeze()
	if err := websocket.Message.Receive(conn, &got); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want the end", err)
	}
	eventually(t, "east is drained", w.drained)
}

func TestAFreezeWaitsForAChunkedResponse(t *testing.T) {
	finish := make(chan struct{})
	w := activeWeb(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, "first")
		_ = http.NewResponseController(w).Flush()
		select {
		case <-finish:
			fmt.Fprintln(w, "last")
		case <-r.Context().Done():
		}
	})

	response, err := clientOf(t, false).Get("http://" + w.address)
	w.must(err)
	defer response.Body.Close()
	body := bufio.NewReader(response.Body)
	_, err = body.ReadString('\n')
	w.must(err)

	w.freeze()
	w.awaitState("finishing its requests")
	time.Sleep(3500 * time.Millisecond) // by then, a freeze has ended streams and reads
	if w.drained() || w.journal() != "start e1" {
		t.Fatalf("during the response: drained: %t, journal: %q", w.drained(), w.journal())
	}

	close(finish)
	if rest, err := io.ReadAll(body); string(rest) != "last\n" || err != nil {
		t.Errorf("got %q, %v", rest, err)
	}
	eventually(t, "east is drained", w.drained)
}

func TestRequestsWaitThroughAMove(t *testing.T) {
	old := activeWeb(t, func(http.ResponseWriter, *http.Request) { t.Error("the old program has seen a request") })
	next := old.web(west, Run{When: Active, Instance: "w1"}, echoAs("w1")).ready()
	next.sick.Store(true)

	old.freeze()
	eventually(t, "east is drained", old.drained)
	early := old.hold(func() reply { return old.post("early") })

	old.openIn(west)
	if got := <-early; got.code != http.StatusMisdirectedRequest || got.header.Get(guard.HeaderCell) != west {
		t.Errorf("the old cell: got %+v, want 421 with the new cell", got)
	}

	next.awaitState("running")
	late := next.hold(func() reply { return next.post("late") })
	next.ready().sick.Store(false)
	if got := <-late; got.body != "w1: late" {
		t.Errorf("the new cell: got %+v", got)
	}
}

func TestAnUploadThatWaitsDoesNotStopOthersOnItsConnection(t *testing.T) {
	reading, finish := make(chan struct{}), make(chan struct{})
	w := activeWeb(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			<-finish
			return
		}
		echoAs("e1")(w, r)
	})
	defer close(finish)

	client := clientOf(t, true)
	go w.send(client, http.MethodPost, "/slow", endless(reading))
	// The upload has filled all buffers when it takes nothing more.
	for more := true; more; {
		select {
		case <-reading:
		case <-time.After(300 * time.Millisecond):
			more = false
		}
	}

	if got := w.send(client, http.MethodPost, "/", strings.NewReader(strings.Repeat("x", 100_000))); got.code != http.StatusOK {
		t.Errorf("got %d %.100s", got.code, got.body)
	}
}

// endless is a body without an end. It signals each read to a receiver that waits.
type endless chan struct{}

func (e endless) Read(p []byte) (int, error) {
	select {
	case e <- struct{}{}:
	default:
	}
	return len(p), nil
}

func TestARequestThatTheProgramHasSeenIsNotSentAgain(t *testing.T) {
	var seen atomic.Int32
	w := activeWeb(t, func(_ http.ResponseWriter, r *http.Request) {
		if len(r.TransferEncoding) > 0 {
			t.Errorf("a %s has the encoding %v", r.Method, r.TransferEncoding)
		}
		if r.URL.Path == "/crash" {
			seen.Add(1)
			panic(http.ErrAbortHandler)
		}
	})

	for _, method := range []string{http.MethodPost, http.MethodGet} {
		w.post("leaves an idle connection to the program")
		got := w.send(nil, method, "/crash", nil, "Accept", errorpage.BrowserAccepts)
		if n := seen.Swap(0); n != 1 || got.code != http.StatusBadGateway || got.body != errorpage.HTML || got.header.Get("Retry-After") != "" {
			t.Errorf("%s: the program has seen it %d times, and the browser got %d %v", method, n, got.code, got.header)
		}
	}
}

func TestOtherInstancesPassRequestsToTheSingleProgram(t *testing.T) {
	u := newUnitForSingle(t)
	holder := u.web(east, Run{When: Single, Instance: "e1"}, echoAs("e1")).ready()
	u.awaitJournal("start e1")
	other := u.web(east, Run{When: Single, Instance: "e2"}, echoAs("e2")).ready()
	if got := other.post("first"); got.body != "e1: first" {
		t.Errorf("got %+v", got)
	}

	holder.signals <- syscall.SIGKILL
	holder.wantExit(137)
	if got := other.post("second"); got.body != "e2: second" {
		t.Errorf("after the holder's end: got %+v", got)
	}
}

func TestRequestsAreNotPassedToAHolderInTheOldCell(t *testing.T) {
	u := newUnitForSingle(t)
	old := httptest.NewServer(echoAs("old"))
	defer old.Close()
	u.locked(func() {
		u.lease = &leasepb.Lease{Job: "shop", Cell: west, Instance: "w1", Address: old.Listener.Addr().String(), Session: "s", Version: []byte{1}}
	})

	next := u.web(east, Run{When: Single, Instance: "e1"}, echoAs("e1")).ready()
	next.awaitState("instance w1 in cell rz01.west has the lease")
	result := next.hold(func() reply { return next.post("hello") })

	u.locked(func() { u.lease = nil })
	if got := <-result; got.body != "e1: hello" {
		t.Errorf("got %+v", got)
	}
}

// agent returns the address of an agent, and a function that waits for a state of its only instance.
func (u *unit) agent() (address string, await func(state string)) {
	own, err := identity.Load(u.issue(identity.RoleAgent, "east"))
	u.must(err)

	var last atomic.Value
	server := &http.Server{TLSConfig: own.Server(identity.RoleWorkload)}
	server.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		instance := struct{ State string }{State: r.Method}
		_ = json.NewDecoder(r.Body).Decode(&instance) // a DELETE has no body
		last.Store(instance.State)
	})
	address = loopback.Address(u)
	listener := loopback.Listen(u, address)
	go func() { _ = server.ServeTLS(listener, "", "") }() // it ends with the test
	u.Cleanup(func() { _ = server.Close() })

	return address, func(state string) {
		u.Helper()
		eventually(u, "the agent has "+state, func() bool { return last.Load() == state })
	}
}

func TestTheRegistrationFollowsTheProgram(t *testing.T) {
	t.Parallel()
	u := newUnit(t)
	agent, await := u.agent()
	began, finish := make(chan struct{}), make(chan struct{})
	run := Run{When: Active, Instance: "w1", Agent: agent}
	run.StopTimeout.Duration = patience
	w := u.web(west, run, func(http.ResponseWriter, *http.Request) {
		close(began)
		<-finish
	})
	await("Ready")

	u.openIn(west)
	w.awaitState("running")
	result := make(chan reply)
	go func() { result <- w.post("slow") }()
	<-began

	w.sick.Store(true)
	await("Unhealthy")
	w.sick.Store(false)
	await("Ready")

	w.stop()
	await("Draining")
	u.awaitJournal("start w1")
	close(finish)
	if got := <-result; got.code != http.StatusOK {
		t.Errorf("the request in progress got %+v", got)
	}
	w.wantExit(0)
	await(http.MethodDelete)
}

func TestAProgramThatHasCrashedStaysListedAsUnhealthy(t *testing.T) {
	u := newUnit(t)
	agent, await := u.agent()
	w := u.web(east, Run{Instance: "e1", Agent: agent}, nil)
	await("Ready")

	w.signals <- syscall.SIGKILL
	w.wantExit(137)
	await("Unhealthy")
}

func TestAnInstanceOfAUnitWithoutAStoreIsUnhealthy(t *testing.T) {
	t.Parallel()
	u := newUnit(t)
	u.locked(func() { u.storeless = true })
	w := u.web(east, Run{Instance: "e1"}, nil)

	eventually(t, "the status has the problem", func() bool { return strings.Contains(fmt.Sprint(w.status().Problems), "has no Store") })
}
