package upstreams

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/xds-relay/serve"
)

// refuseEvery is the shortest time between two NACKs of a type in SotW. go-control-plane answers each one with the same response at once.
const refuseEvery = time.Second

// errResubscribe ends a stream to begin another, because a stream only adds names. Servers disagree on what "*" and an empty list mean
// after the first request. And if a name is dropped and added again, a server may miss the drop, and never send the resource.
var errResubscribe = errors.New("the subscription loses names, or becomes a wildcard")

// follow keeps a stream to the upstream open until ctx ends.
func (k *key) follow(ctx context.Context) {
	retry := backoff.Backoff{First: retryFirst, Longest: retryMost}
	for {
		began := time.Now()
		err := k.exchange(ctx)
		if ctx.Err() != nil {
			return
		}
		if !errors.Is(err, errResubscribe) {
			k.setLink(err)
		}
		if time.Since(began) > retryMost {
			retry.Reset()
		}
		if !backoff.Sleep(ctx, backoff.Jitter(retry.Next(), 0.5, 1)) {
			return
		}
	}
}

// stream is the state of one stream to the upstream.
type stream struct {
	key   *key
	types map[string]*subscription
	// version and drops are those of the store when the names were last read.
	version, drops uint64
}

// subscription is the state of one type in a stream.
type subscription struct {
	next request
	all  bool
	// due says that next must be sent. refused is the time of the last NACK.
	due     bool
	refused time.Time
}

// exchange runs one stream, and returns why it ended.
func (k *key) exchange(ctx context.Context) error {
	var receiving sync.WaitGroup
	defer receiving.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w, err := openWire(ctx, k.upstream.conn, k.upstream.Protocol)
	if err != nil {
		return err
	}
	answers := make(chan answer)
	receiving.Go(func() {
		for {
			a, err := w.receive(k.Prefix)
			if err != nil {
				cancel(fmt.Errorf("the stream ended: %w", err))
				return
			}
			select {
			case answers <- a:
			case <-ctx.Done():
			}
		}
	})
	s := &stream{key: k, types: make(map[string]*subscription)}
	stable := time.After(retryMost) // a server may have nothing to say
	for {
		if err := s.subscribe(); err != nil {
			return err
		}
		later, err := s.flush(w)
		if err != nil && !errors.Is(err, io.EOF) { // after io.EOF, receive returns the reason
			return err
		}
		select {
		case a := <-answers:
			k.setLink(nil)
			s.take(a)
		case <-stable:
			k.setLink(nil)
		case <-k.wake:
		case <-later:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// subscribe prepares a request for each type whose names have changed.
func (s *stream) subscribe() error {
	s.key.mu.Lock()
	defer s.key.mu.Unlock()
	store := s.key.store
	if s.version == store.version {
		return nil
	}
	if len(s.types) > 0 && s.drops != store.drops {
		return errResubscribe
	}
	s.version, s.drops = store.version, store.drops
	for _, typeURL := range serve.SupplementTypes() {
		names, all := store.subscription(typeURL)
		switch sub := s.types[typeURL]; {
		case sub == nil && !all && len(names) == 0:
		case sub == nil:
			s.types[typeURL] = &subscription{all: all, due: true, next: request{
				node: s.key.node(), typeURL: typeURL, names: names, cached: store.cached(typeURL), version: unknownVersion,
			}}
		case sub.all != all:
			return errResubscribe
		case !slices.Equal(names, sub.next.names):
			sub.next.names, sub.due = names, true
		}
	}
	return nil
}

// flush sends the due requests. If one must wait, it returns a channel that says when to call it again.
func (s *stream) flush(w wire) (later <-chan time.Time, _ error) {
	for _, typeURL := range serve.SupplementTypes() {
		sub := s.types[typeURL]
		if sub == nil || !sub.due {
			continue
		}
		if sub.next.refusal != nil && s.key.upstream.Protocol != Delta {
			if wait := refuseEvery - time.Since(sub.refused); wait > 0 {
				later = time.After(wait)
				continue
			}
			sub.refused = time.Now()
		}
		if err := w.send(sub.next); err != nil {
			return nil, err
		}
		sub.due = false
		sub.next.before, sub.next.cached, sub.next.replies, sub.next.refusal = sub.next.names, nil, false, nil
	}
	return later, nil
}

// take stores an answer, and prepares its ACK or NACK.
func (s *stream) take(a answer) {
	u, sub := s.key.upstream, s.types[a.typeURL]
	if sub == nil { // a reply would subscribe to the type
		u.refused.Add(1)
		s.key.warn("ignoring a response of a type that the relay did not request", "type", fmt.Sprintf("%.100s", a.typeURL))
		return
	}
	repeats := a.whole || sub.next.nonce == ""
	sub.due, sub.next.nonce, sub.next.replies, sub.next.refusal = true, a.nonce, true, nil
	if err := s.key.apply(a, sub.all, repeats); err != nil {
		u.refused.Add(1)
		s.key.warn("refusing resources of the upstream: data planes keep the previous ones", "error", err)
		sub.next.refusal = status.New(codes.InvalidArgument, err.Error()).Proto()
		return
	}
	u.accepted.Add(1)
	sub.next.version = a.version
}
