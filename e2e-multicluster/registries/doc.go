// Package registries tests Registries from end to end: with the real binary, a real etcd, and a gRPC client that reads xDS. Run
// `make e2e-registries`.
package registries
