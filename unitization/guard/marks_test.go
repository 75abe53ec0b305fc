package guard

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/unitization/loadtest"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/shed"
)

// Both keys have the shard 7.
const testMark, testKey, realKey = mark.Prefix + "0123456789abcdef0123456789abcdef", "990007", "120007"

type rulesChange func(*permitpb.RulesResponse)

func stopped(r *permitpb.RulesResponse)    { r.LoadTest = nil }
func preparing(r *permitpb.RulesResponse)  { r.LoadTest.Running = false }
func noShadow(r *permitpb.RulesResponse)   { r.Rules[0].ShadowedUnits = []string{"rz03"} }
func otherChain(r *permitpb.RulesResponse) { r.LoadTest.Services = []string{"catalog"} }

// tested returns rules with a running load test. change may be nil.
func tested(change rulesChange) *permitpb.RulesResponse {
	r := rules()
	r.Rules[0].ReservedPrefix, r.Rules[0].ReservedLength, r.Rules[0].ShadowedUnits = "99", 6, []string{"rz01"}
	r.LoadTest = &permitpb.LoadTest{Uid: "uid", CredentialSha256: mark.Hash(testMark), Services: []string{"orders"}, Running: true}
	if change != nil {
		change(r)
	}
	return r
}

func testedBench(t *testing.T, change rulesChange) *bench {
	b := newBench(t, nil)
	b.takeRules(tested(change))
	b.grant(1, users(1, nil))
	return b
}

func TestEveryEntranceKeepsTestsAndUsersApart(t *testing.T) {
	for name, tt := range map[string]struct {
		change      rulesChange
		keys, mark  string
		write, read Reason
	}{
		"a user":                       {nil, realKey, "", "", ""},
		"a user with the prefix":       {nil, "9900007", "", "", ""},
		"a test":                       {nil, testKey, testMark, "", ""},
		"a lost mark":                  {nil, testKey, "", MarkMissing, MarkMissing},
		"a lost mark after the test":   {stopped, "00" + testKey, "", MarkMissing, MarkMissing},
		"a lost mark and two keys":     {nil, realKey + " " + testKey, "", MarkMissing, MarkMissing},
		"a marked user":                {nil, realKey, testMark, BadMark, BadMark},
		"a mark and two keys":          {nil, testKey + " " + realKey, testMark, BadMark, BadMark},
		"a mark without a key":         {nil, "", testMark, BadMark, ""},
		"the hash as a mark":           {nil, testKey, mark.Hash(testMark), BadMark, BadMark},
		"a stopped test":               {stopped, testKey, testMark, BadMark, BadMark},
		"a test of other services":     {otherChain, testKey, testMark, BadMark, BadMark},
		"no shadow":                    {noShadow, testKey, testMark, NoShadow, ""},
		"no key":                       {nil, "", "", NoKey, ""},
		"no key before the test":       {preparing, "", "", "", ""},
		"no key in other Unitizations": {otherChain, "", "", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			b, keys := testedBench(t, tt.change), strings.Fields(tt.keys)
			handle := func(ctx context.Context, _ any) (any, error) {
				if got := loadtest.Choose(ctx, "", testMark); got != tt.mark {
					t.Errorf("the handler chose for the mark %q, want %q", got, tt.mark)
				}
				return "done", nil
			}
			for method, want := range map[string]Reason{write: tt.write, read: tt.read} {
				ctx := metadata.NewIncomingContext(t.Context(), metadata.MD{HeaderShard: {"7"}, "x-user-id": keys, mark.Header: {tt.mark}})
				_, err := b.UnaryServerInterceptor()(ctx, nil, &grpc.UnaryServerInfo{FullMethod: method}, handle)
				r, w := httptest.NewRequest(http.MethodGet, method, nil), httptest.NewRecorder()
				r.Header = http.Header{"X-Pentad-Shard": {"7"}, "X-User-Id": keys, "X-Pentad-Load-Test": {tt.mark}}
				b.Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = handle(r.Context(), nil) })).ServeHTTP(w, r)
				if refusedFor(t, err) != want || Reason(w.Header().Get(headerReason)) != want || strings.Contains(w.Body.String(), testMark) {
					t.Errorf("%s: got %v over gRPC and %q over HTTP, want %q", method, err, w.Body, want)
				}
			}
			if len(keys) == 1 {
				ctx, d := b.AdmitMessage(t.Context(), tt.keys, tt.mark)
				if d.Release(); d.Reason != tt.write || loadtest.Mark(ctx) != tt.mark {
					t.Errorf("a message: got %q and the mark %q, want %q", d.Reason, loadtest.Mark(ctx), tt.write)
				}
			}
			demand := false
			b.Load(func(int, uint64) { demand = true })
			if b.InFlight() != 0 || demand != (tt.write == "" && tt.mark == "") {
				t.Errorf("%d writes stay in flight; counted as demand: %t", b.InFlight(), demand)
			}
		})
	}
}

