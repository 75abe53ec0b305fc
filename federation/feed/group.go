package feed

import (
	"context"
	"strings"

	"google.golang.org/grpc/metadata"
)

const (
	// groupHeader is the metadata key for FollowerConfig.Groups. Its suffix lets it hold any bytes.
	groupHeader = "pentad-feed-group-bin"
	// maxGroups limits the groups of one stream. A reader that names more is told of all feeds.
	maxGroups = 8
	// allGroups stands for all feeds. No group has this name.
	allGroups = "/"
)

// group returns the part of the ID before the first slash.
func (id ID) group() string {
	group, _, _ := strings.Cut(string(id), "/")
	return group
}

// groupsOf returns the groups that the caller of Subscribe has asked for.
func groupsOf(ctx context.Context) []string {
	groups := metadata.ValueFromIncomingContext(ctx, groupHeader)
	if len(groups) == 0 || len(groups) > maxGroups {
		return []string{allGroups}
	}
	return groups
}
