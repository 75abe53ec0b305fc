package stores

import (
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

func TestWebhooksMeasureAMoveButHaveNoFindings(t *testing.T) {
	store := newStore("db")
	for i := range store.Spec.Members {
		store.Spec.Members[i].Postgres = nil
	}

	s := newServer(t, store)
	out := done("out", v1alpha1.SwitchoverDisaster, "a", "b", 5)
	s.declared.switchovers = []*v1alpha1.Switchover{out.Switchover}
	reports := func(center string, moves ...*modelpb.StoreMove) {
		s.receives(center+"-vm", &modelpb.StoreFindings{Store: "db", Member: center, Webhook: true, Moves: moves})
	}
	compared := func(at time.Time) *modelpb.StoreMove {
		return &modelpb.StoreMove{EndedUnixMs: at.UnixMilli(), Loss: &modelpb.StoreLoss{Token: 1, Compared: true}}
	}

	reports("a", compared(start))
	reports("c", compared(start.Add(time.Hour)))
	if got := Moves(s.first()); len(got) > 0 {
		t.Errorf("got %+v from an earlier comparison and from a standby's", got)
	}

	reports("a", compared(start.Add(time.Hour)))
	reports("b", &modelpb.StoreMove{SwitchoverUid: string(out.UID), LastCommitUnixUs: 1e6, OpenedUnixUs: 3e6})

	moves := Moves(s.first())
	if len(moves) != 1 {
		t.Fatalf("got %+v, want one move", moves)
	}

	m := moves[0]
	if Measured(m).By != v1alpha1.MeasuredByWebhook || *m.WithoutWrites != 2*time.Second || !m.Loss.Exact() {
		t.Errorf("got %+v, want 2s without writes and no loss, by a webhook", m)
	}
	if got := s.first().Members[0].Findings; got != nil {
		t.Errorf("got the findings %v, which checks would take for a keeper's", got)
	}
}
