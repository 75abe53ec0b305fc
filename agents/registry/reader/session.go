package reader

import (
	"context"
	"errors"
	"sync"
	"time"

	"pentad.dev/pentad/agents/internal/mismatch"
	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/process/backoff"
)

const (
	// The pause after a failed watch doubles from shortestPause to longestPause. It begins anew after a watch that lasted longestPause.
	shortestPause = 100 * time.Millisecond
	longestPause  = 10 * time.Second
	// readWithin limits a question to the registry.
	readWithin = 30 * time.Second
)

// session is the life of one client. The lock of the run guards its errors.
type session struct {
	ctx  context.Context
	stop context.CancelFunc
	// failed is the reason why the last watch ended, until another one has a whole answer. problem is what the watch reports.
	failed, problem error
}

// open starts a session with a new client. The caller holds the lock.
func (r *run) open() {
	s := &session{}
	s.ctx, s.stop = context.WithCancel(r.ctx)
	if r.next != nil {
		r.next.stop()
	}
	if r.next = s; r.live == nil || r.cfg.Faults.CloseOldClientFirst.Active() {
		if r.current != nil {
			s.failed = r.current.failed
		}
		r.promote()
	}
	r.running.Go(func() { r.keep(s) })
}

// promote ends the current session, and uses the next one. The caller holds the lock.
func (r *run) promote() {
	if r.current != nil {
		r.current.stop()
	}
	r.current, r.next = r.next, nil
}

// keep opens the client of a session, and watches the registry again and again until the session ends.
func (r *run) keep(s *session) {
	var client registry.Client
	retry := backoff.Backoff{First: r.cfg.Pace.Of(shortestPause), Longest: r.cfg.Pace.Of(longestPause)}
	for s.ctx.Err() == nil {
		began := time.Now()
		err := registry.Guard(func() error {
			if client == nil {
				opened, err := r.cfg.Open()
				if err != nil {
					return err
				}
				client = opened
			}
			return r.watch(s, client)
		})
		if s.ctx.Err() != nil {
			break
		}
		r.change(func() { s.failed, s.problem = err, nil })
		if time.Since(began) >= retry.Longest {
			retry.Reset()
		}
		backoff.Sleep(s.ctx, jitter(retry.Next()))
	}
	if client != nil {
		_ = registry.Guard(func() error { client.Close(); return nil })
	}
}

// watch is one call of Client.Watch, and its Observer. The core takes only the calls of the live watch.
type watch struct {
	run       *run
	session   *session
	questions chan question
	// answered gets a value after a whole answer.
	answered chan struct{}
}

// watch calls Watch once, and answers the core's questions meanwhile. It always returns an error.
func (r *run) watch(s *session, client registry.Client) error {
	w := &watch{run: r, session: s, questions: make(chan question, maxQuestions), answered: make(chan struct{}, 1)}
	ctx, cancel := context.WithCancel(s.ctx)
	var answering sync.WaitGroup
	defer answering.Wait()
	defer cancel()
	defer w.ifLive(func(c *core) {
		r.live = nil
		c.disconnect()
	})
	for range maxQuestions {
		answering.Go(func() { w.answer(ctx, client) })
	}
	if surveyor, ok := client.(mismatch.Surveyor); ok {
		answering.Go(func() { w.survey(ctx, surveyor) })
	}
	if err := client.Watch(ctx, w); err != nil {
		return err
	}
	return errors.New("the watch of the registry has ended without a reason")
}

func (w *watch) answer(ctx context.Context, client registry.Client) {
	for {
		select {
		case <-ctx.Done():
			return
		case q := <-w.questions:
			var instances []registry.Instance
			bounded, cancel := context.WithTimeout(ctx, readWithin)
			err := registry.Guard(func() (err error) {
				instances, err = client.Read(bounded, q.native)
				return err
			})
			cancel()
			w.ifLive(func(c *core) { c.answer(q, instances, err, time.Now()) })
		}
	}
}

func (w *watch) ifLive(f func(*core)) {
	w.run.change(func() {
		if w.run.live == w {
			f(w.run.core)
		}
	})
}

// Whole implements registry.Observer. The first call makes the watch the live one.
func (w *watch) Whole(services map[string][]registry.Instance, complete bool) {
	r := w.run
	r.change(func() {
		if w.session.ctx.Err() != nil {
			return
		}
		if r.live != w {
			if w.session == r.next {
				r.promote()
			}
			r.live, w.session.failed = w, nil
			r.core.connect(time.Now())
		}
		r.core.setWhole(services, complete)
		signal(w.answered)
	})
}

// Service implements registry.Observer.
func (w *watch) Service(service string, instances []registry.Instance) {
	w.ifLive(func(c *core) { c.setService(service, instances) })
}

// Put implements registry.Observer.
func (w *watch) Put(service string, instance registry.Instance) {
	w.ifLive(func(c *core) { c.put(service, instance) })
}

// Delete implements registry.Observer.
func (w *watch) Delete(service, id string) {
	w.ifLive(func(c *core) { c.delete(service, id) })
}

// Problem implements registry.Observer.
func (w *watch) Problem(err error) {
	w.run.change(func() { w.session.problem = err })
}
