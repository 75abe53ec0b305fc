package nacos

import (
	"errors"
	"sync"
	"time"

	"pentad.dev/pentad/agents/registry"
)

// An edit in the console pins an instance's weight, metadata and flag enabled. Nacos accepts later registrations, but shows the pinned values
// (InstanceUtil.updateInstanceMetadata). It forgets them one to two minutes after the instance has gone (ExpiredMetadataCleaner).
const (
	// shownWithin is how long the servers may need to show a registration.
	shownWithin = 5 * time.Second
	// unpinnedAfter is how long an entry stays away to lose its pinned values.
	unpinnedAfter = 3 * time.Minute
)

var (
	errPinned = errors.New("the server keeps another weight or other settings than the agent wrote, as it does after an edit in the console: " +
		"undo the edit, or take the service out of export.services for 3 minutes")
	errHidden    = errors.New("the server accepts the entry, but doesn't list it: check in the console whether the instance is offline")
	errWithdrawn = errors.New("the endpoint is not ready, but an edit in the console has pinned its weight: the agent has removed the entry for 3 minutes")
)

// shape is the part of an entry that decides about calls.
type shape struct {
	weight uint32
	dubbo  string
}

func shapeOf(i registry.Instance) shape { return shape{i.Weight, i.Dubbo} }

type entryID struct{ service, address string }

// attempt is a registration that no read has shown yet.
type attempt struct {
	shape shape
	at    time.Time
	// missed says that the entry was missing once, which a restart of the servers also explains. withdrawn says that it was removed at the time at.
	missed, withdrawn bool
}

// registrations finds the attempts that have no effect. Any goroutine may use it.
type registrations struct {
	pace registry.Pace
	mu   sync.Mutex
	open map[entryID]attempt
}

// judge says why the last registration of an entry had no effect, or returns nil. After errWithdrawn, the entry must not be in Nacos.
func (a *registrations) judge(entry registry.Entry, found holder) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	key := entryID{entry.Service, addressOf(entry.Instance)}
	last, open := a.open[key]
	switch age := found.at.Sub(last.at); {
	case !open:
	case last.withdrawn && age < a.pace.Of(unpinnedAfter):
		return errWithdrawn
	case last.withdrawn:
		delete(a.open, key)
	case last.shape != shapeOf(entry.Instance), age < a.pace.Of(shownWithin):
	case found.own && entry.Weight == 0 && found.shape.weight > 0:
		a.open[key] = attempt{at: found.at, withdrawn: true}
		return errWithdrawn
	case found.own:
		return errPinned
	case last.missed:
		return errHidden
	default:
		a.open[key] = attempt{shape: last.shape, at: found.at, missed: true}
	}
	return nil
}

// wrote notes a registration.
func (a *registrations) wrote(entry registry.Entry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	key := entryID{entry.Service, addressOf(entry.Instance)}
	if last, open := a.open[key]; !open || last.shape != shapeOf(entry.Instance) {
		a.open[key] = attempt{shape: shapeOf(entry.Instance), at: time.Now()}
	}
}

// saw closes the attempts that a read of a service confirms.
func (a *registrations) saw(service string, holders map[string]holder) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for address, h := range holders {
		if key := (entryID{service, address}); h.own && a.open[key].shape == h.shape {
			delete(a.open, key)
		}
	}
}

func (a *registrations) withdrawn(entry registry.Entry) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.open[entryID{entry.Service, addressOf(entry.Instance)}].withdrawn
}

func (a *registrations) forget(entry registry.Entry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.open, entryID{entry.Service, addressOf(entry.Instance)})
}
