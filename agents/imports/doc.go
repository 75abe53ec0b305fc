// Package imports keeps the services of the estate in a Kubernetes cluster. It reads the catalog, and decides when to write. A Sink
// decides which objects a service becomes.
package imports
