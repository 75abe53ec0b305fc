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
)

// snapshot has the instances at one revision of one cluster.
type snapshot struct {
	services map[string][]registry.Instance
	cluster  uint64
	revision int64
}

// list reads the keys with a prefix. The read is linearizable, and all its pages have the same revision.
func (c *client) list(ctx context.Context, s *server, prefix string) (snapshot, error) {
	all := snapshot{services: map[string][]registry.Instance{}}
	request := &pb.RangeRequest{Limit: pageSize}
	request.Key, request.RangeEnd = keyRange(prefix)
	for keys := 0; ; {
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
		if keys += len(page.GetKvs()); keys > maxKeys {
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
	var revision atomic.Int64
	revision.Store(all.revision)
	out.Whole(all.services, true)

	ctx, end := context.WithCancelCause(ctx)
	var comparing sync.WaitGroup
	comparing.Go(func() { end(registry.Guard(func() error { return c.compare(ctx, watched, cluster, &revision) })) })
	end(c.follow(ctx, watched, &revision, out))
	comparing.Wait()
	return context.Cause(ctx)
}

// follow reports the changes after a revision, and keeps that revision up to date. It always returns an error.
func (c *client) follow(ctx context.Context, s *server, revision *atomic.Int64, out registry.Observer) error {
	create := &pb.WatchCreateRequest{StartRevision: revision.Load() + 1, Fragment: true}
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
			revision.Store(max(revision.Load(), event.GetKv().GetModRevision()))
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

// compare checks regularly that the watch still means something. Behind a proxy, a watch outlives a restore of etcd, and then stays silent.
// etcd also checks the right to read only when a watch begins. compare always returns an error.
func (c *client) compare(ctx context.Context, s *server, cluster uint64, revision *atomic.Int64) error {
	request := &pb.RangeRequest{Limit: 1, KeysOnly: true}
	request.Key, request.RangeEnd = keyRange(c.layout.prefix)
	for highest := int64(0); ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(c.pace.Of(compareEvery)):
		}
		highest = max(highest, revision.Load())
		page, err := c.page(ctx, s, request)
		switch header := page.GetHeader(); {
		case err != nil:
			return err
		case header.GetClusterId() != cluster:
			return errOtherCluster
		case header.GetRevision() < highest:
			return errRewound
		default:
			highest = header.GetRevision()
		}
	}
}
