package guard

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

func TestAPreflightPassesButMayNotWrite(t *testing.T) {
	b := newBench(t, nil)
	b.grant(3, users(3, nil)) // shard 0 is open
	handler := b.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p, _ := b.Permission(r.Context())
		fmt.Fprint(w, p.Check())
	}))
	for body, want := range map[string]int{"": http.StatusOK, "a body": http.StatusBadRequest} {
		r, got := httptest.NewRequest(http.MethodOptions, "/orders", strings.NewReader(body)), httptest.NewRecorder()
		r.Header = http.Header{"Origin": {"https://app.example.com"}, "Access-Control-Request-Method": {"PUT"}}
		if handler.ServeHTTP(got, r); got.Code != want || !strings.Contains(got.Body.String(), string(BadShard)) {
			t.Errorf("body %q: got %d %s, want %d and BAD_SHARD", body, got.Code, got.Body, want)
		}
	}
}

func TestAClientComputesShardsOnlyForFormsThatItKnows(t *testing.T) {
	for form, want := range map[string]string{"Lowercase": "62<nil>", "OfALaterVersion": "update its module"} {
		r, all := newRelay(t, time.Second), rules()
		all.Rules[0].Function, all.Rules[0].KeyForm = permitpb.KeyFunction_KEY_FUNCTION_CRC32, form
		r.tellRules(all)
		client, err := NewClient(ClientConfig{Relays: []stream.Peer{r.peer}, Service: "orders"})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- client.Run(ctx) }()
		request, sent := httptest.NewRequest(http.MethodPost, "/orders", nil), ""
		request.Header = http.Header{"X-User-Id": {"123456789"}, "X-Pentad-Shard": {"1"}} // the CRC-32 is 3421780262
		_, err = client.RoundTripper(roundTrip(func(r *http.Request) (*http.Response, error) {
			sent = r.Header.Get(HeaderShard)
			return &http.Response{}, nil
		})).RoundTrip(request)
		if got := fmt.Sprint(sent, err); !strings.Contains(got, want) || client.tables.Load().Service("catalog") == nil {
			t.Errorf("form %s: got %s, want %s and the rules of the other Unitization", form, got, want)
		}
		stop()
		<-done
	}
}
