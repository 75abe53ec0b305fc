package orders

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
)

func TestEachStepOfAnOldPrimaryIsTimedOnce(t *testing.T) {
	var all timings
	at := func(ms int) time.Time { return time.UnixMilli(int64(ms)) }
	handle := func(action fence.Action, target string, received, ended int) {
		order := fence.Order{UID: "u", Action: action, Member: target}
		all.noteReceived(order, order.At("hz-a"), at(received))
		all.noteSigned(order, at(received+1))
		all.noteEnded(order, at(ended))
	}

	handle(fence.Fence, "", 10, 100)
	handle(fence.CatchUp, "sh-a", 110, 112)
	handle(fence.Promote, "sh-a", 130, 150)
	handle(fence.Open, "sh-a", 160, 300)
	handle(fence.Open, "sh-a", 2300, 2302) // the agent repeats the order in force

	record := &modelpb.StoreFindings{Moves: []*modelpb.StoreMove{{SwitchoverUid: "other"}, {SwitchoverUid: "u"}}}
	all.addTo(record)

	var got []string
	for _, move := range record.Moves {
		for _, s := range move.Steps {
			got = append(got, fmt.Sprint(move.SwitchoverUid, " ", s.Action, " ", s.ReceivedUnixUs/1000, s.SigningUs/1000, s.TookUs/1000))
		}
	}
	if want := []string{"u Fence 10 1 89", "u Follow 130 1 169"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
