// Package fuse runs a database server so that it ends at a deadline, even if every process of Pentad is dead or stopped (rules 14, 25 and 26 of
// stores).
//
// The fuse is a second process of the running program, and the server is its child. At the deadline, a timer in the kernel kills the fuse. The
// kernel then sends the server its halt signal. No code of Pentad has to run for that. DESIGN.md has the details.
//
// A program that uses this package must call Main first in its function main, and a test binary in TestMain. The package needs Linux.
package fuse
