// Package dev runs a whole estate on one machine. `pentad dev` and `pentad drill` use it.
//
// A Site is an estate in one data folder, which contains its ports, certificates, configuration files, a registry file for each
// cluster, and the folders and logs of all processes. Its Supervisor starts every server, agent, relay, sample workload and load
// generator as a separate process of the same binary. So each of them can be killed with SIGKILL, and the others notice only that
// it no longer answers.
//
// An estate file may divide services among units (Unitizations, Stores). Then each center's sample process runs an instance of each
// service in each cell of the center, with a certificate of the cell. It also runs the members of the stores, with their own
// certificates. The agent gives these members their permits. Stores and Unitizations are declared together with the rest.
//
// A drill may add the shop (ShopConfig): a service in Python behind Envoy and the sidecar's guard, with public gateways.
//
// A drill may prepare a sale instead (SaleConfig): a service with a fixed capacity and spare instances, and a center that joins later.
//
// A drill may also run real databases under keepers, in an estate without workloads (BankConfig).
//
// Cut and Heal cut and restore the network between places. Every process follows one file in the data folder (process/cut), which
// contains the place of each address.
//
// `pentad dev` also serves a Unix socket in the data directory, for its own user only. Do and Processes are its clients: they kill, start,
// cut and heal regions, centers and processes, and list their states.
//
// With KindConfig, only the servers are processes, and each center has a kind cluster. Each step of the start asks Docker, the cluster or
// the servers what is left to do, so it can be interrupted anywhere. The clusters outlive a killed `pentad dev`. They carry the path of
// the data directory as their owner's mark, and no cluster without it is changed.
//
// Invariants:
//
//   - Only one Site at a time uses a data folder. The folder always keeps its layout version and its estate file.
//   - A port is chosen once and stays the same after every restart. The Site reserves it from Open to Close (process/port), so no
//     other estate chooses it before its process starts, or while that is dead.
//   - The supervisor binds a child's listeners, passes them on by file descriptor, and closes its own copies at once. Otherwise
//     the kernel would accept connections to a killed child, and they would hang.
//   - Children die with the supervisor, in whatever way that ends (PR_SET_PDEATHSIG). This signal depends on the thread that
//     forked. So one locked thread starts all children, and lives as long as the supervisor. On macOS, and with the build
//     tag portable, each child has a watchdog process instead.
//   - Each child has its own process group. So Ctrl-C reaches only the supervisor, which stops the children in order (clients
//     first, servers last).
//   - A process that has ended is started again only by an explicit call.
package dev
