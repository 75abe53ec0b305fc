// Package stores tests real databases under real servers, agents and keepers. The tests use the commands of the guides in
// docs/guides/connect/stores. PENTAD_BINARY names the executable of Pentad.
package stores
