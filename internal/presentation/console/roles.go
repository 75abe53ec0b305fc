package console

import (
	"context"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/client"
)

// foreign reports whether the servers deny the user an action for the named object, because it belongs to another team.
func (v *view) foreign(a action, name string) bool {
	resource := a.resource
	if resource == "recoveries" { // the name is the plan's, and a new run needs the same role as a decision about its plan
		resource = "recoveryplans/approve"
	}
	_, r := v.console.source.use("can "+resource+" "+name, time.Minute, v.deadline, polling(func(ctx context.Context, c *client.Client) (*bool, error) {
		allowed, err := c.Can(ctx, a.verb, resource, name)
		if err != nil {
			return nil, err
		}
		return &allowed, nil
	}))
	allowed, _ := r.value.(*bool)
	return allowed != nil && !*allowed
}

// nameIn returns the segment of a path that {name} matches in its pattern, or an empty string.
func nameIn(pattern, path string) string {
	segments := strings.Split(path, "/")
	if i := slices.Index(strings.Split(pattern, "/"), "{name}"); i >= 0 && i < len(segments) {
		return segments[i]
	}
	return ""
}
