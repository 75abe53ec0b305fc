package orders

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/webhook"
)

type measurerFunc func() ([]fence.Move, error)

func (f measurerFunc) Measure(context.Context, fence.Request) ([]fence.Move, error) { return f() }

// measureForAMinute returns the number of calls of a webhook, and the records that they caused.
func measureForAMinute(t *testing.T, moves []fence.Move, err error) (calls int, records []*modelpb.StoreFindings) {
	m := &measurements{store: "db", member: "a", log: quiet}
	m.webhook = measurerFunc(func() ([]fence.Move, error) {
		calls++
		return moves, err
	})
	m.report = func(_ string, record *modelpb.StoreFindings) error {
		records = append(records, record)
		return nil
	}

	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		m.run(ctx)
	})
	return calls, records
}

func TestAWebhookThatDoesNotMeasureIsRarelyAsked(t *testing.T) {
	if calls, records := measureForAMinute(t, nil, webhook.ErrNotMeasured); calls != 1 || len(records) > 0 {
		t.Errorf("got %d calls and %v, want one call and no record", calls, records)
	}
}

func TestMeasurementsAreWrittenOnceAndNeedLevel6(t *testing.T) {
	_, records := measureForAMinute(t, []fence.Move{{Loss: &fence.Loss{Transactions: 2}}}, nil)
	if len(records) != 1 {
		t.Fatalf("got %d records, want 1", len(records))
	}

	value, err := model.Encode(records[0])
	check(t, err)
	check(t, model.Check(model.KindStoreFindings, "db", value))

	for level, want := range map[uint32]bool{3: false, 5: false, 6: true} {
		if got, err := model.Trim(level, model.KindStoreFindings, value); err != nil || (got != nil) != want {
			t.Errorf("level %d: got %q and %v, want a record: %t", level, got, err, want)
		}
	}
}
