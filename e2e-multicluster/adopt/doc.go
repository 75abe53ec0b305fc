// Package adopt tests pentad setup as its users meet it: docs/tutorials/protect.md is followed to the letter, with programs that nobody
// here has written. `make e2e-adopt` runs it, as root.
//
// Each machine is real systemd in namespaces of its own, on an overlay of this machine's files. Regions are 30 ms apart. The test's own
// process is the operator's computer, where ssh and scp are scripts that enter a machine.
package adopt
