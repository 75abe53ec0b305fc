package serve

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/codes"

	"pentad.dev/pentad/process/suite"
)

// refuser is a client that requests endpoints by name and refuses them.
type refuser struct {
	*testing.T
	session *sotw
}

func newRefuser(t *testing.T) refuser {
	return refuser{t, newSotw(scriptConfig().withDefaults(), newScript(faults{}).relay("").table)}
}

// request requests a name and refuses the response with this nonce, if there is one. It returns the refusal and the next nonce.
func (r refuser) request(name, nonce string, code int32) (*Nack, string) {
	r.Helper()
	q := &discovery.DiscoveryRequest{TypeUrl: EndpointType, ResourceNames: []string{name}, ResponseNonce: nonce}
	if nonce != "" {
		q.ErrorDetail = &rpcstatus.Status{Code: code, Message: "no"}
	}
	nack, err := r.session.request(q, time.Now())
	if err != nil {
		r.Fatal(err)
	}
	responses, _, err := r.session.respond(time.Now())
	if err != nil || len(responses) != 1 {
		r.Fatalf("got %d responses, %v", len(responses), err)
	}
	return nack, responses[0].nonce
}

func TestARefusalWithAnyCodeCanBeReadFromTheStatusPage(t *testing.T) {
	suite.SingleThreaded(t)
	for sent, want := range map[int32]codes.Code{3: codes.InvalidArgument, 16: codes.Unauthenticated, 17: codes.Unknown, 400: codes.Unknown, -1: codes.Unknown} {
		r := newRefuser(t)
		_, nonce := r.request("a", "", 0)
		nack, _ := r.request("b", nonce, sent)
		page, err := json.Marshal(nack)
		if err != nil {
			t.Fatal(err)
		}
		var got Nack
		if err := json.Unmarshal(page, &got); err != nil || got.Code != want {
			t.Errorf("code %d: got %v, %v, want %v", sent, got.Code, err, want)
		}
	}
}

// A client must not fill the relay's memory with the names that it refused, which its budget no longer contains.
func TestRefusedNamesAreForgottenWithTheirRequest(t *testing.T) {
	suite.SingleThreaded(t)
	for when, late := range map[string]bool{"with the refusal": false, "before the refusal": true} {
		r := newRefuser(t)
		_, nonce := r.request("first", "", 0)
		if late {
			r.request("second", "", 0)
		}
		r.request("third", nonce, 3)
		if denied := r.session.types[EndpointType].denied; len(denied) > 0 {
			t.Errorf("the client dropped the name %s: %v is left", when, denied)
		}
	}
}

func TestARefusalHoldsWhileTheClientLacksTheResource(t *testing.T) {
	suite.SingleThreaded(t)
	r, nonce := newRefuser(t), ""
	for _, step := range []struct{ names, refusal, want string }{
		{"bad good", "", "[]"},
		{"bad good other", "resource bad is invalid", "[{n EDS [bad] resource bad is invalid}]"},
		{"bad good other", "", "[{n EDS [bad] resource bad is invalid}]"}, // the ACK is for another resource
		{"good other", "", "[]"},
	} {
		q := &discovery.DiscoveryRequest{TypeUrl: EndpointType, ResourceNames: strings.Fields(step.names), ResponseNonce: nonce}
		if step.refusal != "" {
			q.ErrorDetail = &rpcstatus.Status{Message: step.refusal}
		}
		_, requestErr := r.session.request(q, time.Now())
		responses, _, err := r.session.respond(time.Now())
		if got := fmt.Sprint(r.session.refusals("n")); got != step.want || requestErr != nil || err != nil {
			t.Fatalf("%+v: got %s, %v, %v", step, got, requestErr, err)
		}
		for _, response := range responses {
			nonce = response.nonce
		}
	}
}
