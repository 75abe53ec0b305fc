package guard

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/internal/foundation/errorpage"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/shed"
)

const holdFor = 30 * time.Second

// holding is a guard with hold, in front of a handler that returns the request's body.
type holding struct {
	*bench
	handler http.Handler
	// served counts the requests that the handler has seen.
	served  atomic.Int64
	unready atomic.Bool
}

func newHolding(t *testing.T, first *permitpb.Map) *holding {
	h := &holding{}
	h.bench = newBench(t, func(c *Config) {
		c.Observer = nil
		c.Ready = func() error {
			if h.unready.Load() {
				return errors.New("the program is starting")
			}
			return nil
		}
	})

	all := rules()
	all.Rules[0].HoldMs = uint32(holdFor.Milliseconds())
	all.Rules[0].Services[0].Reads = []string{"GET /read"}
	h.takeRules(all)
	h.grant(1, first)

	h.handler = h.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.served.Add(1)
		_, _ = io.Copy(w, r.Body)
	}))
	return h
}

func order(body string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/orders", strings.NewReader(body))
	r.Header.Set(HeaderShard, "7")
	return r
}

func lookup() *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/read", nil)
	r.Header.Set(HeaderShard, "7")
	return r
}

// begin starts a request in a bubble of synctest.
func (h *holding) begin(r *http.Request) <-chan *httptest.ResponseRecorder {
	answer := make(chan *httptest.ResponseRecorder, 1)
	go func() {
		w := httptest.NewRecorder()
		h.handler.ServeHTTP(w, r)
		answer <- w
	}()
	return answer
}

func (h *holding) wantHeld(t *testing.T, want int) {
	t.Helper()
	synctest.Wait()
	if got := h.Held(); got != want || h.InFlight() != 0 {
		t.Fatalf("%d requests wait and %d are in flight, want %d and 0", got, h.InFlight(), want)
	}
}

func wantRefusal(t *testing.T, w *httptest.ResponseRecorder, code int, reason Reason) {
	t.Helper()
	if w.Code != code || w.Header().Get(headerReason) != string(reason) || w.Header().Get("Retry-After") == "" {
		t.Errorf("got %d with %v, want %d with %s and Retry-After", w.Code, w.Header(), code, reason)
	}
}

func TestAHeldRequestIsSentToTheNewCellUnseen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, users(2, frozen))
		answer := h.begin(order("hello"))
		h.wantHeld(t, 1)
		if closed := h.closed(); len(closed) != 1 {
			t.Errorf("acknowledged %v, want the freeze", closed)
		}

		h.grant(2, users(3, moved))
		w := <-answer
		wantRefusal(t, w, http.StatusMisdirectedRequest, WrongCell)
		if cell := w.Header().Get(HeaderCell); cell != "rz01.sh-a" || h.served.Load() != 0 {
			t.Errorf("the refusal names %q, and the handler has seen %d requests", cell, h.served.Load())
		}
		h.wantHeld(t, 0)
	})
}

func TestAHeldRequestIsServedOnceAfterAnAbort(t *testing.T) {
	unknownLength := order("hello")
	unknownLength.ContentLength = -1
	large := strings.Repeat("x", maxHeldBody+1)

	for _, c := range []struct {
		request *http.Request
		want    string
	}{{order(""), ""}, {order("hello"), "hello"}, {unknownLength, "hello"}, {order(large), large}} {
		synctest.Test(t, func(t *testing.T) {
			h := newHolding(t, users(2, frozen))
			answer := h.begin(c.request)
			h.wantHeld(t, 1)

			h.grant(2, users(3, nil))
			if w := <-answer; w.Code != http.StatusOK || w.Body.String() != c.want || h.served.Load() != 1 {
				t.Errorf("got %d with %d bytes after %d calls, want 200 with %d bytes", w.Code, w.Body.Len(), h.served.Load(), len(c.want))
			}
			h.wantHeld(t, 0)
		})
	}
}

func TestTheNewCellHoldsReadsAndWritesUntilItIsReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, users(2, func(r *permitpb.Range) { r.Cells, r.Frozen = nil, true }))
		h.unready.Store(true)
		writing, reading := h.begin(order("hello")), h.begin(lookup())
		h.wantHeld(t, 2)

		h.grant(2, users(3, nil))
		h.wantHeld(t, 2)

		h.unready.Store(false)
		h.Recheck()
		if w, r := <-writing, <-reading; w.Code != http.StatusOK || r.Code != http.StatusOK {
			t.Errorf("the write got %d, and the read %d", w.Code, r.Code)
		}
	})
}

