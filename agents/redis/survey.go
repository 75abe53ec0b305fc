package redis

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	goredis "github.com/redis/go-redis/v9"

	"pentad.dev/pentad/agents/internal/mismatch"
)

// usedDatabase matches the databases in the answer to INFO keyspace.
var usedDatabase = regexp.MustCompile(`(?m)^db\d+`)

// Survey implements mismatch.Surveyor. It looks at about 1,000 keys.
func (c *client) Survey(ctx context.Context) (text string, err error) {
	err = c.do(ctx, func(server *goredis.Client) error {
		keys, _, err := server.Scan(ctx, 0, "", 1000).Result()
		text = fmt.Sprintf("spec.redis: no key %q has a live instance, and database %d has %s",
			c.layout.keys.text, c.database, mismatch.KeyPrefixes(c.layout.keys.text, keys))
		if len(keys) == 0 { // the user may lack the right for INFO
			if used := usedDatabase.FindAllString(server.Info(ctx, "keyspace").Val(), -1); len(used) > 0 {
				text += "; there are keys in " + mismatch.Nearest("", slices.Values(used))
			}
		}
		return c.explain("listing keys", err)
	})
	return text, err
}
