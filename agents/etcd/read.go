package etcd

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/agents/internal/mismatch"
	"pentad.dev/pentad/agents/registry"
)

const (
	// pageSize is the number of keys in one answer, unless that answer is too large.
	pageSize = 5000
	// maxKeys limits the keys with the prefix.
	maxKeys = 1_000_000
	// compareEvery is the time between two comparisons of the cluster id and the revision (rule 15).
	compareEvery = time.Minute
)

// These errors end a watch because it can't go on from its revision (rule 15). The next watch reads everything.
var (
	errCompacted    = errors.New("etcd has compacted revisions that the watch still needs")
	errRewound      = errors.New("etcd's revision has gone back, as after a restore from a backup")
	errOtherCluster = errors.New("etcd has another cluster id than before")
	errSilent       = errors.New("etcd has changes that its watch has not delivered")
)

// snapshot has the instances at one revision of one cluster.
type snapshot struct {
	services map[string][]registry.Instance
	cluster  uint64
	position
}

// position is what a reader has seen: the last revision, and the number of keys with the prefix at that revision.
type position struct{ revision, keys int64 }

// list reads the keys with a prefix. The read is linearizable, and all its pages have the same revision.
func (c *client) list(ctx context.Context, s *server, prefix string) (snapshot, error) {
	all := snapshot{services: map[string][]registry.Instance{}}
	request := &pb.RangeRequest{Limit: pageSize}
	request.Key, request.RangeEnd = keyRange(prefix)
	for {
		page, err := c.page(ctx, s, request)
		switch {
		case status.Code(err) == codes.ResourceExhausted && request.Limit > 1:
			request.Limit = max(1, request.Limit/10)
			continue
		case err != nil:
			return snapshot{}, err
		case request.Revision == 0:
			all.cluster, all.revision = page.GetHeader().GetClusterId(), page.GetHeader().GetRevision()
			request.Revision = all.revision
		}
		if all.keys += int64(len(page.GetKvs())); all.keys > maxKeys {
			return snapshot{}, fmt.Errorf("etcd has more than %d keys with the prefix %q: set a longer spec.etcd.prefix", maxKeys, prefix)
		}
		for _, kv := range page.GetKvs() {
			key := string(kv.GetKey())
			if service, ok := c.layout.service(key); ok {
				all.services[service] = append(all.services[service], decode(key, kv.GetValue()))
			}
			request.Key = append(request.Key[:0], key+"\x00"...)
		}
		if !page.GetMore() || len(page.GetKvs()) == 0 {
			return all, nil
		}
	}
}

func (c *client) page(ctx context.Context, s *server, request *pb.RangeRequest) (page *pb.RangeResponse, err error) {
	err = c.request(ctx, s, func(ctx context.Context) error {
		page, err = pb.NewKVClient(s.conn).Range(ctx, request)
		return err
	})
	return page, err
}

// Read implements registry.Client.
func (c *client) Read(ctx context.Context, service string) (instances []registry.Instance, err error) {
	err = c.anyServer(ctx, 1, func(s *server) error {
		all, err := c.list(ctx, s, c.layout.folder(service))
		instances = all.services[service]
		return err
	})
	return instances, err
}

// Watch implements registry.Client. It never resumes: after any break, the next call reads everything.
func (c *client) Watch(ctx context.Context, out registry.Observer) error {
	var all snapshot
	var watched *server
	if err := c.anyServer(ctx, 0, func(s *server) (err error) {
		watched = s
		all, err = c.list(ctx, s, c.layout.prefix)
		return err
	}); err != nil {
		return err
	}
	cluster := all.cluster
	var seen atomic.Pointer[position]
	seen.Store(new(all.position))
	out.Whole(all.services, true)

	ctx, end := context.WithCancelCause(ctx)
	var comparing sync.WaitGroup
	comparing.Go(func() { end(registry.Guard(func() error { return c.compare(ctx, watched, cluster, &seen) })) })
	end(c.follow(ctx, watched, &seen, out))
	comparing.Wait()
	return context.Cause(ctx)
}

// follow reports the changes after a position, and keeps that position up to date. It always returns an error.
func (c *client) follow(ctx context.Context, s *server, seen *atomic.Pointer[position], out registry.Observer) error {
	create := &pb.WatchCreateRequest{StartRevision: seen.Load().revision + 1, Fragment: true}
	create.Key, create.RangeEnd = keyRange(c.layout.prefix)
	token, err := s.login(ctx, c.credentials)
	if err != nil {
		return c.explain(s, err)
	}
	stream, err := pb.NewWatchClient(s.conn).Watch(outgoing(ctx, token))
	if err != nil {
		return c.failed(s, token, err)
	}
	// If Send fails, Recv returns the reason.
	_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	for {
		answer, err := stream.Recv()
		switch {
		case err != nil:
			return c.failed(s, token, err)
		case answer.GetCompactRevision() != 0:
			return errCompacted
		case answer.GetCanceled():
			return fmt.Errorf("etcd at %s has cancelled the watch: %q", s.address, answer.GetCancelReason())
		}
		for _, event := range answer.GetEvents() {
			seen.Store(seen.Load().after(event))
			key := string(event.GetKv().GetKey())
			switch service, ok := c.layout.service(key); {
			case !ok:
			case event.GetType() == mvccpb.Event_DELETE:
				out.Delete(service, key)
			default:
				out.Put(service, decode(key, event.GetKv().GetValue()))
			}
		}
	}
}

// after returns the position after an event.
func (p position) after(event *mvccpb.Event) *position {
	p.revision = max(p.revision, event.GetKv().GetModRevision())
	if event.GetType() == mvccpb.Event_DELETE {
		p.keys--
	} else if event.GetKv().GetVersion() == 1 {
		p.keys++
	}
	return &p
}

// compare checks regularly that the watch still means something. Behind a proxy, a watch outlives a restore of etcd, and then stays silent.
// etcd also checks the right to read only when a watch begins. compare always returns an error.
func (c *client) compare(ctx context.Context, s *server, cluster uint64, seen *atomic.Pointer[position]) error {
	request := &pb.RangeRequest{Limit: 1, KeysOnly: true}
	request.Key, request.RangeEnd = keyRange(c.layout.prefix)
	// outdated is a position that etcd has left. The watch must leave it too before the next comparison.
	var outdated *position
	for highest := int64(0); ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(c.pace.Of(compareEvery)):
		}
		at := seen.Load()
		highest, request.MinModRevision = max(highest, at.revision), at.revision+1
		page, err := c.page(ctx, s, request)
		switch header := page.GetHeader(); {
		case err != nil:
			return err
		case header.GetClusterId() != cluster:
			return errOtherCluster
		case header.GetRevision() < highest:
			return errRewound
		case seen.Load() == outdated:
			return errSilent
		case len(page.GetKvs()) > 0, page.GetCount() != at.keys: // the count ignores the limit and MinModRevision
			outdated = at
		}
		highest = page.GetHeader().GetRevision()
	}
}

// Survey implements mismatch.Surveyor.
func (c *client) Survey(ctx context.Context) (string, error) {
	request := &pb.RangeRequest{Limit: pageSize, KeysOnly: true}
	request.Key, request.RangeEnd = keyRange("")
	page, err := c.page(ctx, c.servers[c.preferred.Load()], request)
	var keys []string
	for _, kv := range page.GetKvs() {
		keys = append(keys, string(kv.GetKey()))
	}
	return fmt.Sprintf("spec.etcd.prefix: no instance has a key of the form %q, and etcd has %s",
		c.layout.folder("SERVICE")+"ID", mismatch.KeyPrefixes(c.layout.prefix, keys)), err
}
