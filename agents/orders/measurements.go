package orders

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/webhook"
)

const (
	// measureEvery is the time between two calls of a webhook that measures, and measureRarely of one that doesn't.
	measureEvery  = 2 * time.Second
	measureRarely = time.Minute
	// measureTimeout limits each call.
	measureTimeout = 5 * time.Second
)

// measurements copies what a member's webhook has measured into the feed of reports. It shares no call with the
// member's orders, so its errors can't fail one.
type measurements struct {
	store, member string
	webhook       webhook.Measurer
	report        func(string, *modelpb.StoreFindings) error
	log           *slog.Logger

	// written is the record in the feed, without its time.
	written *modelpb.StoreFindings
}

// run asks the webhook until ctx ends.
func (m *measurements) run(ctx context.Context) {
	wait := measureEvery
	failing := false

	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}

		wait = measureEvery
		err := m.update(ctx)
		switch {
		case errors.Is(err, webhook.ErrNotMeasured):
			wait = measureRarely
		case errors.Is(err, fence.ErrGarbage) && !failing:
			m.log.Warn("can't use the measurements of a store's webhook", "error", err)
		case err != nil:
			m.log.Debug("can't report the measurements of a store's webhook", "error", err)
		}
		failing = errors.Is(err, fence.ErrGarbage)
	}
}

// update asks the webhook once, and writes the record if the moves have changed. After an error, the last record stays.
func (m *measurements) update(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()

	moves, err := m.webhook.Measure(ctx, fence.Request{Store: m.store, Member: m.member})
	if err != nil || len(moves) == 0 {
		return err
	}

	record := &modelpb.StoreFindings{Store: m.store, Member: m.member, Webhook: true}
	for _, move := range moves {
		record.Moves = append(record.Moves, moveRecord(move))
	}
	if proto.Equal(record, m.written) {
		return nil
	}

	stamped := proto.CloneOf(record)
	stamped.ReportedUnixMs = time.Now().UnixMilli()
	if err := m.report(m.store, stamped); err != nil {
		return err
	}

	m.written = record
	return nil
}
