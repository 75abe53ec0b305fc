package etcd

import (
	"context"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pentad.dev/pentad/agents/registry"
)

var (
	_ registry.Writer  = (*client)(nil)
	_ registry.Encoder = (*client)(nil)
)

// Own implements registry.Writer.
func (c *client) Own(ctx context.Context) (own []registry.Entry, err error) {
	err = c.anyServer(ctx, 0, func(s *server) error {
		all, err := c.list(ctx, s, c.layout.prefix)
		for service, instances := range all.services {
			for _, i := range instances {
				if i.Origin.WrittenBy(c.layout.self) {
					own = append(own, registry.Entry{Service: service, Instance: i})
				}
			}
		}
		return err
	})
	return own, err
}

// Stored implements registry.Encoder. The layout has neither states nor weights.
func (c *client) Stored(entry registry.Entry) (registry.Entry, error) {
	value, err := encode(entry.Instance)
	if err != nil {
		return entry, err
	}
	entry.Instance = decode(c.layout.key(entry), value)
	return entry, entry.Err
}

// Put implements registry.Writer. The key has no lease, so it outlives the agent (rule 21).
func (c *client) Put(ctx context.Context, entry registry.Entry) error {
	value, err := encode(entry.Instance)
	if err != nil {
		return err
	}
	return c.write(ctx, func(ctx context.Context, kv pb.KVClient) error {
		_, err := kv.Put(ctx, &pb.PutRequest{Key: []byte(c.layout.key(entry)), Value: value})
		return err
	})
}

// Delete implements registry.Writer.
func (c *client) Delete(ctx context.Context, entry registry.Entry) error {
	key := c.layout.key(entry)
	if strings.HasPrefix(entry.ID, c.layout.folder(entry.Service)) { // Own has returned the entry, with its key
		key = entry.ID
	}
	return c.write(ctx, func(ctx context.Context, kv pb.KVClient) error {
		_, err := kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(key)})
		return err
	})
}

// write sends a write to the first server that answers. Repeating one is harmless.
func (c *client) write(ctx context.Context, send func(context.Context, pb.KVClient) error) error {
	return c.anyServer(ctx, 0, func(s *server) error {
		return c.request(ctx, s, func(ctx context.Context) error { return send(ctx, pb.NewKVClient(s.conn)) })
	})
}
