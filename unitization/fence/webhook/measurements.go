package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"pentad.dev/pentad/unitization/fence"
)

const (
	// measureHeader asks for measurements. It is a header because webhooks refuse unknown fields and actions.
	measureHeader = "Pentad-Measure"

	// Limits of texts, in bytes.
	maxUID       = 63
	maxUncounted = 256

	notCompared = "its webhook reports an empty loss without a comparison of the logs"
)

// ErrNotMeasured means that a webhook reports no measurements.
var ErrNotMeasured = errors.New("the webhook reports no measurements")

// Measurer is an optional interface of the member that a handler serves. Its results become the RTO and the RPO.
type Measurer interface {
	// Measure returns the member's last moves, the oldest first. It is called every few seconds, also during orders.
	// The handler sends the last fence.MaxMoves of them, without Switchover, Parts and Loss.Saved.
	//
	// Every move needs Ended. A Pause needs the UID, which is Request.Switchover of the order that opened the member.
	// An empty Loss needs Compared: set it only after comparing the member's log with the new primary's.
	Measure(context.Context, fence.Request) ([]fence.Move, error)
}

// move is a fence.Move in an answer.
type move struct {
	Switchover string       `json:"switchover,omitempty"`
	Ended      time.Time    `json:"ended"`
	Pause      *fence.Pause `json:"pause,omitempty"`
	Loss       *loss        `json:"loss,omitempty"`
}

type loss struct {
	Token        *number   `json:"token"`
	Transactions *number   `json:"transactions"`
	Bytes        number    `json:"bytes,omitempty"`
	First        time.Time `json:"first,omitzero"`
	Last         time.Time `json:"last,omitzero"`
	Uncounted    string    `json:"uncounted,omitempty"`
	Compared     bool      `json:"compared,omitempty"`
}

// Measure implements Measurer. It fails with ErrNotMeasured if the webhook doesn't measure, and with fence.ErrGarbage
// if any move is invalid: the remaining moves could hide a loss.
func (d *Driver) Measure(ctx context.Context, r fence.Request) ([]fence.Move, error) {
	got, err := d.post(ctx, requestOf(fence.Status, r), true)
	if err != nil {
		return nil, err
	}
	if got.Moves == nil {
		return nil, ErrNotMeasured
	}

	moves, err := decodeMoves(got.Moves)
	if err != nil {
		return nil, fmt.Errorf("%w: %s", fence.ErrGarbage, oneLine(err.Error()))
	}
	return moves, nil
}

// measure returns the field moves of a member's answer.
func measure(ctx context.Context, member Measurer, r fence.Request) (json.RawMessage, error) {
	moves, err := member.Measure(ctx, r)
	if errors.Is(err, ErrNotMeasured) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return encodeMoves(moves)
}

func encodeMoves(moves []fence.Move) ([]byte, error) {
	all := []move{}
	for _, m := range moves[max(0, len(moves)-fence.MaxMoves):] {
		out := move{Switchover: m.UID, Ended: m.Ended, Pause: m.Pause}
		if l := m.Loss; l != nil {
			out.Loss = &loss{
				Token:        new(number(l.Token)),
				Transactions: new(number(l.Transactions)),
				Bytes:        number(l.Bytes),
				First:        l.First,
				Last:         l.Last,
				Uncounted:    oneLine(l.Uncounted),
				Compared:     l.Compared,
			}
		}
		all = append(all, out)
	}
	return json.Marshal(all)
}

func decodeMoves(data []byte) ([]fence.Move, error) {
	var all []move
	if err := decode(bytes.NewReader(data), &all); err != nil {
		return nil, fmt.Errorf("moves: %w", err)
	}
	if len(all) > fence.MaxMoves {
		return nil, fmt.Errorf("moves: has %d items: send only the last %d", len(all), fence.MaxMoves)
	}

	var moves []fence.Move
	for i, m := range all {
		if err := m.validate(); err != nil {
			return nil, fmt.Errorf("moves[%d].%w", i, err)
		}
		moves = append(moves, fence.Move{UID: m.Switchover, Ended: m.Ended, Pause: m.Pause, Loss: m.Loss.loss()})
	}
	return moves, nil
}

func (m move) validate() error {
	switch {
	case len(m.Switchover) > maxUID || oneLine(m.Switchover) != m.Switchover:
		return errors.New("switchover: must be the UID from an order")
	case m.Ended.IsZero():
		return errors.New("ended: must not be missing")
	case m.Pause != nil && m.Switchover == "":
		return errors.New("switchover: must not be missing in a move with a pause")
	case m.Pause != nil && (m.Pause.LastCommit.IsZero() || m.Pause.Opened.IsZero()):
		return errors.New("pause: must have lastCommit and opened")
	case m.Loss == nil:
		return nil
	case m.Loss.Token == nil || m.Loss.Transactions == nil:
		return errors.New("loss: must have token and transactions")
	}
	return nil
}

// loss converts a valid loss. An empty one is unknown unless the webhook has compared the logs.
func (l *loss) loss() *fence.Loss {
	if l == nil {
		return nil
	}

	out := &fence.Loss{
		Token:        uint64(*l.Token),
		Transactions: uint64(*l.Transactions),
		Bytes:        uint64(l.Bytes),
		First:        l.First,
		Last:         l.Last,
		Uncounted:    oneLine(l.Uncounted),
		Compared:     l.Compared,
	}
	if out.Transactions == 0 && out.Uncounted == "" && !out.Compared {
		out.Uncounted = notCompared
	}
	return out
}

// oneLine returns a short text that is safe to print. The result is empty only if the text is.
func oneLine(text string) string {
	text = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, text)

	return strings.ToValidUTF8(text[:min(len(text), maxUncounted)], "")
}
