package redis

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/dubbo"
	"pentad.dev/pentad/crds/v1alpha1"
)

// The messages that Dubbo's RedisRegistry publishes after it has changed a hash.
const (
	registered   = "register"
	unregistered = "unregister"
)

// dubboLayout has a hash for each interface. A field is a provider's URL, and its value is the deadline in milliseconds since 1970.
func dubboLayout(settings v1alpha1.RedisDubbo, pace registry.Pace) *layout {
	const providers = "/providers"
	keys := newKeyPattern(settings.Root + "/" + v1alpha1.RedisServicePlaceholder + providers)
	session := time.Duration(settings.SessionSeconds) * time.Second
	return &layout{
		keys:     keys,
		keyType:  v1alpha1.RedisHashFields,
		channels: settings.Root + "/*",
		poll:     pace.Of(min(30*time.Second, session/2)),
		life:     pace.Of(session),
		keysOf: func(service string) (string, bool, error) {
			name, err := dubbo.ParseName(service)
			return keys.key(name.Interface), false, err
		},
		decode: func(key string, it item) entry {
			name := strings.TrimSuffix(key[len(settings.Root)+1:], providers)
			listing := dubbo.Directory{Interface: name, Protocol: settings.Protocol}.Parse(it.text)
			e := entry{Entry: listing.Entry, rank: listing.Started, otherProtocol: listing.OtherProtocol}
			if listing.Static {
				return e
			}
			var err error
			if e.deadline, err = parseTime(it.beside); err != nil && e.Err == nil {
				e.Instance = badInstance(key, it, err)
			}
			return e
		},
	}
}

// dubboClient is a client that can also write.
type dubboClient struct {
	*client
	protocol string
}

func (c *dubboClient) directory(key string) dubbo.Directory {
	name, _ := c.layout.keys.service(key)
	return dubbo.Directory{Interface: name, Protocol: c.protocol}
}

// Own implements registry.Writer.
func (c *dubboClient) Own(ctx context.Context) ([]registry.Entry, error) {
	var own []registry.Entry
	err := c.do(ctx, func(server *goredis.Client) error {
		keys, err := c.scan(ctx, server, c.layout.keys.glob("*"), nil)
		if err != nil {
			return err
		}
		return c.fetch(ctx, server, keys, func(key string, items []item) {
			directory := c.directory(key)
			for _, it := range items {
				if entry, ok := directory.Own(it.text, c.conn.Self); ok {
					own = append(own, entry)
				}
			}
		})
	})
	return own, err
}

// Stored implements registry.Encoder.
func (c *dubboClient) Stored(entry registry.Entry) (registry.Entry, error) {
	return dubbo.Stored(c.protocol, entry)
}

// Put implements registry.Writer.
func (c *dubboClient) Put(ctx context.Context, entry registry.Entry) error {
	url, err := dubbo.FormatProvider(c.protocol, entry)
	if err != nil {
		return err
	}
	return c.replace(ctx, entry, url)
}

// Delete implements registry.Writer.
func (c *dubboClient) Delete(ctx context.Context, entry registry.Entry) error {
	return c.replace(ctx, entry, "")
}

// replace deletes the URLs that this agent wrote for an entry, and adds url unless it is empty. Consumers see both steps at once.
func (c *dubboClient) replace(ctx context.Context, entry registry.Entry, url string) error {
	key, _, err := c.layout.keysOf(entry.Service)
	if err != nil {
		return err
	}
	return c.do(ctx, func(server *goredis.Client) error {
		var old []string
		directory := c.directory(key)
		err := c.fetch(ctx, server, []string{key}, func(_ string, items []item) {
			for _, it := range items {
				if directory.Holds(it.text, c.conn.Self, entry) {
					old = append(old, it.text)
				}
			}
		})
		if err != nil || url == "" && len(old) == 0 {
			return err
		}
		pipe := server.TxPipeline()
		if len(old) > 0 {
			pipe.HDel(ctx, key, old...)
		}
		if url == "" {
			pipe.Publish(ctx, key, unregistered)
		} else {
			pipe.HSet(ctx, key, url, strconv.FormatInt(time.Now().UnixMilli(), 10)) // consumers ignore the deadline of a static URL
			pipe.Publish(ctx, key, registered)
		}
		results, err := pipe.Exec(ctx)
		for _, result := range results {
			// The error of the transaction only says that Redis has refused one of its commands.
			if cause := result.Err(); cause != nil && !goredis.HasErrorPrefix(cause, "EXECABORT") {
				err = cause
				break
			}
		}
		return c.explain(fmt.Sprintf("writing the key %q", key), err)
	})
}
