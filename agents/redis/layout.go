package redis

import (
	"context"
	"regexp"
	"strconv"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/crds/v1alpha1"
)

// layout says where a registry has its entries, and what they mean. Its periods are at the connection's pace.
type layout struct {
	keys    keyPattern
	keyType v1alpha1.RedisKeyType
	// keysOf returns the key of a service. If several is set, it returns a pattern of Redis for the service's keys.
	keysOf func(service string) (key string, several bool, err error)
	decode func(key string, it item) entry
	// channels is the pattern of the channels on which writers announce changes. A channel has the name of the key. Empty: they announce nothing.
	channels string
	// poll is the time between two reads of all keys.
	poll time.Duration
	// life is how long an entry with a deadline lives without a renewal.
	life time.Duration
}

// item is an entry as Redis has it.
type item struct {
	text string
	// beside is the value that belongs to a field of a hash, or the score of a member.
	beside string
	// wrongType says that the item stands for a whole key of another type.
	wrongType bool
}

// entry is a decoded item.
type entry struct {
	registry.Entry
	// deadline is the entry's end by its writer's clock. It is zero if the entry needs no renewal.
	deadline time.Time
	// rank chooses among entries with the same ID: the highest counts.
	rank int64
	// otherProtocol is the same as in dubbo.Listing.
	otherProtocol bool
}

// request adds the command that reads a key to a pipeline. The function that it returns has the result after the pipeline has run.
func request(ctx context.Context, pipe goredis.Pipeliner, keyType v1alpha1.RedisKeyType, key string) func() ([]item, error) {
	texts := func(cmd *goredis.StringSliceCmd) func() ([]item, error) {
		return func() (items []item, err error) {
			for _, text := range cmd.Val() {
				items = append(items, item{text: text})
			}
			return items, cmd.Err()
		}
	}
	switch keyType {
	case v1alpha1.RedisHashValues:
		return texts(pipe.HVals(ctx, key))
	case v1alpha1.RedisSet:
		return texts(pipe.SMembers(ctx, key))
	case v1alpha1.RedisList:
		return texts(pipe.LRange(ctx, key, 0, -1))
	case v1alpha1.RedisString:
		cmd := pipe.Get(ctx, key)
		return func() ([]item, error) { return []item{{text: cmd.Val()}}, cmd.Err() }
	case v1alpha1.RedisSortedSet:
		cmd := pipe.ZRangeWithScores(ctx, key, 0, -1)
		return func() (items []item, err error) {
			for _, z := range cmd.Val() {
				text, _ := z.Member.(string)
				items = append(items, item{text: text, beside: strconv.FormatFloat(z.Score, 'f', -1, 64)})
			}
			return items, cmd.Err()
		}
	default:
		cmd := pipe.HGetAll(ctx, key)
		return func() (items []item, err error) {
			for field, value := range cmd.Val() {
				items = append(items, item{text: field, beside: value})
			}
			return items, cmd.Err()
		}
	}
}

// keyPattern is a pattern of keys with {service}, and at most one *. All other characters stand for themselves.
type keyPattern struct {
	text  string
	match *regexp.Regexp
}

func newKeyPattern(text string) keyPattern {
	// The * takes as much as it can, because its part often holds the separator, as in services:orders:10.0.0.1:80.
	expression := strings.NewReplacer(`\{service\}`, `(.+?)`, `\*`, `.*`).Replace(regexp.QuoteMeta(text))
	return keyPattern{text: text, match: regexp.MustCompile(`(?s)^` + expression + `$`)}
}

// service returns the part of a key that stands for {service}.
func (p keyPattern) service(key string) (string, bool) {
	found := p.match.FindStringSubmatch(key)
	if found == nil {
		return "", false
	}
	return found[1], true
}

// several reports whether a service may have several keys.
func (p keyPattern) several() bool { return strings.Contains(p.text, "*") }

// key returns a key of a service.
func (p keyPattern) key(service string) string {
	return strings.Replace(p.text, v1alpha1.RedisServicePlaceholder, service, 1)
}

// glob returns the pattern of Redis for the keys of a service. The service * stands for all.
func (p keyPattern) glob(service string) string {
	return strings.NewReplacer(`\`, `\\`, `?`, `\?`, `[`, `\[`, `]`, `\]`).Replace(p.key(service))
}

// prefix returns the text with which all keys begin.
func (p keyPattern) prefix() string {
	prefix, _, _ := strings.Cut(p.key("*"), "*")
	return prefix
}
