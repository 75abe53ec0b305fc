// Package peeruser finds out which user of the machine has connected to a Unix socket. The kernel states it, so a caller can't forge it.
package peeruser