func TestAReadIsSentAwayOnlyIfTheProgramDoesNotRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, users(3, moved))
		if w := <-h.begin(lookup()); w.Code != http.StatusOK {
			t.Errorf("with a program: got %d", w.Code)
		}

		h.unready.Store(true)
		wantRefusal(t, <-h.begin(lookup()), http.StatusMisdirectedRequest, WrongCell)
	})
}

func TestARequestWaitsNoLongerThanTheHoldOrItsCaller(t *testing.T) {
	for _, c := range []struct {
		header, value  string
		deadline, want time.Duration
	}{
		{want: holdFor},
		{header: "x-pentad-timeout-ms", value: "5000", want: 4 * time.Second},
		{header: "x-pentad-timeout-ms", value: "0", want: holdFor},
		{header: "x-pentad-timeout-ms", value: "-1", want: holdFor},
		{header: "grpc-timeout", value: "10S", want: 8 * time.Second},
		{header: "grpc-timeout", value: "99999999M", want: holdFor},
		{header: "grpc-timeout", value: "S", want: holdFor},
		{header: "grpc-timeout", value: "10S", deadline: time.Second, want: 800 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			h, r := newHolding(t, users(2, frozen)), order("hello")
			r.Header.Set(c.header, c.value)
			if c.deadline > 0 {
				ctx, cancel := context.WithTimeout(r.Context(), c.deadline)
				defer cancel()
				r = r.WithContext(ctx)
			}

			began := time.Now()
			wantRefusal(t, <-h.begin(r), http.StatusConflict, Frozen)
			if got := time.Since(began); got != c.want {
				t.Errorf("%+v: waited %s", c, got)
			}
		})
	}
}

func TestAProgramThatNeverGetsReadyGives503(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, users(1, nil))
		h.unready.Store(true)

		w := <-h.begin(order("hello"))
		wantRefusal(t, w, http.StatusServiceUnavailable, NotReady)
		if !strings.Contains(w.Body.String(), "the program is starting") {
			t.Errorf("got %s, want the cause", w.Body)
		}
	})
}

func TestAFullWaitingRoomRefusesAtOnceAndEmptiesGradually(t *testing.T) {
	for fits, body := range map[int]string{maxHeld: "", maxHeldBytes / maxHeldBody: strings.Repeat("x", maxHeldBody)} {
		synctest.Test(t, func(t *testing.T) {
			h, began := newHolding(t, users(2, frozen)), time.Now()
			var all sync.WaitGroup
			for range fits {
				all.Go(func() { <-h.begin(order(body)) })
			}
			h.wantHeld(t, fits)

			wantRefusal(t, <-h.begin(order("x")), http.StatusConflict, Frozen)
			h.grant(2, users(3, nil))
			h.wantHeld(t, fits-releasedAtOnce)

			all.Wait()
			want := time.Duration(fits-releasedAtOnce) * time.Second / releasedPerSecond
			if got := time.Since(began).Round(time.Millisecond); got != want || h.served.Load() != int64(fits) {
				t.Errorf("served %d requests in %s, want %d in %s", h.served.Load(), got, fits, want)
			}
		})
	}
}

func TestAHeldRequestOfACallerThatHasLeftIsNotServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, users(2, frozen))
		ctx, leave := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for range 2 * releasedAtOnce {
			all.Go(func() { <-h.begin(order("hello").WithContext(ctx)) })
		}
		h.wantHeld(t, 2*releasedAtOnce)

		h.grant(2, users(3, nil))
		h.wantHeld(t, releasedAtOnce)
		leave()
		all.Wait()
		if got := h.served.Load(); got != releasedAtOnce {
			t.Errorf("served %d requests, want only the %d whose caller still waited", got, releasedAtOnce)
		}
	})
}

func TestAClosedConnectionEndsTheWait(t *testing.T) {
	h := newHolding(t, users(2, frozen))
	server := httptest.NewServer(h.handler)
	defer server.Close()

	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	r, _ := http.NewRequestWithContext(ctx, http.MethodPost, server.URL, strings.NewReader("hello"))
	r.Header.Set(HeaderShard, "7")
	go func() { _, _ = server.Client().Do(r) }() // the test cancels it
	eventually(t, "the request waits", func() bool { return h.Held() == 1 })

	leave()
	if took := eventually(t, "the request is gone", func() bool { return h.Held() == 0 }); took > holdFor/2 {
		t.Errorf("it has stayed for %s", took)
	}
}

