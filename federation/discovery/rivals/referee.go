package rivals

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc/peer"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/beat"
)

const (
	// takeoverAfter is how long an agent must have been silent before an agent of another installation may replace it.
	takeoverAfter = 10 * time.Second
	// restartAfter is how long a process that was connected elsewhere must have been silent before another process of
	// its installation may replace it. Its signs of life come once a second.
	restartAfter = 2500 * time.Millisecond
	// reconnectTime is how long a server or relay that has just started waits for the previous writer to connect again.
	reconnectTime = time.Second
	// checkInterval is how often refused agents are checked again.
	checkInterval = 500 * time.Millisecond
	// noticeInterval is how often an agent gets a message about a second agent that stays.
	noticeInterval = time.Minute
)

// ErrRival is wrapped by the error for an agent that is refused because another one writes.
var ErrRival = errors.New("another agent writes the feeds of this cluster")

// Referee decides at one server or relay which agent may write a cluster's feeds. All methods may be called from any
// goroutine.
type Referee struct {
	set   *feed.Set
	log   *slog.Logger
	began time.Time
	// news receives when Run should check again at once.
	news chan struct{}

	mu       sync.Mutex
	clusters map[string]*cluster
}

// cluster holds what is known about the agents of one cluster that have connected to this process.
type cluster struct {
	streams map[context.Context]Run
	// lastEnded is the run whose last stream to this process ended most recently.
	lastEnded Run
	// refused holds the callers that wait.
	refused map[context.Context]refused
	// admitted is true if a caller that waited was accepted for one feed since the last look. Its other feeds are still refused.
	admitted bool
	// notified records when each message was last sent.
	notified map[string]time.Time
}

// refused is a caller that waits.
type refused struct {
	run   Run
	since time.Time
	// text is the message to the agent that writes.
	text string
}

// New returns a Referee for the feeds that a service accepts. Run must run, or refused agents are never checked again.
func New(set *feed.Set, log *slog.Logger) *Referee {
	return &Referee{set: set, log: log, began: time.Now(), news: make(chan struct{}, 1), clusters: map[string]*cluster{}}
}

