package relay

import (
	"slices"
	"sync"

	"pentad.dev/pentad/federation/catalog"
)

// needBatch is how many requested services are rendered at once. Changes of the catalog, such as a freeze, wait for one batch at most.
const needBatch = 32

// needOf returns serve.View.Need for a rendition. It is nil unless the view is lazy.
func (p *pipeline) needOf(r *rendition) func(names []string, all bool) error {
	if !r.view.Lazy {
		return nil
	}
	locked := func(f func(*catalog.Catalog)) {
		p.catalog.Read(func(c *catalog.Catalog) {
			p.mu.Lock()
			defer p.mu.Unlock()
			f(c)
		})
	}
	some := func(names []string) (err error) {
		for batch := range slices.Chunk(names, needBatch) {
			locked(func(c *catalog.Catalog) { err = r.renderer.Need(c, batch, r.resources) })
			if err != nil {
				break
			}
		}
		return err
	}
	everything := sync.OnceValue(func() error {
		var names []string
		locked(func(c *catalog.Catalog) {
			r.renderer.EndLaziness()
			names = c.Names()
		})
		return some(names)
	})
	return func(names []string, all bool) error {
		if all {
			return everything()
		}
		return some(names)
	}
}