func TestAProgramsCallersGet503WithoutAPermit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, users(1, nil))
		h.drain()
		wantRefusal(t, <-h.begin(order("hello")), http.StatusServiceUnavailable, NoPermit)
	})
}

func TestAGuardThatStopsHoldsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, began := newHolding(t, users(2, frozen)), time.Now()
		answer := h.begin(order("hello"))
		h.wantHeld(t, 1)

		h.drain()
		wantRefusal(t, <-answer, http.StatusConflict, Frozen)
		if waited := time.Since(began); waited != 0 {
			t.Errorf("waited %s", waited)
		}
	})
}

func TestAHeldRequestLeavesItsPlaceInTheLimitToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, users(2, frozen))
		limiter, err := shed.New(shed.Config{InitialLimit: 1})
		if err != nil {
			t.Fatal(err)
		}
		h.handler = limiter.Handler(h.handler)

		held := h.begin(order("hello"))
		h.wantHeld(t, 1)
		if w := <-h.begin(lookup()); w.Code != http.StatusOK {
			t.Errorf("a read got %d", w.Code)
		}
		<-held
	})
}

func TestAUnaryCallIsHeld(t *testing.T) {
	for want, after := range map[Reason]*permitpb.Map{"": users(3, nil), WrongCell: users(3, moved), Frozen: users(2, frozen)} {
		synctest.Test(t, func(t *testing.T) {
			h := newHolding(t, users(2, frozen))
			ctx, cancel := context.WithTimeout(metadata.NewIncomingContext(t.Context(), metadata.Pairs(HeaderShard, "7")), time.Second)
			defer cancel()

			result := make(chan error)
			go func() {
				handler := func(context.Context, any) (any, error) { return nil, nil }
				_, err := h.UnaryServerInterceptor()(ctx, wrapperspb.String("m"), &grpc.UnaryServerInfo{FullMethod: write}, handler)
				result <- err
			}()
			h.wantHeld(t, 1)

			h.grant(2, after)
			if got := refusedFor(t, <-result); got != want || ctx.Err() != nil {
				t.Errorf("got %q, want %q before the deadline (%v)", got, want, ctx.Err())
			}
		})
	}
}

func TestOnlyBrowsersGetThePage(t *testing.T) {
	const firefox = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"
	for _, c := range []struct{ accept, shard, want string }{
		{firefox, "30", errorpage.ContentType},
		{firefox, "no shard", "application/json"}, // trying again doesn't help
		{"text/html, image/gif, image/jpeg, */*; q=0.2", "30", "application/json"},
		{"", "30", "application/json"},
	} {
		w, r := httptest.NewRecorder(), order("hello")
		r.Header.Set("Accept", c.accept)
		r.Header.Set(HeaderShard, c.shard)
		newHolding(t, users(1, nil)).handler.ServeHTTP(w, r)

		isPage := w.Body.String() == errorpage.HTML
		if got := w.Header().Get("Content-Type"); got != c.want || isPage != (c.want == errorpage.ContentType) {
			t.Errorf("%+v: got %s: %s", c, got, w.Body)
		}
	}
}

func TestHandlerRefusesAGRPCCallWithAStatus(t *testing.T) {
	server := httptest.NewUnstartedServer(newHolding(t, users(3, moved)).handler)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	defer server.Close()

	conn, err := grpc.NewClient(server.Listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	err = conn.Invoke(metadata.AppendToOutgoingContext(t.Context(), HeaderShard, "7"), write, wrapperspb.String("m"), wrapperspb.String(""))
	got, ok := RefusalOf(err)
	if !ok || status.Code(err) != codes.FailedPrecondition || got.Reason != WrongCell || got.Cell != "rz01.sh-a" {
		t.Errorf("got %v, want WRONG_CELL with the new cell", err)
	}
}

func TestWithHoldAFreezeEndsSocketsAndEventStreamsAtOnce(t *testing.T) {
	for kind, want := range map[streamKind]bool{writingSocket: true, writingEvents: true, writingStream: false, readingStream: false} {
		h := newHolding(t, users(1, nil))
		ctx, stop := h.follow(t.Context(), []string{"7"}, kind)

		h.grant(2, users(2, frozen))
		if got := hasMoved(ctx); got != want {
			t.Errorf("kind %d has ended: got %t, want %t", kind, got, want)
		}
		stop()
	}
}