// Refusal returns an error if a feed isn't accepted from the caller. ctx is the context of the caller's stream. Use it
// in feed.ServiceConfig.Authorize.
func (r *Referee) Refusal(ctx context.Context, id feed.ID) error {
	name, _, ok := model.SplitFeedID(id)
	caller := runOf(ctx)
	if !ok || caller == (Run{}) {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.clusters[name]
	if c == nil {
		c = &cluster{streams: map[context.Context]Run{}, refused: map[context.Context]refused{}, notified: map[string]time.Time{}}
		r.clusters[name] = c
	}
	if _, known := c.streams[ctx]; !known {
		if _, known = c.refused[ctx]; !known {
			context.AfterFunc(ctx, func() { r.streamEnded(name, ctx) })
		}
	}
	err := r.check(name, c, caller)
	if err == nil && c.outdates(caller) {
		// If both wrote for a moment, they would outbid each other, and one of them would stop.
		err = fmt.Errorf("%w: cluster %s: the earlier replica of the agent is about to be refused", ErrRival, name)
		r.tell()
	}
	if err != nil {
		delete(c.streams, ctx)
		if _, waits := c.refused[ctx]; !waits {
			c.refused[ctx] = refused{run: caller, since: time.Now(), text: noticeText(ctx, name)}
		}
		return err
	}
	if _, waited := c.refused[ctx]; waited {
		delete(c.refused, ctx)
		c.admitted = true
		r.tell()
	}
	c.streams[ctx] = caller
	return nil
}

// check returns an error if a run may not write a cluster's feeds now. The error's text stays the same as long as its
// cause. The caller holds the lock.
func (r *Referee) check(name string, c *cluster, caller Run) error {
	reports, ok := r.set.Get(model.ReportsFeed(name))
	if !ok {
		return nil
	}
	if c.replaced(caller) {
		return errReplaced(name)
	}
	writer := writerOf(reports)
	if writer == (Run{}) || writer == caller {
		return nil
	}
	silent, heard := reports.Age()
	if !heard {
		silent = time.Since(r.began)
	}
	if writer.Installation != caller.Installation {
		if silent >= takeoverAfter {
			return nil
		}
		return fmt.Errorf("%w: cluster %s: it has another data folder: stop one of the two agents, or configure another cluster for it; "+
			"this agent takes over %s after the other one has stopped", ErrRival, name, takeoverAfter)
	}
	if writer.Transitions != caller.Transitions {
		if caller.Transitions > writer.Transitions || silent >= takeoverAfter {
			return nil
		}
		return errReplaced(name)
	}
	if silent >= restartAfter || !heard && silent >= reconnectTime || c.lastEnded == writer && !c.connected(writer) {
		return nil
	}
	return fmt.Errorf("%w: cluster %s: it stopped a moment ago, or it uses a copy of this data folder: if this lasts, stop one of the two "+
		"agents, or configure another cluster and an empty data folder for it", ErrRival, name)
}

func errReplaced(cluster string) error {
	return fmt.Errorf("%w: cluster %s: another replica of the agent has taken the Lease over: this one stops once it reaches its API server, "+
		"or writes again %s after the other one has stopped", ErrRival, cluster, takeoverAfter)
}

// earlier reports whether a is a replica of b's agent that took the Lease before b.
func earlier(a, b Run) bool { return a.Installation == b.Installation && a.Transitions < b.Transitions }

// replaced reports whether a later replica of the same agent is connected.
func (c *cluster) replaced(run Run) bool {
	for _, r := range c.streams {
		if earlier(run, r) {
			return true
		}
	}
	for _, waits := range c.refused {
		if earlier(run, waits.run) {
			return true
		}
	}
	return false
}

// outdates reports whether an earlier replica of the same agent still writes.
func (c *cluster) outdates(run Run) bool {
	for _, r := range c.streams {
		if earlier(r, run) {
			return true
		}
	}
	return false
}

func (c *cluster) connected(run Run) bool {
	for _, r := range c.streams {
		if r == run {
			return true
		}
	}
	return false
}

// noticeText returns the message to the agent that writes, about one that was refused.
func noticeText(ctx context.Context, cluster string) string {
	from := "an unknown address"
	if p, ok := peer.FromContext(ctx); ok {
		from = p.Addr.String()
		if host, _, err := net.SplitHostPort(from); err == nil {
			from = host
		}
	}
	return fmt.Sprintf("a second agent of cluster %s, at %s, is refused: stop it, or configure another cluster for it",
		cluster, from)
}

// streamEnded records the end of a stream.
func (r *Referee) streamEnded(name string, ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.clusters[name]
	if run, was := c.streams[ctx]; was {
		delete(c.streams, ctx)
		if !c.connected(run) {
			c.lastEnded = run
		}
	}
	delete(c.refused, ctx)
	r.tell()
}

// tell makes Run check again at once.
func (r *Referee) tell() {
	select {
	case r.news <- struct{}{}:
	default:
	}
}

// Run checks again, until ctx is done, the agents that wait, and those that write although another agent wrote the
// reports.
func (r *Referee) Run(ctx context.Context, service *feed.Service) error {
	look := beat.Every(checkInterval)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-look.C:
		case <-r.news:
		}
		again, notices := r.look()
		if len(again) > 0 {
			service.Reconsider(func(id feed.ID) bool {
				name, _, _ := model.SplitFeedID(id)
				return again[name]
			})
		}
		for name, texts := range notices {
			for _, text := range texts {
				r.log.Warn("refused a second agent of a cluster", "cluster", name, "notice", text)
				service.Notify(model.ReportsFeed(name), text)
			}
		}
	}
}

// look returns the clusters whose agents must be checked again, and the messages to the agents that write.
func (r *Referee) look() (again map[string]bool, notices map[string][]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	again, notices = map[string]bool{}, map[string][]string{}
	for name, c := range r.clusters {
		again[name], c.admitted = c.admitted, false
		for _, w := range c.refused {
			again[name] = true
			// An agent that has just been restarted also waits, but not for long.
			if time.Since(w.since) > restartAfter+checkInterval && time.Since(c.notified[w.text]) > noticeInterval {
				c.notified[w.text] = time.Now()
				notices[name] = append(notices[name], w.text)
			}
		}
		for _, run := range c.streams {
			again[name] = again[name] || r.check(name, c, run) != nil
		}
		if !again[name] {
			delete(again, name)
		}
		if len(c.refused) == 0 {
			clear(c.notified)
		}
	}
	return again, notices
}
