// Package fuse is the long-lived parent of a keeper and its database server. It restarts and replaces the keeper while the server goes on. It also
// makes the server end at a deadline, even if every process of Pentad is dead or stopped (STORE-14, STORE-25, STORE-26 and STORE-50).
//
// Supervise is the fuse's process, and Parent is a keeper's connection to it. A Fuse runs the server as the child of a timer process. At the
// deadline, the kernel kills that process, and then sends the server its halt signal. DESIGN.md has the details.
//
// A program that uses this package must call Main first in its function main, and a test binary in TestMain. The package needs Linux.
package fuse
