// Package istio writes the services of the estate into a Kubernetes cluster as Istio's ServiceEntries.
package istio
