// Package gatewayapi reads the HTTPRoutes and GRPCRoutes of a Kubernetes cluster whose parents are services (GEP-1294). It adds them to the
// cluster's feed, and writes their status. See DESIGN.md.
package gatewayapi
