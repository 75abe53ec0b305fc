// Package keeper is the process "pentad keeper" beside one member of a store. It checks the orders that the agent brings, stores their
// tokens, and lets the database's driver carry them out. It also runs the database's server, and holds the member's permit. See DESIGN.md.
package keeper
