package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"pentad.dev/pentad/agents/internal/mismatch"
	"pentad.dev/pentad/agents/registry"
)

// sentinelTimeout limits a question to a Sentinel. It is short, because each check waits for all Sentinels.
const sentinelTimeout = 3 * time.Second

// opinion is what one Sentinel says about the primary. Each failover has a higher epoch.
type opinion struct {
	address string
	epoch   uint64
	err     error
}

// askSentinels returns the primary of the highest epoch, because a Sentinel that is cut off keeps naming the old one. A failover needs a
// majority of the Sentinels. So there is an error unless at least half of them answer, and the address is empty if none does.
// See https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/.
func (c *client) askSentinels(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, sentinelTimeout)
	defer cancel()
	opinions := make([]opinion, len(c.conn.Spec.Addresses))
	var asking sync.WaitGroup
	for i, address := range c.conn.Spec.Addresses {
		asking.Go(func() {
			o := &opinions[i]
			o.err = registry.Guard(func() error { return c.askSentinel(ctx, address, o) })
		})
	}
	asking.Wait()
	var newest opinion
	var errs []error
	for _, o := range opinions {
		if o.err != nil {
			errs = append(errs, o.err)
		} else if newest.address == "" || o.epoch > newest.epoch {
			newest = o
		}
	}
	if 2*len(errs) > len(opinions) {
		return newest.address, fmt.Errorf("%d of %d Sentinels name a primary: %w", len(opinions)-len(errs), len(opinions), errors.Join(errs...))
	}
	return newest.address, nil
}

// askSentinel fills in the opinion of one Sentinel. Sentinels often have no password although Redis has one, so it logs in only if it must.
func (c *client) askSentinel(ctx context.Context, address string, o *opinion) error {
	connect := func(login registry.Credentials) *goredis.Client {
		options := c.options(address, nil)
		options.DB, options.Username, options.Password = 0, login.Username, login.Password
		return goredis.NewClient(options)
	}
	sentinel := connect(registry.Credentials{})
	defer func() { sentinel.Close() }()
	monitored := goredis.NewMapStringStringSliceCmd(ctx, "sentinel", "masters")
	err := sentinel.Process(ctx, monitored)
	if isRefusal(err) && c.conn.Credentials.Password != "" {
		sentinel.Close()
		sentinel = connect(c.conn.Credentials)
		err = sentinel.Process(ctx, monitored)
	}
	doing := "asking the Sentinel at " + address
	if goredis.HasErrorPrefix(err, "unknown command") {
		return fmt.Errorf("spec.addresses: %s is no Sentinel: list the Sentinels, or remove spec.redis.sentinelPrimary", address)
	} else if err != nil {
		return c.explain(doing, err)
	}
	var names []string
	for _, primary := range monitored.Val() {
		names = append(names, primary["name"])
	}
	i := slices.Index(names, c.sentinelPrimary)
	if i < 0 {
		return fmt.Errorf("spec.redis.sentinelPrimary: the Sentinel at %s doesn't monitor %q, but %s",
			address, c.sentinelPrimary, mismatch.Nearest(c.sentinelPrimary, slices.Values(names)))
	}
	// Until a failover ends, its leader lists the new epoch with the old address. This command has the new address.
	at, err := sentinel.Do(ctx, "sentinel", "get-master-addr-by-name", c.sentinelPrimary).StringSlice()
	if len(at) != 2 {
		return c.explain(doing, cmp.Or(err, errors.New("the answer has no address")))
	}
	o.address = net.JoinHostPort(at[0], at[1])
	o.epoch, err = strconv.ParseUint(monitored.Val()[i]["config-epoch"], 10, 64)
	return c.explain(doing, err)
}
