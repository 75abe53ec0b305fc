package server

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/events"
	"pentad.dev/pentad/federation/events/eventspb"
	"pentad.dev/pentad/federation/intent"
)

const (
	// sharesAfter groups events that occur together into one call to the other servers.
	sharesAfter = 100 * time.Millisecond
	// sharesEvery is how often the leader calls the other servers without new events, so that a restarted server gets
	// its events back.
	sharesEvery = 10 * time.Second
)

// eventLog holds this server's events in memory. The leader records them and sends them to the other servers.
type eventLog struct {
	eventspb.UnimplementedEventsServer
	*events.Store
	// process is a random number by which the leader notices that this server restarted with an empty memory.
	process uint64
}

func newEventLog(now time.Time) *eventLog {
	return &eventLog{Store: events.NewStore(now), process: rand.Uint64()}
}

// Share implements the service Events for the other servers.
func (c *eventLog) Share(_ context.Context, request *eventspb.ShareRequest) (*eventspb.ShareResponse, error) {
	if err := c.Merge(request.GetEvents()); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	return &eventspb.ShareResponse{Process: c.process}, nil
}

// recordEvents records changes of the objects as events and shares them, while this server leads.
func (s *base) recordEvents(ctx context.Context) {
	var group sync.WaitGroup
	for _, kind := range v1alpha1.Kinds() {
		group.Go(func() { s.recordKind(ctx, kind) })
	}
	group.Go(func() { s.shareEvents(ctx) })
	group.Wait()
}

// recordKind records the changes of one kind from now on.
func (s *base) recordKind(ctx context.Context, kind string) {
	for ctx.Err() == nil {
		cursor, err := s.machine.Watch(kind, s.machine.Revision())
		for err == nil {
			var changes []intent.Event
			changes, _, err = cursor.Next(ctx, nil)
			for _, c := range changes {
				if !c.Deleted() {
					s.events.Record(time.Now(), events.Of(c.Prev.Declared(), c.Object.Declared(), c.Revision)...)
				}
			}
		}
		if ctx.Err() == nil && !errors.Is(err, intent.ErrCompacted) {
			s.log.Error("failed to record the events of a kind", "kind", kind, "error", err)
			return
		}
	}
}

// recordServer records a change of Raft's configuration as an event of the server's center.
func (s *base) recordServer(change step) {
	what, known := map[order]struct{ reason, message string }{
		addReplica: {"ServerAdded", "server %s follows the log: %s"},
		promote:    {"ServerPromoted", "server %s votes: %s"},
		demote:     {"ServerDemoted", "server %s lost its vote: %s"},
		remove:     {"ServerRemoved", "server %s is no longer part of the estate's quorum: %s"},
	}[change.do]
	center := s.machine.Server(change.name).GetCenter()
	object, declared := s.machine.View().Get(v1alpha1.KindCenter, center)
	if !known || !declared {
		return
	}
	s.events.Record(time.Now(), &eventspb.Event{
		Kind: v1alpha1.KindCenter, Name: center, Uid: string(object.Declared().GetUID()),
		Warning: change.do == demote || change.do == remove, Reason: what.reason,
		Message: fmt.Sprintf(what.message, change.name, change.why),
	})
}

// shared is how many of this server's events another server has.
type shared struct {
	process, revision uint64
}

// shareEvents keeps the events of all other servers up to date until ctx ends. A server that doesn't answer, or whose
// version has no events, is called again later.
func (s *base) shareEvents(ctx context.Context) {
	known := map[string]shared{}
	for {
		if changes, _, news, _ := s.events.After(s.shareAll(ctx, known)); len(changes) == 0 {
			select {
			case <-ctx.Done():
			case <-time.After(sharesEvery):
			case <-news:
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(sharesAfter):
		}
	}
}

// shareAll calls every other server until it has all events, and returns the revision of the last one.
func (s *base) shareAll(ctx context.Context, known map[string]shared) uint64 {
	for {
		all, revision := s.events.List()
		due := map[string][]events.Change{}
		for _, p := range s.peers.all() {
			due[p.Name] = all
			for len(due[p.Name]) > 0 && due[p.Name][0].Revision <= known[p.Name].revision {
				due[p.Name] = due[p.Name][1:]
			}
			due[p.Name] = due[p.Name][:min(len(due[p.Name]), events.MaxShared)]
		}
		more := false
		for name, answer := range askAll(ctx, s, func(ctx context.Context, p *peer) (*eventspb.ShareResponse, error) {
			request := &eventspb.ShareRequest{}
			for _, c := range due[p.Name] {
				request.Events = append(request.Events, c.Event)
			}
			return p.events.Share(ctx, request)
		}) {
			to := shared{process: answer.GetProcess()}
			if had := known[name]; had.process == to.process || had.process == 0 {
				to.revision = had.revision
				if n := len(due[name]); n > 0 {
					to.revision = due[name][n-1].Revision
				}
			}
			known[name] = to
			more = more || len(all) > 0 && to.revision < all[len(all)-1].Revision
		}
		if !more || ctx.Err() != nil {
			return revision
		}
	}
}

// reasonPrecheckIgnored is the reason of the event for an approval despite red checks.
const reasonPrecheckIgnored = "PrecheckIgnored"

// recordIgnoredChecks records an approval despite red checks as an event. Usually only the leader shares events, but any
// server may take an approval. So this server sends the event to the others itself.
func (s *base) recordIgnoredChecks(ctx context.Context, o *v1alpha1.Switchover, by string, red []string) {
	s.log.Warn("a switchover was approved although its precheck is red", "switchover", o.Name, "by", by, "checks", len(red), "first", red[0])
	s.events.Record(time.Now(), &eventspb.Event{
		Kind: v1alpha1.KindSwitchover, Name: o.Name, Uid: string(o.UID), Warning: true, Reason: reasonPrecheckIgnored,
		Message: fmt.Sprintf("%s approved it although the precheck is red: %s", by, strings.Join(red, "; ")),
	})
	recorded, _ := s.events.List()
	i := slices.IndexFunc(recorded, func(c events.Change) bool {
		return c.Event.GetUid() == string(o.UID) && c.Event.GetReason() == reasonPrecheckIgnored
	})
	if i < 0 {
		return
	}
	askAll(ctx, s, func(ctx context.Context, p *peer) (*eventspb.ShareResponse, error) {
		return p.events.Share(ctx, &eventspb.ShareRequest{Events: []*eventspb.Event{recorded[i].Event}})
	})
}
