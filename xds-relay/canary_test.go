package relay

import (
	"errors"
	"fmt"
	"testing"

	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// A rollout removes a canary's pods once the relays have reported the revision that took its weight away.
func TestARenderedRevisionIncludesTheWeightsOfCanaries(t *testing.T) {
	h := newHeld(t)
	value, err := model.Encode(&modelpb.EndpointSlice{Service: "orders", PortNames: []string{"grpc"}, Endpoints: []*modelpb.Endpoint{{
		Address: "10.0.0.2", Ports: []uint32{2},
		Details: &modelpb.EndpointDetails{Labels: map[string]string{application.TrackLabel: application.Canary, application.NameLabel: "shop"}},
	}}})
	_, commitErr := h.orders(t, "hz-a-vm", 1).Commit(feed.Change{Kind: model.KindEndpointSlice, Key: "orders/1", Value: value})
	if err := errors.Join(err, commitErr); err != nil {
		t.Fatal(err)
	}
	p, resources := run(t, h)
	for percent, want := range map[int]string{0: "1", 5: "1 2", 100: "2/1"} {
		intent := intentLog(t, h)
		if _, err := intent.Commit(feed.Change{Kind: application.KindWeights, Key: "shop", Value: fmt.Appendf(nil, `{"hz-a-vm": %d}`, percent)}); err != nil {
			t.Fatal(err)
		}
		eventually(t, fmt.Sprint(intent.Position().Seq), func() string { return fmt.Sprint(p.rendered()) })
		if got := ports(t, resources); got != want {
			t.Errorf("at %d %%: got the ports %s, want %s", percent, got, want)
		}
	}
}

func TestTracksNeedTheirLevelAndADeclaredCluster(t *testing.T) {
	h := newHeld(t)
	h.orders(t, "hz-a-vm", 1)
	p, resources := run(t, h)
	eventually(t, "1", func() string { return ports(t, resources) })
	l := &loads{pipeline: p}
	if got := l.track("hz-a", "hz-a-vm"); got != (load.Track{}) {
		t.Errorf("below the level: got %v", got)
	}
	p.tracks.Store(true)
	for subZone, want := range map[string]load.Track{
		"hz-a-vm/w3": {Cluster: "hz-a-vm"}, "hz-a-vm/canary:shop/tls-1": {Cluster: "hz-a-vm", Canary: true}, "sh-a-vm": {}, "invented": {},
	} {
		if got := l.track("hz-a", subZone); got != want {
			t.Errorf("%s: got %v, want %v", subZone, got, want)
		}
	}
}
