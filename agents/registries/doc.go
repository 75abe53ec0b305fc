// Package registries follows the Registry objects that name an agent's cluster. For each, it runs a reader, a writer or both, with the
// credentials from the agent's configuration, and reports their states. See DESIGN.md.
package registries
