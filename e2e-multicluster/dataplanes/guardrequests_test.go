//go:build linux && e2e

package dataplanes

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/route"
)

// beginRaw sends the head of a request exactly as it is given.
func beginRaw(address, line string, headers ...string) (net.Conn, error) {
	conn, err := net.Dial("tcp", address)
	if err == nil {
		_, err = fmt.Fprintf(conn, "%s HTTP/1.1\r\n%s\r\n\r\n", line, strings.Join(append(headers, "host: orders"), "\r\n"))
	}
	return conn, err
}

// answerOn returns the status, the reason of a refusal and the body, or the error.
func answerOn(conn net.Conn) string {
	_ = conn.SetDeadline(time.Now().Add(patience))
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err.Error()
	}
	body, _ := io.ReadAll(response.Body)
	return fmt.Sprintf("%d %s %s", response.StatusCode, response.Header.Get("x-pentad-reason"), body)
}

func raw(address, line string, headers ...string) string {
	conn, err := beginRaw(address, line, headers...)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	return answerOn(conn)
}

func (c *guardedCell) write(shard string) string {
	return raw(c.http, "POST /orders/place", "x-pentad-shard: "+shard)
}

// beginCall opens a gRPC stream to the cell, and sends one message.
func (c *guardedCell) beginCall(ctx context.Context, method, shard string) (grpc.ClientStream, error) {
	conn, err := grpc.NewClient(c.grpc, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	call, err := conn.NewStream(metadata.AppendToOutgoingContext(ctx, guard.HeaderShard, shard),
		&grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/shop.Pay/"+method)
	if err == nil {
		_ = call.SendMsg(wrapperspb.String("")) // RecvMsg returns the error
	}
	return call, err
}

// finishCall returns the unit that answers.
func finishCall(call grpc.ClientStream, err error) (string, error) {
	if err != nil {
		return "", err
	}
	_ = call.CloseSend()
	var unit wrapperspb.StringValue
	err = call.RecvMsg(&unit)
	return unit.GetValue(), err
}

const upgrade = "connection: upgrade\r\nupgrade: websocket"

func (s *guardedShop) checkRequests() {
	const own, foreign, refused = "x-pentad-shard: 0", "x-pentad-shard: 20", "421 WRONG_CELL .*cell rz02.hz-a"
	for _, c := range [][]string{
		{"200  rz01", "POST /orders/place", own, "x-pentad-deadline: 1"},
		{"200  read", "GET /orders/7?q=a%2Fb", "x-pentad-deadline: 1"},
		{"200  read", "GET /orders//x/../7"},
		{"200  read", "GET /orders" + strings.Repeat("/7/long", 35)},
		{refused, "POST /orders/place", foreign},
		{refused, "GET /orders/7/files/../cancel", foreign},
		{refused, "GET /orders/7/files/%2e%2e/cancel", foreign},
		{refused, "GET /orders/7", foreign, "X-HTTP-Method-Override: DELETE"},
		{"400 BAD_SHARD", "POST /orders/place"},
		{"400 BAD_SHARD", "POST /orders/place", own, foreign},
		{"400 BAD_SHARD", "POST /orders/place", "x-pentad-shard: \xff"},
		{"421  passed on", "POST /orders/pass-on", own},
		{"403", "GET /orders/7", own, upgrade},
		{"403", "GET /orders/feed", own, "connection: upgrade", "upgrade: other"},
		{"403", "CONNECT orders:80", own},
	} {
		s.sees(c[0], func() string { return raw(s.old.http, c[1], c[2:]...) })
	}
	for size, want := range map[int]string{16 << 20: "200 rz01 16777216", 16<<20 + 1: "413"} {
		s.sees(want, func() string { return s.post("/orders/place", strings.Repeat("b", size), "x-user-id: 0") })
	}
	s.sees("200 read", func() string { return s.post("/orders/search", "", "x-user-id: 0") })
	s.sees("rz01", func() string { return s.pay("0") })
	s.sees("refused: WRONG_CELL: shard 20 of unitization users, unit rz02 since .*, cell rz02.hz-a", func() string {
		_, err := finishCall(s.old.beginCall(s.ctx, "Now", "20"))
		refusal, _ := guard.RefusalOf(err)
		return fmt.Sprint(refusal, err)
	})
	s.sees(".*Unknown.*Payload Too Large", func() string {
		call, err := s.old.beginCall(s.ctx, "Now", "0")
		s.must(err)
		_ = call.SendMsg(wrapperspb.Bytes(make([]byte, 16<<20)))
		return fmt.Sprint(finishCall(call, nil))
	})
	s.sees(`(?s).*"jobs":\s*\[\s*"billing-\w+"\s*\]\s*}`, func() string { return raw(s.old.status, "GET /status") }) // and no problems
	s.compareReads()
	// Only a response of the application can be late.
	s.sees("200  rz01", func() string { return raw(s.old.http, "POST /orders/linger", own) })
	s.sees("(?s).*\npentad_sidecar_late_writes_total [1-9]", func() string { return raw(s.old.status, "GET /metrics") })
}

// compareReads checks that Envoy and the SDK agree on which requests are reads.
func (s *guardedShop) compareReads() {
	methods, err := route.CompileMethods(guardedReads)
	s.must(err)
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	for range 500 {
		method := pick("GET", "GET", "GET", "POST", "DELETE", "OPTIONS")
		target := pick("/orders", "/orders", "/orders/7/files", "/shop.Pay", "/shop.Stock", "")
		for range 1 + random.IntN(2) {
			target += "/" + pick("7", "search", "files", "Get", "a%20b", "a%2Fb", "a%5cb", "a%252F", "a;b", "*", "a=b,c", ".a~b:c@d-e_", "%E5%BC%A0")
		}
		target += pick("", "", "", "/", "?a=/b", "?_method=PUT", "?a=1&%5Fmethod=PUT")
		got := raw(s.old.http, method+" "+target)
		if want := methods.ReadRequest(method, target, http.Header{}.Values); want != (got == "200  read") {
			s.Errorf("%s %s: got %s, but it is a read: %t", method, target, got, want)
		}
	}
}

func (s *guardedShop) checkWithoutSidecar() {
	call, err := s.old.beginCall(s.ctx, "Get", "0")
	s.must(err)
	s.must(call.RecvMsg(&wrapperspb.StringValue{})) // a read streams in both directions
	s.must(matches(raw(s.old.http, "GET /orders/7"), "200  read"))
	s.sees("503 NO_PERMIT", func() string { return s.old.write("0") })
	s.sees(".*Unavailable.*NO_PERMIT", func() string { return fmt.Sprint(finishCall(s.old.beginCall(s.ctx, "Now", "0"))) })
}

// sendSlowly begins an upload and a gRPC stream. finish completes them, and expects that they are refused.
func (s *guardedShop) sendSlowly(shard string) (finish func()) {
	upload, err := beginRaw(s.old.http, "POST /orders/place", "x-pentad-shard: "+shard, "content-length: 1")
	s.must(err)
	call, err := s.old.beginCall(s.ctx, "Now", shard)
	s.must(err)
	return func() {
		defer upload.Close()
		const refused = ".*(WRONG_CELL|FROZEN|NO_PERMIT)"
		fmt.Fprint(upload, "b")
		s.must(matches(answerOn(upload), refused))
		s.must(matches(fmt.Sprint(finishCall(call, nil)), refused))
	}
}

// openWebSocket opens one that is declared as a read. check tests that it still works.
func (s *guardedShop) openWebSocket() (check func()) {
	conn, err := beginRaw(s.old.http, "GET /orders/feed", upgrade)
	s.must(err)
	s.Cleanup(func() { _ = conn.Close() })
	s.must(matches(answerOn(conn), "101"))
	return func() {
		s.must(conn.SetDeadline(time.Now().Add(patience)))
		fmt.Fprintln(conn, "hello")
		s.must(matches(fmt.Sprint(bufio.NewReader(conn).ReadString('\n')), "hello"))
	}
}
