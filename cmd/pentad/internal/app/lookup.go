package app

import (
	"context"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
)

// ReadEstate returns the objects that placement depends on, for other commands.
func ReadEstate(ctx context.Context, c *client.Client) (v1alpha1.Lookup, error) {
	return readEstate(ctx, c)
}
