package conformance

import (
	"context"
	"errors"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/reader"
	"pentad.dev/pentad/agents/source"
)

func sourceBugs() []sourceBug {
	return []sourceBug{
		{name: "the younger name wins", foundBy: "colliding names", shows: "is left out, because", faults: reader.Faults{YoungerNameWins: true}},
		{name: "instances of other clusters are taken", foundBy: "selection", shows: "127.1.1.51:", faults: reader.Faults{NoSelection: true}},
		{name: "a new agent starts from nothing", foundBy: "restart of the agent", shows: "but the grace is", faults: reader.Faults{NoResume: true}},
		{name: "a new connection removes at once", foundBy: "empty answer after a restart", shows: "but the grace is", faults: reader.Faults{NoGrace: true}},
		{name: "a large removal is not confirmed", foundBy: "half of the instances gone", shows: "without asking", faults: reader.Faults{NoConfirmation: true}},
		{name: "a bad entry spoils its service", foundBy: "bad entries", shows: "[127.1.0.2:20001], want", faults: reader.Faults{BadEntrySpoilsService: true}},
		{name: "the old client is closed first", foundBy: "new credentials", shows: "[127.1.0.2:20001], want", faults: reader.Faults{CloseOldClientFirst: true}},
		{name: "our own entries are imported", foundBy: "origins", shows: "127.1.0.4:20003], want", faults: reader.Faults{ImportOwnEntries: true}},
		{name: "Read finds nothing", foundBy: "false removal", shows: "should stay", spoil: func(c registry.Client) registry.Client { return blindReader{c} }},
		{name: "Watch hides a new connection", foundBy: "empty answer after a restart", shows: "before a new connection", spoil: retryOnError(false)},
		{name: "a lost registry is not reported", foundBy: "cut connection", shows: "that wraps source.ErrLost", spoil: retryOnError(false)},
		{name: "a refusal counts as an empty registry", foundBy: "revoked credentials", shows: "should stay", spoil: retryOnError(true)},
	}
}

// blindReader says that every service is empty when it is asked again.
type blindReader struct{ registry.Client }

func (blindReader) Read(context.Context, string) ([]registry.Instance, error) { return nil, nil }

// retrier calls Watch again after an error, instead of returning it. If empty is true, it also takes a refusal for an empty registry.
type retrier struct {
	registry.Client
	empty bool
}

func retryOnError(empty bool) func(registry.Client) registry.Client {
	return func(c registry.Client) registry.Client { return retrier{c, empty} }
}

func (r retrier) Watch(ctx context.Context, out registry.Observer) error {
	for ctx.Err() == nil {
		if err := r.Client.Watch(ctx, out); r.empty && ctx.Err() == nil && !errors.Is(err, source.ErrLost) {
			out.Whole(nil, true)
			out.Problem(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
	return ctx.Err()
}

func (r retrier) Read(ctx context.Context, service string) ([]registry.Instance, error) {
	instances, err := r.Client.Read(ctx, service)
	if r.empty && !errors.Is(err, source.ErrLost) {
		err = nil
	}
	return instances, err
}
