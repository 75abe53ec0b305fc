// Package serve answers xDS streams from a feed of rendered resources. See DESIGN.md.
package serve

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Config configures a Server.
type Config struct {
	// Name identifies this relay to its clients (DiscoveryResponse.control_plane) and in logs. It may be empty.
	Name string
	// View is the default view, which must suit the least capable data planes.
	View
	// Choose returns the view for a data plane, judging by its first request, or nil for the default. An error refuses the stream. Data
	// planes that share a view must get the same pointer, and its Resources must have their first commit. The server keeps each view
	// until it stops. Choose may be nil.
	Choose func(Node) (*View, error)
	// Supplement returns what another xDS server adds to the view of a new stream, or nil. It gets the identity in the client's certificate
	// and the Class of the view. It may be nil.
	Supplement func(identity, class string) *Supplement
	// Secret returns a secret that belongs to one data plane, as an encoded google.protobuf.Any, or false. It must be pure. If it is set,
	// the server has the incremental form of SDS as a service of its own.
	Secret func(n Node, name string) (body []byte, ok bool)
	// Certified reports whether a data plane can show a certificate in its calls, for Server.Callers. It may be nil.
	Certified func(Node) bool
	// Ready reports whether the resources are complete. Before that, streams are refused with UNAVAILABLE, without any response.
	// With nil, it is enough that the Resources of the default view have their first commit mark. Ready is called when a stream opens,
	// and must not block.
	Ready func() bool

	// MaxBytes limits responses that can't be split. gRPC clients refuse messages of 4 MiB, and would request the same response for
	// ever. The default is 3.5 MiB.
	MaxBytes int
	// SplitBytes is the size at which responses are split that need not be complete (routes, endpoints). The default is 1 MiB.
	SplitBytes int
	// MaxNames is the highest number of names that a stream may request for each type. The default is 50,000.
	MaxNames int
	// IdentityBytes is about the memory that the names may take which all streams of an identity request. The default is 64 MiB, enough
	// for 200,000 names that exist or 50,000 that don't.
	IdentityBytes int
	// GateLapse is how long the listeners and routes of a wildcard stream wait until the client has acknowledged the resources that
	// they name. After that, they are sent, and the stream is marked as behind. The default is 10 s.
	GateLapse time.Duration
	// Linger is how long a removed cluster stays in the responses to a client that has just received other routes and still
	// requests the cluster. The default is 1 s.
	Linger time.Duration
	// CatchUp is how long a client waits for routes if it shows a higher since than this relay has. After that, it gets the relay's
	// present routes. The default is 2 s, which is also the maximum (rule 7).
	CatchUp time.Duration
	// CloseBehind is the age of an unanswered response at which a stream that is behind is closed. The default is 30 s.
	CloseBehind time.Duration
	// Drain is the time over which Run spreads the closing of streams after its context has ended. The default is 1 s.
	Drain time.Duration
	// GoAway begins to stop the gRPC server without closing its streams, and must not block: it calls GracefulStop in a goroutine.
	// Run calls it a tenth of Drain before it closes the first stream, so that clients open the next stream at another relay. With
	// nil, they first try this one again, and pause after it refuses them.
	GoAway func()

	// Log may be nil.
	Log *slog.Logger
	// Metrics may be nil.
	Metrics prometheus.Registerer

	// faults is a set of rules that a test breaks on purpose.
	faults faults
}

// Validate returns an error for each wrong field, with its value and the allowed values.
func (c Config) Validate() error {
	var errs []error
	if c.Resources == nil {
		errs = append(errs, errors.New("serve: Resources is nil: must be the feed.Log that the renderer writes"))
	}
	for _, f := range []struct {
		name  string
		value int64
	}{
		{"MaxBytes", int64(c.MaxBytes)},
		{"SplitBytes", int64(c.SplitBytes)},
		{"MaxNames", int64(c.MaxNames)},
		{"IdentityBytes", int64(c.IdentityBytes)},
		{"GateLapse", int64(c.GateLapse)},
		{"Linger", int64(c.Linger)},
		{"CatchUp", int64(c.CatchUp)},
		{"CloseBehind", int64(c.CloseBehind)},
		{"Drain", int64(c.Drain)},
	} {
		if f.value < 0 {
			errs = append(errs, fmt.Errorf("serve: %s is %d: must be positive, or 0 for the default", f.name, f.value))
		}
	}
	full := c.withDefaults()
	if full.MaxBytes >= 4<<20 {
		errs = append(errs, fmt.Errorf("serve: MaxBytes is %d: must be below %d, gRPC's limit", c.MaxBytes, 4<<20))
	}
	if full.SplitBytes > full.MaxBytes {
		errs = append(errs, fmt.Errorf("serve: SplitBytes is %d: must be at most MaxBytes, %d", full.SplitBytes,
			full.MaxBytes))
	}
	if full.CloseBehind < full.GateLapse {
		errs = append(errs, fmt.Errorf("serve: CloseBehind is %v: must be at least GateLapse, %v", full.CloseBehind,
			full.GateLapse))
	}
	if full.CatchUp > maxCatchUp {
		errs = append(errs, fmt.Errorf("serve: CatchUp is %v: must be at most %v", c.CatchUp, maxCatchUp))
	}
	return errors.Join(errs...)
}

func (c Config) withDefaults() Config {
	for _, d := range []struct {
		field *int
		value int
	}{{&c.MaxBytes, 7 << 19}, {&c.SplitBytes, 1 << 20}, {&c.MaxNames, 50_000}, {&c.IdentityBytes, 64 << 20}} {
		if *d.field == 0 {
			*d.field = d.value
		}
	}
	for _, d := range []struct {
		field *time.Duration
		value time.Duration
	}{
		{&c.GateLapse, 10 * time.Second}, {&c.Linger, time.Second}, {&c.CatchUp, maxCatchUp},
		{&c.CloseBehind, 30 * time.Second}, {&c.Drain, time.Second},
	} {
		if *d.field == 0 {
			*d.field = d.value
		}
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	return c
}

// faults are planted bugs, each of which violates one rule. The zero value has none.
type faults struct {
	suppressOnNewStream bool // a named type is not answered on a new stream if the version is the same
	versionWithoutSet   bool // version_info does not depend on the requested set
	ackByVersion        bool // an acknowledgement is matched by version instead of nonce
	ignoreAddedNames    bool // a name added to a subscription is not answered unless its content changes
	silentOnMissing     bool // there is no answer for a name that does not exist
	emptyIsWildcard     bool // empty names mean wildcard also after the stream has requested names
	answerUnready       bool // streams are answered before the first commit mark
	thirdInFlight       bool // no limit of two responses in flight
	noFollow            bool // endpoints are not sent after their changed cluster
	overtake            bool // endpoints are sent before the change of their cluster
	noGate              bool // listeners and routes do not wait for clusters on a wildcard stream
	dropAtOnce          bool // a removed cluster is dropped before the routes that named it
	noCatchUp           bool // routes are sent at once although they are older than the client's
	waitForEver         bool // a relay that doesn't catch up never answers
	orderByHash         bool // the higher hash counts as the newer content
	holdOthers          bool // other types wait with the routes
	anyVersion          bool // every version that begins with a number and a dot counts as one of Pentad's
	sinceSticks         bool // the highest since of a set never decreases
}
