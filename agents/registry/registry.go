// Package registry is the interface of an adapter for a registry, such as Consul. An adapter only speaks the registry's protocol. The rules
// that hold for all registries are in the packages reader and writer.
package registry

import (
	"context"
	"errors"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Adapter describes one type of registry.
type Adapter struct {
	Type v1alpha1.RegistryType
	// Grace is how long live instances need to register again after the registry has lost them. For so long after a new connection, the reader
	// keeps the endpoints that this connection has not shown yet.
	Grace time.Duration
	// Open returns a client. It doesn't connect yet.
	Open func(Connection) (Client, error)
}

// ErrUnknown is wrapped by an error of Read if the registry has no trace of a service, and may have lost it (rule 10). The reader then removes
// nothing. For the writer, the service has no instances yet.
var ErrUnknown = errors.New("the registry may have lost its data")

// Client talks to one registry. Its methods may be called at the same time. Services have their native names here.
//
// If the registry doesn't answer, the error wraps source.ErrLost. Other errors say what the registry refused, and what to do.
type Client interface {
	// Watch reads the whole registry, calls out.Whole, and then reports changes. It calls out from one goroutine at a time. It returns when
	// ctx ends, or with an error when it may have missed a change, or the registry may have lost its content. The caller pauses, and calls it again.
	Watch(ctx context.Context, out Observer) error
	// Read returns the instances of one service, as consistently as the registry can. It asks another server than Watch, if there is one.
	Read(ctx context.Context, service string) ([]Instance, error)
	// Close ends all connections. Entries that the client has written stay.
	Close()
}

// Observer receives the content of a registry. After a call, it owns the arguments.
type Observer interface {
	// Whole gives all services. If complete is false, the registry may have hidden some, and the missing services stay as they are.
	Whole(services map[string][]Instance, complete bool)
	// Service gives all instances of one service. Without instances, the service is gone.
	Service(service string, instances []Instance)
	// Put adds or changes one instance.
	Put(service string, instance Instance)
	// Delete removes one instance.
	Delete(service, id string)
	// Problem reports something that doesn't end the watch, such as a token that can't read all services. Nil: there is no problem any more.
	Problem(err error)
}

// Writer is a Client that can also write. If a Registry's layout has no room for an origin, the API refuses its export.
type Writer interface {
	// Own returns the entries whose last step of origin is Connection.Self.
	Own(ctx context.Context) ([]Entry, error)
	// Put creates or replaces an entry with one write. The adapter derives the entry's key from its service, host and port, and from
	// Connection.Self.
	Put(ctx context.Context, entry Entry) error
	// Delete removes an entry that Own returned, or that Put has written. It is no error if the entry is gone.
	Delete(ctx context.Context, entry Entry) error
}

// Encoder is a Writer whose layout can't hold an entry exactly as it is given, or adds something to it. Without this interface, Own must
// return each entry as Put received it, apart from ID and Aliases. Otherwise the entry would be written again at each comparison.
type Encoder interface {
	// Stored returns the entry as Own returns it after Put. It does no I/O. A layout without states returns READY, and then gets only the
	// endpoints that should take calls. An error says why the layout can't hold the entry.
	Stored(entry Entry) (Entry, error)
}

// Renewer is a Writer whose entries end unless they are renewed.
type Renewer interface {
	// RenewEvery is the time between two renewals of an entry. 0: the entries of this layout need none.
	RenewEvery() time.Duration
	// Renew keeps an entry alive. If the registry has lost it, Renew writes it again.
	Renew(ctx context.Context, entry Entry) error
}