func TestWritersWithoutKeysKeepAGuardOutOfTests(t *testing.T) {
	b := testedBench(t, preparing)
	reports := func(when, want string) {
		t.Helper()
		b.grant(1, users(1, nil))
		if got := (holder{b.Guard}).LoadTest(); got != want {
			t.Fatalf("%s: the guard reports %q, want %q", when, got, want)
		}
	}
	keyless := func(when string, want Reason) {
		t.Helper()
		if err := b.expect(when, "7", want); err != nil {
			t.Fatal(err)
		}
	}
	job := b.NewLease()
	job.Renew()
	reports("with a job that ignores marks", "")
	b.clock.pass(keylessFor)
	job.ChecksMarks = true
	job.Renew()
	reports("with a job that checks them", "uid")
	keyless("before the test", "")
	b.takeRules(tested(nil))
	keyless("in a test that the guard has not joined", "")
	reports("after these writes", "")
	b.clock.pass(keylessFor)
	reports("much later", "uid")
	b.takeRules(tested(stopped))
	keyless("just after the test", NoKey)
	b.clock.pass(keylessFor)
	reports("without a test", "")
	keyless("long after the test", "")
}

func TestAGuardThatIsCutOffTakesTheTestAsStopped(t *testing.T) {
	for name, cutOff := range map[string]func(*bench){
		"the permit has ended":   func(b *bench) { b.clock.pass(time.Minute) },
		"the relay has no rules": func(b *bench) { b.takeRules(nil) },
	} {
		b := testedBench(t, nil)
		cutOff(b)
		marked, lost := b.AdmitRead(Request{Mark: testMark}), b.AdmitRead(Request{Keys: []string{testKey}})
		if marked.Reason != BadMark || lost.Reason != MarkMissing {
			t.Errorf("%s: got %q with the mark and %q without it", name, marked.Reason, lost.Reason)
		}
	}
}

func TestWritesWaitForTheRulesIfKeysAreReserved(t *testing.T) {
	b := newBench(t, nil)
	b.tables = nil
	p, err := permit.FromAnswer(b.clock.Now(), &permitpb.Answer{Revision: 1, HoldsNs: 5e9, Maps: []*permitpb.Map{users(1, nil)}, KeysReserved: true})
	if err != nil {
		t.Fatal(err)
	}
	b.granted(p)
	without := b.expect("without rules", "7", NoPermit)
	b.takeRules(tested(stopped))
	if err := first(without, b.expect("with rules", "7", "")); err != nil {
		t.Error(err)
	}
}

func TestAStreamPassesItsMarkOnUntilTheTestStops(t *testing.T) {
	r := newRelay(t, time.Minute, users(1, nil))
	r.tellRules(tested(nil))
	front, back := newWorkload(t, nil, r), newWorkload(t, nil, r)
	// Each guard refuses the key if the mark is lost.
	keyed := func(ctx context.Context) context.Context {
		return metadata.AppendToOutgoingContext(shed.OutgoingContext(ctx), HeaderShard, "7", "x-user-id", testKey)
	}
	web := httptest.NewServer(back.guard.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := back.conn.Invoke(keyed(r.Context()), write, wrapperspb.String("x"), &wrapperspb.StringValue{}); err != nil {
			t.Errorf("from HTTP to gRPC: %v", err)
		}
	})))
	defer web.Close()
	front.mu.Lock()
	front.streaming = func(ctx context.Context, _ string) error {
		request, _ := http.NewRequestWithContext(ctx, http.MethodPost, web.URL, nil)
		request.Header = http.Header{HeaderShard: {"7"}, "x-user-id": {testKey}}
		response, err := shed.RoundTripper(nil).RoundTrip(request)
		if err != nil {
			return err
		}
		if response.StatusCode != http.StatusOK {
			t.Errorf("from gRPC to HTTP: got %s", response.Status)
		}
		return response.Body.Close()
	}
	front.mu.Unlock()
	s, err := front.conn.NewStream(keyed(loadtest.WithMark(t.Context(), testMark)), &front.desc().Streams[0], watch)
	if err != nil {
		t.Fatal(err)
	}
	exchange := func() error { return first(s.SendMsg(wrapperspb.String("x")), s.RecvMsg(&wrapperspb.StringValue{})) }
	if err := exchange(); err != nil {
		t.Fatal(err)
	}
	r.tellRules(tested(stopped))
	eventually(t, "the guard knows that the test has stopped", func() bool { return front.guard.state.Load().test == nil })
	if got := refusedFor(t, exchange()); got != BadMark {
		t.Errorf("got %q, want %q", got, BadMark)
	}
}
