package registries

import (
	"context"
	"time"

	"pentad.dev/pentad/agents/registry"
)

// guardedWriter turns the panics of a client into errors. The writer calls a client from many goroutines, so a guard around its Run would
// miss them. The reader guards its own calls.
type guardedWriter struct {
	registry.Client
	writer registry.Writer
}

// guarded wraps a client that can write. It returns other clients unchanged.
func guarded(client registry.Client) registry.Client {
	if w, ok := client.(registry.Writer); ok {
		return guardedWriter{client, w}
	}
	return client
}

func (g guardedWriter) Read(ctx context.Context, service string) (instances []registry.Instance, err error) {
	err = registry.Guard(func() error { instances, err = g.Client.Read(ctx, service); return err })
	return instances, err
}

func (g guardedWriter) Own(ctx context.Context) (entries []registry.Entry, err error) {
	err = registry.Guard(func() error { entries, err = g.writer.Own(ctx); return err })
	return entries, err
}

func (g guardedWriter) Put(ctx context.Context, entry registry.Entry) error {
	return registry.Guard(func() error { return g.writer.Put(ctx, entry) })
}

func (g guardedWriter) Delete(ctx context.Context, entry registry.Entry) error {
	return registry.Guard(func() error { return g.writer.Delete(ctx, entry) })
}

// Stored returns the entry as it is if the client is no Encoder.
func (g guardedWriter) Stored(entry registry.Entry) (_ registry.Entry, err error) {
	if encoder, ok := g.Client.(registry.Encoder); ok {
		err = registry.Guard(func() error { entry, err = encoder.Stored(entry); return err })
	}
	return entry, err
}

// RenewEvery returns 0 if the client is no Renewer.
func (g guardedWriter) RenewEvery() time.Duration {
	if renewer, ok := g.Client.(registry.Renewer); ok {
		return renewer.RenewEvery()
	}
	return 0
}

func (g guardedWriter) Renew(ctx context.Context, entry registry.Entry) error {
	return registry.Guard(func() error { return g.Client.(registry.Renewer).Renew(ctx, entry) })
}
