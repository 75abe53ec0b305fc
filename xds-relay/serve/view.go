package serve

import (
	"cmp"
	"sync"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/feed"
)

// View contains the resources for one class of data planes.
type View struct {
	// Class is the name of the view on the status page.
	Class string
	// Listeners returns the names of the listeners that a data plane gets if it requests all. An error refuses the stream. It must be
	// pure. If it is nil or returns no name, such a data plane gets all listeners in Resources.
	Listeners func(Node) ([]string, error)
	// Resources is the feed to serve: Kind is the type URL, Key the resource's name, Value an encoded google.protobuf.Any.
	// Required.
	Resources *feed.Log
	// Need is called before a stream subscribes to all resources of a type, or to names that Resources lacks. It
	// commits the missing resources that exist, and keeps them current from then on. It is nil if Resources always has everything.
	Need func(names []string, all bool) error
	// OnDemand returns the content of a resource that exists only because a client requests it, such as a gRPC server's Listener,
	// as an encoded google.protobuf.Any. It returns false if there is none with this name. A record in Resources takes precedence.
	// OnDemand must be pure: the same arguments give the same bytes, and it must not block. It may be nil.
	OnDemand func(typeURL, name string) (body []byte, ok bool)
	// Follows returns the name of the routes on which the content of a listener depends, or false. Such a listener is created on request
	// by Derive, and again whenever these routes change. routes has the same format as in Resources, and is nil if they don't exist. Both
	// must be pure, like OnDemand, and may be nil together.
	Follows func(listener string) (routes string, ok bool)
	Derive  func(listener string, routes []byte) (body []byte, ok bool)
	// Absent returns substitute content for a name that does not exist, such as a route that refuses calls or an empty assignment.
	// It is called if OnDemand returns false. It must be pure, like OnDemand. If it is nil or returns false, clients get the resource
	// error NOT_FOUND, which grpc-go does not read.
	Absent func(typeURL, name string) (body []byte, ok bool)
	// Since returns the highest since (an epoch of the estate) of the ownership map in a resource, or 0 if it contains none. It is
	// called once for each resource, when that is added. body has the same format as in Resources. It must be pure, like OnDemand.
	// If it is nil, no stream waits for the state of other relays.
	Since func(typeURL string, body []byte) uint64
	// Clusters returns the names of the clusters that a listener or route names. Clients that subscribe to all clusters get these
	// first. It is called at most once for each resource, and must be pure, like OnDemand. If it is nil, nothing waits for clusters.
	Clusters func(typeURL string, body []byte) []string
	// Bare reads a record of Resources that has the bare form of the resource with the same name, and returns false for other records. The
	// value is nil if the record was deleted. Bare must be pure, like OnDemand. If it is nil, policies are neither tried nor taken back.
	Bare func(kind string, value []byte) (Bare, bool)
	// Demand turns on-demand discovery on. It may be nil.
	Demand *Demand
}

// Node is the description that a data plane sends of itself. It only decides which view the data plane gets. The identity comes
// from the certificate.
type Node struct {
	// Agent is the name of the program, such as "gRPC Go" or "envoy".
	Agent string
	// Center is the zone of the data plane's locality. It may be empty.
	Center string
	// Features lists the client features, such as "envoy.lb.does_not_support_overprovisioning".
	Features []string
	// Metadata contains what the data plane's configuration adds.
	Metadata map[string]any
	// Release is the major and minor version of an Envoy.
	Release [2]uint32
}

func nodeOf(n *corev3.Node) Node {
	version := n.GetUserAgentBuildVersion().GetVersion()
	return Node{
		Agent: Agent(n), Center: cmp.Or(n.GetLocality().GetZone(), declared(n, "center")),
		Features: n.GetClientFeatures(), Metadata: n.GetMetadata().AsMap(),
		Release: [2]uint32{version.GetMajorNumber(), version.GetMinorNumber()},
	}
}

// view is a View with its resources in the form that streams need.
type view struct {
	View
	table *table

	pumping sync.Mutex // serializes the reading of the feed
	cursor  *feed.Cursor
}

func newView(v View, broken faults) *view {
	return &view{View: v, table: newTable(v, broken), cursor: v.Resources.Cursor(feed.Position{})}
}

// run applies changes until stop is closed.
func (v *view) run(stop <-chan struct{}) {
	defer v.cursor.Close()
	var late <-chan time.Time
	for {
		select {
		case <-stop:
			return
		case <-v.cursor.Wake():
			v.pump()
		case <-late:
		}
		if next := v.table.endLateTrials(time.Now()); !next.IsZero() {
			late = time.After(time.Until(next))
		}
	}
}

// pump applies new commits of the feed, and wakes the streams that they concern.
func (v *view) pump() {
	v.pumping.Lock()
	defer v.pumping.Unlock()
	for b, ok := v.cursor.Next(); ok; b, ok = v.cursor.Next() {
		wake(v.table.apply(b, time.Now()))
	}
}

// views contains the views of a server.
type views struct {
	usual *view // Config.View

	mu     sync.Mutex
	chosen map[*View]*view
	unions map[sources]*union

	running sync.WaitGroup
	stop    chan struct{}
}

// viewOf chooses the view for a data plane, and applies all changes to it. The stream must have been admitted.
func (s *Server) viewOf(n Node) (*view, error) {
	v := s.views.usual
	if s.cfg.Choose != nil {
		chosen, err := s.cfg.Choose(n)
		if err != nil {
			return nil, status.Error(codes.Unavailable, err.Error())
		}
		if chosen != nil {
			v = s.views.open(chosen, s.cfg.faults)
		}
	}
	v.pump()
	return v, nil
}

// open returns the view for a View, and starts it the first time.
func (vs *views) open(chosen *View, broken faults) *view {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	v := vs.chosen[chosen]
	if v == nil {
		v = newView(*chosen, broken)
		vs.chosen[chosen] = v
		vs.start(v)
	}
	return v
}

func (vs *views) start(v *view) { vs.running.Go(func() { v.run(vs.stop) }) }

// close stops all views. Their streams must have ended.
func (vs *views) close() {
	close(vs.stop)
	vs.running.Wait()
}
