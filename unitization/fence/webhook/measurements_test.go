package webhook

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode"

	"pentad.dev/pentad/unitization/fence"
)

const (
	closedFields = `"token":"1","position":{"epoch":"0","index":"0"},"state":"Closed","primary":false`
	endedField   = `"ended":"2030-01-01T00:00:00Z"`
)

// measuring is a member that reports fixed moves.
type measuring struct {
	fence.Driver
	moves []fence.Move
}

func (measuring) Status(context.Context, fence.Request) (fence.State, error) {
	return fence.State{}, nil
}

func (m measuring) Measure(context.Context, fence.Request) ([]fence.Move, error) { return m.moves, nil }

func TestMovesAreSentOnlyOnRequest(t *testing.T) {
	want := []fence.Move{{Ended: time.Unix(1, 0).UTC(), Loss: &fence.Loss{Token: 3, Compared: true}}}
	d := drive(t, NewHandler(measuring{moves: want}))

	if got, err := d.Measure(t.Context(), fence.Request{}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}

	// Earlier agents refuse an answer with this field.
	if got, err := d.post(t.Context(), requestOf(fence.Status, fence.Request{}), false); err != nil || got.Moves != nil {
		t.Errorf("got %s and %v, want no moves", got.Moves, err)
	}
}

func TestAWebhookNeedNotMeasure(t *testing.T) {
	d := drive(t, NewHandler(struct{ fence.Driver }{measuring{}}))

	if _, err := d.Measure(t.Context(), fence.Request{}); !errors.Is(err, ErrNotMeasured) {
		t.Errorf("got %v, want %v", err, ErrNotMeasured)
	}
}

func TestBadMovesAreRefusedAndFailNoOrder(t *testing.T) {
	valid := "{" + endedField + "}"
	with := func(field string) string { return "[" + valid + ",{" + endedField + "," + field + "}]" }

	for _, moves := range []string{
		`7`,
		`[null]`,
		`[{"ended":"yesterday"}]`,
		"[" + strings.Repeat(valid+",", fence.MaxMoves) + valid + "]",
		with(`"lost":{}`),
		with(`"switchover":"a\nb"`),
		with(`"switchover":"u","pause":{}`),
		with(`"loss":{"token":"1","compared":true}`),
		with(`"loss":{"transactions":"0","compared":true}`),
		with(`"loss":{"token":"1","transactions":"-1"}`),
	} {
		d := drive(t, answers(http.StatusOK, "{"+closedFields+`,"moves":`+moves+"}"))

		if got, err := d.Measure(t.Context(), fence.Request{}); got != nil || !errors.Is(err, fence.ErrGarbage) {
			t.Errorf("%s: got %+v and %v, want an invalid answer", moves, got, err)
		}
		if _, err := d.Fence(t.Context(), fence.Request{Token: 1}); err != nil {
			t.Errorf("%s: the fence failed: %v", moves, err)
		}
	}
}

func TestTheLastMovesSurviveEncoding(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		date := func() time.Time { return time.Unix(0, r.Int64()).UTC() }

		moves := make([]fence.Move, 1+r.IntN(2*fence.MaxMoves))
		for i := range moves {
			moves[i] = fence.Move{UID: "u", Ended: date()}
			if r.IntN(2) == 0 {
				moves[i].Pause = &fence.Pause{LastCommit: date(), Opened: date()}
			}
			if r.IntN(2) == 0 {
				moves[i].Loss = &fence.Loss{Token: r.Uint64(), Bytes: r.Uint64(), Compared: true}
				for range r.IntN(4) {
					moves[i].Loss.Count(date())
				}
			}
		}

		data, err := encodeMoves(moves)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}

		want := moves[max(0, len(moves)-fence.MaxMoves):]
		if got, err := decodeMoves(data); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: got %+v and %v, want %+v", seed, got, err, want)
		}
	}
}

func FuzzMoves(f *testing.F) {
	for _, rest := range []string{``, `,"compared":true`, `,"uncounted":"\u001b[2J` + strings.Repeat("€", 200) + `"`} {
		f.Add([]byte("[{" + endedField + `,"loss":{"token":"1","transactions":"0"` + rest + "}}]"))
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		moves, _ := decodeMoves(data)
		if len(moves) > fence.MaxMoves {
			t.Errorf("got %d moves", len(moves))
		}

		for _, m := range moves {
			switch l := m.Loss; {
			case l == nil:
			case l.Transactions == 0 && l.Uncounted == "" && !l.Compared:
				t.Error("got an empty loss without a comparison")
			case len(l.Uncounted) > maxUncounted || strings.ContainsFunc(l.Uncounted, unicode.IsControl):
				t.Errorf("got the text %q", l.Uncounted)
			}
		}
	})
}
