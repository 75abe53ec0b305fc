package upstreams

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"pentad.dev/pentad/federation/feed"
)

const (
	// answersID is the only feed in the folder of a key. Its record of the kind ownerKind contains the owner, as JSON.
	answersID feed.ID = "answers"
	ownerKind string  = "owner"
	// maxShown limits the refused and the unanswered names that are shown for a key.
	maxShown int = 10
)

// owner identifies a key, also on disk.
type owner struct {
	Upstream string `json:"upstream"`
	Prefix   string `json:"prefix"`
	Key      string `json:"key"`
	Class    string `json:"class"`
}

// key has one stream to the upstream and one cache, for all data planes of a class whose certificates give this key.
type key struct {
	owner
	upstream *upstream
	dir      string
	disk     *feed.Set
	// wake gets a value when the store's names may have changed. ended is closed when the key is removed.
	wake, ended chan struct{}
	// use is guarded by the lock of the Cache.
	use use

	mu    sync.Mutex
	store *store
	// connected says that the upstream has accepted the present stream. Otherwise failure is why the last one ended, if there was one.
	connected bool
	failure   error
	answered  time.Time
	refused   map[ref]error
	// excess counts the names that streams request beyond the limit.
	excess int
}

// ownerOf returns the owner of a folder, or the zero value if it has none.
func ownerOf(disk *feed.Set) (o owner) {
	if r, ok := disk.Log(answersID).Get(ownerKind, ""); !ok || json.Unmarshal(r.Value, &o) != nil {
		return owner{}
	}
	return o
}

// newKey continues with the answers in disk.
func newKey(u *upstream, o owner, dir string, disk *feed.Set) (*key, error) {
	text, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	log, now := disk.Log(answersID), time.Now()
	whole := []feed.Change{{Kind: ownerKind, Value: text}}
	for r := range log.All() {
		if r.Kind != ownerKind {
			whole = append(whole, feed.Change{Kind: r.Kind, Key: r.Key, Value: r.Value})
		}
	}
	if _, err := log.Begin(feed.NextIncarnation(now.UnixMilli(), 0, log.Highest().Incarnation, rand.Uint64()), whole); err != nil {
		return nil, err
	}
	return &key{
		owner: o, upstream: u, dir: dir, disk: disk, wake: make(chan struct{}, 1), ended: make(chan struct{}), use: use{left: now},
		store: newStore(log, u.Limits, now), refused: make(map[ref]error),
	}, nil
}

// run follows the upstream and saves its answers until ctx ends, or until the key is removed, which deletes them.
func (k *key) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { k.follow(ctx) })
	running.Go(func() { k.check(k.disk.Run(ctx)) })
	select {
	case <-ctx.Done():
	case <-k.ended:
		defer func() { k.check(os.RemoveAll(k.dir)) }()
	}
	cancel()
	running.Wait()
}

// node describes the key to the upstream. It contains no text from a data plane, which could otherwise choose what the others get.
func (k *key) node() *corev3.Node {
	at := k.upstream.place
	return &corev3.Node{
		Id: k.Key, Cluster: k.Key, UserAgentName: "pentad-relay", Locality: &corev3.Locality{Region: at.Region, Zone: at.Center},
		Metadata: &structpb.Struct{Fields: map[string]*structpb.Value{ownMetadata + "/class": structpb.NewStringValue(k.Class)}},
	}
}

// demand is what one data plane's stream requests of a type: the names that the store counts, and the number of others.
type demand struct {
	held   []string
	excess int
}

// request replaces a stream's demand.
func (k *key) request(typeURL string, old demand, names []string) demand {
	k.mu.Lock()
	defer k.mu.Unlock()
	held, err := k.store.replace(typeURL, old.held, names, time.Now())
	k.check(err)
	d := demand{held, len(names) - len(held)}
	if k.excess += d.excess - old.excess; d.excess > 0 {
		k.warn("a data plane requests too many names, and gets no answer for some: raise limits.names", "limit", k.upstream.Limits.Names)
	}
	poke(k.wake)
	return d
}

// expire drops unused names, unless the upstream is away: they could not be fetched again. It reports whether the upstream is connected.
func (k *key) expire(now time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.connected {
		k.check(k.store.expire(now, keepUnused))
		maps.DeleteFunc(k.refused, func(r ref, _ error) bool { return r.name != "" && !k.store.wants(r.typeURL, r.name) })
		poke(k.wake)
	}
	return k.connected
}

// apply stores an answer, and returns why it refuses resources. repeats says that the answer replaces all earlier refusals of its type.
func (k *key) apply(a answer, all, repeats bool) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.answered = time.Now()
	maps.DeleteFunc(k.refused, func(old ref, _ error) bool {
		return old.typeURL == a.typeURL && (repeats || old.name == "" || slices.Contains(a.absent, old.name) ||
			slices.ContainsFunc(a.resources, func(r resource) bool { return r.name == old.name }))
	})
	refused, err := k.store.apply(a, all)
	errs := []error{err}
	for _, r := range refused[:min(len(refused), maxShown)] {
		which := ref{a.typeURL, r.name}
		err := fmt.Errorf("%s is refused: %w", which, r.err)
		if errs = append(errs, err); len(k.refused) < maxShown {
			k.refused[which] = err
		}
	}
	return errors.Join(errs...)
}

// setLink records why the stream to the upstream has failed, or with nil that it works.
func (k *key) setLink(failure error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case failure != nil && k.failure == nil:
		k.warn("no stream to the upstream: data planes get its last answers", "address", k.upstream.Address, "error", failure)
	case failure == nil && k.failure != nil && k.upstream.warnings.Allow():
		k.upstream.log.Info("the upstream is back", "key", k.Key, "class", k.Class)
	}
	k.connected, k.failure = failure == nil, failure
}

func (k *key) warn(message string, args ...any) { k.upstream.warn(k.owner, message, args...) }

func (k *key) check(err error) {
	if err != nil {
		k.warn("can't update the stored answers of the upstream", "error", err)
	}
}

func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
