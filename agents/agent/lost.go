package agent

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// demoteAfter is how long a registry may be lost before its endpoints are demoted. A cluster becomes silent after the same time.
const demoteAfter = 5 * time.Second

// demoting wraps the source of a Registry. While the registry is lost, it keeps a SourceReport with this state in the source's own feed,
// which makes catalogs demote the endpoints. Relays don't read the feeds of reports, which change with every endpoint.
type demoting struct {
	source.Source
	name string
	// commit writes to the source's feed.
	commit func(...feed.Change) error
}

// Run implements source.Source.
func (d demoting) Run(ctx context.Context, out source.Sink) error {
	mark, err := model.Encode(&modelpb.SourceReport{Source: d.name, State: modelpb.SourceState_SOURCE_STATE_LOST})
	if err != nil {
		return err
	}
	s := &demotingSink{Sink: out, mark: mark, write: func(value []byte) {
		// This fails until the source has answered once. The feed from before the agent's start then stays as it is.
		_ = d.commit(feed.Change{Kind: model.KindSourceReport, Key: d.name, Value: value})
	}}
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.stop()
	}()
	return d.Source.Run(ctx, s)
}

type demotingSink struct {
	source.Sink
	mark []byte
	// write sets the value of the mark's record. Nil deletes the record.
	write func(value []byte)

	mu sync.Mutex
	// lost is set while the registry is lost. It writes the mark.
	lost *time.Timer
}

// Problem implements source.Sink.
func (s *demotingSink) Problem(err error) {
	s.Sink.Problem(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !errors.Is(err, source.ErrLost):
		s.stop()
		s.write(nil)
	case s.lost == nil:
		s.start()
	}
}

// Replace implements source.Sink. The whole content has no mark, so the time starts again if the registry still counts as lost.
func (s *demotingSink) Replace(whole []feed.Change) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lost != nil {
		s.stop()
		s.start()
	}
	return s.Sink.Replace(whole)
}

// Last implements source.Sink. It leaves out the mark, which isn't the source's record.
func (s *demotingSink) Last(ctx context.Context) ([]*feed.Record, error) {
	records, err := s.Sink.Last(ctx)
	return slices.DeleteFunc(slices.Clone(records), func(r *feed.Record) bool { return r.Kind == model.KindSourceReport }), err
}

// start starts the timer. The caller holds the lock.
func (s *demotingSink) start() {
	var timer *time.Timer
	timer = time.AfterFunc(demoteAfter, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.lost == timer {
			s.write(s.mark)
		}
	})
	s.lost = timer
}

// stop stops the timer. The caller holds the lock.
func (s *demotingSink) stop() {
	if s.lost != nil {
		s.lost.Stop()
		s.lost = nil
	}
}
