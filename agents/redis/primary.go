package redis

import (
	"context"
	"errors"
	"fmt"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"pentad.dev/pentad/agents/source"
)

// checkPrimaryEvery is the time between two checks that a connection still leads to the primary.
const checkPrimaryEvery = 5 * time.Second

// primary connects to the first address that answers, and is not a replica. With Sentinels, it connects to the server that they name.
func (c *client) primary(ctx context.Context) (*goredis.Client, error) {
	addresses := c.conn.Spec.Addresses
	if c.sentinelPrimary != "" {
		elected, err := c.askSentinels(ctx)
		if elected == "" {
			return nil, err
		}
		addresses = []string{elected}
	}
	var errs []error
	for _, address := range addresses {
		server := c.newServer(address, requirePrimary)
		stop := context.AfterFunc(ctx, func() { server.Close() })
		err := server.Ping(ctx).Err()
		if !stop() {
			return nil, ctx.Err()
		}
		if err == nil {
			return server, nil
		}
		server.Close()
		errs = append(errs, c.explain("connecting to "+address, err))
	}
	return nil, errors.Join(errs...)
}

var (
	errReplica = errors.New("the server is a replica: spec.addresses must lead to the primary too")
	errMode    = errors.New("spec.addresses must name a primary and its replicas, or Sentinels if spec.redis.sentinelPrimary is set, and not Redis Cluster")
)

// requirePrimary refuses servers that may have old content, or only a part of it (rule 10).
func requirePrimary(ctx context.Context, conn *goredis.Conn) error {
	hello, err := conn.Hello(ctx, 2, "", "", "").Result()
	switch {
	case isRefusal(err):
		// Redis 5 has no HELLO. If the login has failed, the next command says so.
		if role, _ := conn.Do(ctx, "role").Slice(); len(role) > 0 && role[0] == "slave" {
			return errReplica
		}
	case err != nil:
		return err
	case hello["mode"] == "cluster", hello["mode"] == "sentinel":
		return fmt.Errorf("the server has the mode %s: %w", hello["mode"], errMode)
	case hello["role"] == "replica":
		return errReplica
	}
	return nil
}

// checkPrimary returns an error if a server is no longer the primary. Neither REPLICAOF nor a failover behind the server's back ends its
// connections. doubt says why the Sentinels can't confirm the server.
func (c *client) checkPrimary(ctx context.Context, server *goredis.Client) (doubt, err error) {
	address := server.Options().Addr
	if c.sentinelPrimary != "" {
		var elected string
		if elected, doubt = c.askSentinels(ctx); doubt == nil && elected != address {
			return nil, fmt.Errorf("%w: the Sentinels have replaced the primary %s with %.300q", source.ErrLost, address, elected)
		}
	}
	conn := server.Conn()
	defer conn.Close()
	return doubt, c.explain("checking the role of "+address, requirePrimary(ctx, conn))
}

// checkIsDue reports whether the caller should check the shared server.
func (c *client) checkIsDue() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	due := time.Since(c.checked) >= c.conn.Pace.Of(checkPrimaryEvery)
	if due {
		c.checked = time.Now()
	}
	return due
}

// followPrimary returns an error when the watched server is no longer the primary.
func (w *watch) followPrimary(ctx context.Context, server *goredis.Client) error {
	for more := true; more; more = sleep(ctx, w.conn.Pace.Of(checkPrimaryEvery)) {
		doubt, err := w.checkPrimary(ctx, server)
		if err != nil {
			return err
		}
		if doubt != nil {
			// The cause is not wrapped: the server answers, so the registry isn't lost.
			doubt = errors.New("the agent may miss a failover: " + doubt.Error())
		}
		select {
		case w.doubts <- doubt:
		case <-ctx.Done():
		}
	}
	return nil
}
