package shifts

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"testing"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

var quiet = slog.New(slog.DiscardHandler)

func record(t *testing.T, shift *modelpb.Shift) *feed.Record {
	t.Helper()
	value, err := model.Encode(shift)
	if err != nil {
		t.Fatal(err)
	}
	return &feed.Record{Kind: model.KindShift, Key: shift.GetName(), Value: value}
}

func TestShiftsAreUnknownUntilTheIntentArrivesAndThenFollowIt(t *testing.T) {
	r := NewRunning(quiet)
	if _, err := r.All(); !errors.Is(err, ErrUnknown) {
		t.Fatalf("got %v, want ErrUnknown", err)
	}
	a, b := record(t, &modelpb.Shift{Name: "a"}), record(t, &modelpb.Shift{Name: "b"})
	for _, step := range []struct {
		name  string
		batch feed.Batch
		want  []string
	}{
		{"an intent without shifts", feed.Batch{Reset: true, Records: []*feed.Record{{Kind: "Store", Key: "a", Value: []byte("{}")}}}, nil},
		{"two begin", feed.Batch{Records: []*feed.Record{a, b}}, []string{"a", "b"}},
		{"one ends", feed.Batch{Records: []*feed.Record{{Kind: model.KindShift, Key: "a"}}}, []string{"b"}},
		{"a malformed record", feed.Batch{Reset: true, Records: []*feed.Record{{Kind: model.KindShift, Key: "b", Value: []byte{0xff}}}}, []string{"b"}},
		{"a reset", feed.Batch{Reset: true, Records: []*feed.Record{a}}, []string{"a"}},
	} {
		step.batch.To.Incarnation = 1
		r.Apply(step.batch)
		r.Apply(feed.Batch{Reset: true}) // the removal of the feed changes nothing
		all, err := r.All()
		if got := slices.Sorted(maps.Keys(all)); err != nil || !slices.Equal(got, step.want) {
			t.Errorf("%s: got %q, %v, want %q", step.name, got, err, step.want)
		}
	}
}
