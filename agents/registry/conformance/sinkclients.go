package conformance

import (
	"context"
	"time"

	"pentad.dev/pentad/agents/registry"
)

// writingClient passes all calls to an adapter's client, also calls to its optional methods. Wrappers embed it.
type writingClient struct {
	registry.Client
	registry.Writer
}

func (c writingClient) Stored(e registry.Entry) (registry.Entry, error) {
	if encoder, ok := c.Client.(registry.Encoder); ok {
		return encoder.Stored(e)
	}
	return e, nil
}

func (c writingClient) RenewEvery() time.Duration {
	if renewer, ok := c.Client.(registry.Renewer); ok {
		return renewer.RenewEvery()
	}
	return 0
}

func (c writingClient) Renew(ctx context.Context, e registry.Entry) error {
	return c.Client.(registry.Renewer).Renew(ctx, e)
}

// countedClient counts a Sink's requests.
type countedClient struct {
	writingClient
	sink *Sink
}

func (c countedClient) Own(ctx context.Context) ([]registry.Entry, error) {
	defer c.sink.lists.Add(1)
	return c.Writer.Own(ctx)
}

func (c countedClient) Put(ctx context.Context, e registry.Entry) error {
	c.sink.changes.Add(1)
	return c.Writer.Put(ctx, e)
}

func (c countedClient) Delete(ctx context.Context, e registry.Entry) error {
	c.sink.changes.Add(1)
	if !e.Origin.WrittenBy(c.sink.self()) {
		c.sink.scene.trespassed.Store(true)
	}
	return c.Writer.Delete(ctx, e)
}

// ephemeralClient has a planted bug: its entries end with it.
type ephemeralClient struct{ writingClient }

func (c ephemeralClient) Close() {
	entries, _ := c.Own(context.Background())
	for _, e := range entries {
		_ = c.Delete(context.Background(), e)
	}
	c.Client.Close()
}

// forgetfulClient has a planted bug: it doesn't find the entries that it has written.
type forgetfulClient struct{ writingClient }

func (forgetfulClient) Own(context.Context) ([]registry.Entry, error) { return nil, nil }
