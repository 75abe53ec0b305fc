// Package load has the benchmarks of package serve that need several processes: the server runs in one of its own, so that its processor
// time and memory contain nothing of the clients. `make bench-xds` runs them.
package load
