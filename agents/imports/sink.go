package imports

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
)

// ManagedBy is the annotation of the objects that agents write. Its value is kubernetes.Manager.
const ManagedBy = "pentad.dev/managed-by"

// Sink is one form of imported services, such as ServiceImports. An import is identified by the ObjectName of its service. Methods are
// called concurrently, but Plan and Send not for the same import.
type Sink interface {
	// Configure gets each version of the Cluster's spec, and returns the sink's part of it. Nil switches the sink off.
	Configure(*v1alpha1.ClusterSpec) *v1alpha1.ClusterImports
	// Watch reports each import whose objects change, until ctx is done. It calls synced once it has read all objects.
	Watch(ctx context.Context, changed func(cache.ObjectName), synced func()) error
	// Existing returns each import of which agents have written objects, once.
	Existing() []cache.ObjectName
	// Plan compares the objects of an import with an offer. refused is the error of the last attempt, or nil.
	Plan(at cache.ObjectName, offer Offer, refused error) (Plan, error)
	// Send sends the request of a step, and also returns the resource that it was for.
	Send(context.Context, Step) (schema.GroupResource, error)
}

// Offer says what an import should be.
type Offer struct {
	View View
	// Service is Importable, or nil if the import should not exist.
	Service *catalog.Service
	// Withdrawn reports whether a cluster that Service lacks has certainly stopped exporting it. Otherwise its endpoints are kept.
	Withdrawn func(cluster string) bool
}

// Plan has the requests that are possible now. If they change objects, the Writer asks for the next Plan.
type Plan struct {
	Steps []Step
	// Paced is true if the steps patch endpoints or report a refusal, which happens at most once a second for an import.
	Paced bool
	// Kept is true if something stays only because its cluster is silent. The Writer then asks again later.
	Kept bool
}

// ForeignError names an object of another program that is in the way of an import.
type ForeignError string

func (e ForeignError) Error() string {
	return string(e) + " that Pentad didn't write has its name: delete it if nothing else uses it"
}
