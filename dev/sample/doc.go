// Package sample is a workload for observing an estate. It contains the services catalog, assets and orders as real gRPC servers,
// and a load generator with proxyless gRPC clients that records every request.
//
// Both sides are configured only by xDS: they read the bootstrap in GRPC_XDS_BOOTSTRAP, like any gRPC program. A Server runs
// several instances, each with its own listener. Its answers say which instance they come from. A Load calls xds:///<service> at a
// fixed rate, independent of the answers (an open loop: slow answers don't reduce the load). It uses neither WaitForReady nor a
// retry policy, so errors are visible. grpc-go itself still does the transparent retry of gRFC A6: it sends a request once more if
// that certainly never reached an application (it was not written, or the server's GOAWAY or REFUSED_STREAM says so). While all
// connections are being made, gRPC queues a request until its deadline.
//
// # Units
//
// An instance may belong to a unit's cell. Then it has its own guard (unitization/guard) with the cell's certificate, and stores
// its writes in the unit's Store, a ledger (package ledger). The path of a write:
//
//	Load ── guard's client side ── xDS route ──▶ guard ──▶ handler ──▶ Store
//	        stamps, tries again                  journal                log
//
// The client gives each write an id, and the store writes it only once, however often it arrives. A write has one of three results,
// which must not be confused:
//
//   - acknowledged: a majority of the store's members has it on disk;
//   - refused (FAILED_PRECONDITION): it was not written. The refusal comes from a guard, a route, or a handler whose store takes
//     no writes and has not written it;
//   - unknown (anything else): it may have been written or not.
//
// The load generator writes to all shards in turn while it reads. For each write, it records how often this was sent and refused
// before its final result. It computes shards independently: the shards that routes and guards derive from a key are compared with
// its own, and not taken from the same table. The guards' journals record which writes were admitted. They do so before the handler
// begins, and therefore before a freeze could be acknowledged. Journals, records and logs are files that survive SIGKILL, and the
// verdict uses nothing else (drill/oracle).
//
// # Sales
//
// In a sale, one service has a fixed capacity, and its clients follow a Scene: a file that says how many calls they make, and which
// instances fail. Each call has an importance, and passes the adaptive limit of package shed. Both sides record when the machine
// did not let them run.
//
// An order for the Deal takes the path that a load test needs. It calls catalog, chooses its store by the mark, and queues a coupon
// without the mark.
//
// # Stopping
//
// When a Server stops, its guards drain first, then the servers stop, and then its ledgers, since each of them needs the next.
package sample
