package feed

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"
)

const (
	// prefixHeader is the metadata key for FollowerConfig.Prefixes. Its suffix lets it hold any bytes.
	prefixHeader = "pentad-feed-prefix-bin"
	// maxPrefixes limits the work under a log's lock. A reader with more prefixes is told of all feeds.
	maxPrefixes = 8
)

// interest passes the changes that concern a reader to its stream's inbox.
type interest struct {
	inbox    *inbox
	prefixes []string
}

// interestOf returns what the caller of Subscribe has asked for.
func interestOf(ctx context.Context, in *inbox) *interest {
	prefixes := metadata.ValueFromIncomingContext(ctx, prefixHeader)
	if len(prefixes) == 0 || len(prefixes) > maxPrefixes {
		prefixes = []string{""}
	}
	return &interest{inbox: in, prefixes: prefixes}
}

func (i *interest) covers(id ID) bool {
	return slices.ContainsFunc(i.prefixes, func(prefix string) bool { return strings.HasPrefix(string(id), prefix) })
}

func (i *interest) observe(l *Log, e event) {
	if i.covers(l.id) {
		i.inbox.observe(l, e)
	}
}
