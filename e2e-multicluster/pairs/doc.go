// Package pairs tests a Synchronous store of two members with real databases, servers, agents and keepers. The tests use only the commands
// of docs/guides/connect/stores/pairs.md. PENTAD_BINARY names the executable of Pentad.
package pairs
