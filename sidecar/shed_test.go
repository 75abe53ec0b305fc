package sidecar

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	extproc "github.com/envoyproxy/go-control-plane/envoy/service/ext_proc/v3"
	"google.golang.org/protobuf/types/known/structpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func (*messages) Context() context.Context { return context.Background() }

func TestARequestOutlivesItsCallerAtTheLimit(t *testing.T) {
	request := &extproc.ProcessingRequest{Request: &extproc.ProcessingRequest_RequestHeaders{RequestHeaders: &extproc.HttpHeaders{}}}
	response := func(from string) *extproc.ProcessingRequest {
		details, _ := structpb.NewStruct(map[string]any{"response.code_details": from})
		return &extproc.ProcessingRequest{
			Request:    &extproc.ProcessingRequest_ResponseHeaders{ResponseHeaders: &extproc.HttpHeaders{}},
			Attributes: map[string]*structpb.Struct{"envoy.filters.http.ext_proc": details},
		}
	}
	for name, c := range map[string]struct {
		messages []*extproc.ProcessingRequest
		inFlight int
	}{
		"the application answers": {[]*extproc.ProcessingRequest{request, response("via_upstream")}, 0},
		"the guard refuses":       {[]*extproc.ProcessingRequest{request, response("pentad_FROZEN")}, 0},
		"access rules refuse":     {[]*extproc.ProcessingRequest{response("rbac_access_denied")}, 0},
		"the caller leaves":       {[]*extproc.ProcessingRequest{request}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, err := newShedder(Shed{}, "orders", nil)
			if err != nil {
				t.Fatal(err)
			}
			if err := s.Process(&messages{left: c.messages}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(defaultAfterCancel - time.Millisecond)
			before := s.limiter.Stats().InFlight
			time.Sleep(2 * time.Millisecond)
			if after := s.limiter.Stats().InFlight; before != c.inFlight || after != 0 {
				t.Errorf("%s: got %d in flight, then %d; want %d, then 0", name, before, after, c.inFlight)
			}
		})
	}
}

func TestInvalidSettingsOfTheLimitAreRefused(t *testing.T) {
	for want, settings := range map[string]Shed{
		"shed.importance: 5":       {Importance: 5},
		`shed.exempt: "events"`:    {Exempt: []string{"events"}},
		"shed.afterCancel: 1h0m0s": {AfterCancel: metav1.Duration{Duration: time.Hour}},
	} {
		if err := (&Config{Shed: settings}).Validate(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
