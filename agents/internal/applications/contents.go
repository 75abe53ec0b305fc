package applications

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/process/backoff"
)

// contents keeps the releases that the orders name, compressed. It stores them in the background: a digest can't be out of date.
type contents struct {
	cfg       Config
	needed    atomic.Pointer[[pages]*orders]
	downloads downloads
	// stored is what the Shelf has, by name. It belongs to restore, and then to run.
	stored map[string]bundle

	mu       sync.Mutex
	byDigest bundle
}

func newContents(cfg Config) *contents {
	return &contents{cfg: cfg, stored: map[string]bundle{}, byDigest: bundle{}, downloads: downloads{byDigest: map[string]*download{}}}
}

func (c *contents) restore(values map[string][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, value := range values {
		if b := decodeBundle(name, value); b != nil {
			c.stored[name] = b
			maps.Copy(c.byDigest, b)
		}
	}
}

// Content returns a release. It asks the servers unless the agent has an intact copy.
func (c *contents) Content(ctx context.Context, application, digest string) (manifest.Content, error) {
	c.mu.Lock()
	kept := c.byDigest[digest]
	c.mu.Unlock()
	if decoded, err := manifest.Decode(kept, digest); err == nil {
		return decoded, nil
	}

	fetch := func(ctx context.Context) ([]byte, error) { return c.fetch(ctx, application, digest) }
	encoded, err := c.downloads.start(digest, fetch).wait(ctx)
	if err != nil {
		return manifest.Content{}, err
	}
	return manifest.Decode(encoded, digest)
}

// fetch gets a release from the servers, and keeps it if it is intact.
func (c *contents) fetch(ctx context.Context, application, digest string) ([]byte, error) {
	encoded, err := c.cfg.Fetch(ctx, application, digest)
	if err != nil {
		return nil, err
	}
	if _, err := manifest.Decode(encoded, digest); err != nil {
		return nil, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.byDigest[digest] = encoded
	return encoded, nil
}

func (c *contents) run(ctx context.Context) {
	for failing := false; backoff.Sleep(ctx, retryEvery); {
		err := c.sync(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			c.cfg.Log.Warn("releases aren't stored in the cluster: after a restart, the agent needs a server to correct drift", "error", err)
		}
		failing = err != nil
	}
}

// sync stores the releases that orders name, and deletes the others. It stops at the first error; the next call has another order.
func (c *contents) sync(ctx context.Context) error {
	for name, b := range arrange(c.stored, c.keepNeeded()) {
		if b.equal(c.stored[name]) {
			continue
		}
		if err := c.cfg.Shelf.Put(ctx, name, b.encode(name)); err != nil {
			c.stored[name] = unknownBundle
			return err
		}

		c.stored[name] = b
		if len(b) == 0 {
			delete(c.stored, name)
		}
	}
	return nil
}

// keepNeeded forgets the releases that no order names, and returns a copy of the rest.
func (c *contents) keepNeeded() bundle {
	c.mu.Lock()
	defer c.mu.Unlock()

	needed := map[string]bool{}
	for _, p := range c.needed.Load() {
		for _, order := range p.get() {
			for _, v := range []*v1alpha1.Variant{order.Run, order.Canary, order.Next} {
				if v != nil {
					needed[v.Digest] = true
				}
			}
		}
	}
	c.downloads.keepOnly(needed)
	maps.DeleteFunc(c.byDigest, func(digest string, _ []byte) bool { return !needed[digest] })
	return maps.Clone(c.byDigest)
}
