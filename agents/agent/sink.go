package agent

import (
	"context"
	"errors"
	"fmt"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
)

// ErrNotAnswered is returned to a source that calls Apply before Replace.
var ErrNotAnswered = errors.New("the source sent changes before the whole set")

// sink writes the content that one Run of a source delivers to the source's feed. It validates every record again, so that a
// mistake of an adapter never gets into a feed.
type sink struct {
	writer *writer
	report *report
	// last returns the last content of this source's feed.
	last func(ctx context.Context) ([]*feed.Record, error)
	// delivered returns a function that reports whether a server has the present content of this source's feed.
	delivered func() func() bool
	// answered says that this Run has delivered the whole set.
	answered bool
	// ranges says that this Run has delivered pod ranges, which it may delete again.
	ranges bool
}

// Replace implements source.Sink.
func (s *sink) Replace(whole []feed.Change) error {
	count, err := s.tally(whole, false)
	if err != nil {
		return err
	}
	if err := s.writer.replace(whole); err != nil {
		return err
	}
	s.answered = true
	s.report.replaced(count)
	return nil
}

// Apply implements source.Sink.
func (s *sink) Apply(changes []feed.Change) error {
	if !s.answered {
		return fmt.Errorf("feed %s: %w", s.writer.log.ID(), ErrNotAnswered)
	}
	count, err := s.tally(changes, true)
	if err != nil {
		return err
	}
	if err := s.writer.commit(changes...); err != nil {
		return err
	}
	s.report.applied(count)
	return nil
}

// Problem implements source.Sink.
func (s *sink) Problem(err error) { s.report.problem(err) }

// Delivered implements source.Sink.
func (s *sink) Delivered() func() bool { return s.delivered() }

// Last implements source.Sink.
func (s *sink) Last(ctx context.Context) ([]*feed.Record, error) { return s.last(ctx) }

// tally validates the changes, and returns the number of endpoints in each record: aService for a service, gone for a deletion.
func (s *sink) tally(changes []feed.Change, deletions bool) (map[string]int, error) {
	count := make(map[string]int, len(changes))
	for _, c := range changes {
		key := c.Kind + " " + c.Key
		switch {
		case c.Kind == model.KindSourceReport && c.Value == nil && deletions && s.ranges:
		case c.Kind == model.KindSourceReport && hasPodRanges(c):
			s.ranges = true
		case c.Kind != model.KindService && c.Kind != model.KindEndpointSlice && c.Kind != model.KindRoute:
			return nil, fmt.Errorf("%s %q: %w in a source's feed", c.Kind, c.Key, model.ErrUnknownKind)
		case c.Value == nil && deletions:
			count[key] = gone
		case c.Kind == model.KindService:
			if _, err := model.DecodeService(c.Key, c.Value); err != nil {
				return nil, err
			}
			count[key] = aService
		case c.Kind == model.KindRoute:
			if _, err := model.DecodeRoute(c.Key, c.Value); err != nil {
				return nil, err
			}
		default:
			slice, err := model.DecodeEndpointSlice(c.Key, c.Value)
			if err != nil {
				return nil, err
			}
			count[key] = len(slice.GetEndpoints())
		}
	}
	return count, nil
}

// hasPodRanges reports whether a SourceReport is valid and has pod ranges. All other reports are the agent's to write.
func hasPodRanges(c feed.Change) bool {
	report, err := model.DecodeSourceReport(c.Key, c.Value)
	return err == nil && len(report.GetPodRanges()) > 0
}

// Results of tally for records that aren't slices.
const (
	aService = -1
	gone     = -2
)
