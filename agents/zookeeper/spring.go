package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/go-zookeeper/zk"

	"pentad.dev/pentad/agents/registry"
)

// springWriter is a client that also writes instances of Spring Cloud.
type springWriter struct {
	*client
	*applications
}

// prefix begins the names of this agent's nodes, and of no others.
func (c *springWriter) prefix() string {
	return fmt.Sprintf("pentad-%016x-", xxhash.Sum64String(c.conn.Self))
}

func (c *springWriter) idOf(entry registry.Entry) string {
	return fmt.Sprintf("%s%s-%d", c.prefix(), entry.Host, entry.Port)
}

// Own implements registry.Writer.
func (c *springWriter) Own(ctx context.Context) ([]registry.Entry, error) {
	var own [][]registry.Entry
	prefix := c.prefix()
	err := c.do(ctx, func(s *session) error {
		if err := s.sync(); err != nil {
			return err
		}
		services, err := s.list(c.root)
		if err != nil {
			return err
		}
		own = make([][]registry.Entry, len(services))
		return each(len(services), func(i int) error {
			parent := c.root + "/" + services[i]
			ids, err := s.list(parent)
			if err != nil {
				return err
			}
			nodes, err := s.data(parent, slices.DeleteFunc(ids, func(id string) bool { return !strings.HasPrefix(id, prefix) }))
			for id, data := range nodes {
				if instance, _ := decodeSpring(id, data); instance.Origin.WrittenBy(c.conn.Self) {
					own[i] = append(own[i], registry.Entry{Service: services[i], Instance: instance})
				}
			}
			return err
		})
	})
	return slices.Concat(own...), err
}

// Stored implements registry.Encoder.
func (c *springWriter) Stored(entry registry.Entry) (registry.Entry, error) {
	if _, err := c.nodeOf(entry.Service); err != nil {
		return registry.Entry{}, err
	}
	data, err := encodeSpring(c.idOf(entry), entry, time.Time{})
	if err != nil {
		return registry.Entry{}, err
	}
	entry.Instance, _ = decodeSpring(c.idOf(entry), data)
	return entry, entry.Err
}

// Put implements registry.Writer.
func (c *springWriter) Put(ctx context.Context, entry registry.Entry) error {
	parent, err := c.nodeOf(entry.Service)
	if err != nil {
		return err
	}
	id := c.idOf(entry)
	data, err := encodeSpring(id, entry, time.Now())
	if err != nil {
		return err
	}
	node := parent + "/" + id
	return c.do(ctx, func(s *session) error {
		_, err := s.Set(node, data, -1)
		if errors.Is(err, zk.ErrNoNode) {
			// As with Curator, the application's node is a container. ZooKeeper removes it after its last instance.
			var acl []zk.ACL
			if acl, err = s.ensure(parent, zk.FlagContainer); err != nil {
				return err
			}
			_, err = s.Create(node, data, c.entryFlags(), acl)
		}
		return s.explain("writing", node, err)
	})
}

// Delete implements registry.Writer.
func (c *springWriter) Delete(ctx context.Context, entry registry.Entry) error {
	parent, err := c.nodeOf(entry.Service)
	if err != nil {
		return err
	}
	node := parent + "/" + c.idOf(entry)
	return c.do(ctx, func(s *session) error {
		if err := s.Delete(node, -1); !errors.Is(err, zk.ErrNoNode) {
			return s.explain("deleting", node, err)
		}
		return nil
	})
}
