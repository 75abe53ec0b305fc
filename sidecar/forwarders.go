package sidecar

import (
	"errors"

	"pentad.dev/pentad/sidecar/primary"
)

// listenerOf returns the name of a store's listener. A supervisor may pass a socket with that name.
func listenerOf(store primary.Store) string { return "store-" + store.Label() }

func (s *Sidecar) openForwarders() {
	metrics := primary.NewMetrics(s.metrics)
	for _, store := range s.config.Stores {
		s.forwarders = append(s.forwarders, primary.New(primary.Config{
			Store: store, Listener: s.listeners[listenerOf(store)], Folder: s.config.DataDir, Relay: s.relays.lastConn, Identity: s.identity,
			Metrics: metrics, Log: s.log, Changed: s.storeChanged,
		}))
	}
}

// storesKnown returns an error for each store whose members are not known.
func (s *Sidecar) storesKnown() error {
	var errs []error
	for _, f := range s.forwarders {
		errs = append(errs, f.Ready())
	}
	return errors.Join(errs...)
}

// storeChanged wakes the requests that wait for a primary.
func (s *Sidecar) storeChanged() {
	if s.instance != nil {
		s.guard.Recheck()
	}
}
