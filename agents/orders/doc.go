// Package orders carries out the StoreOrders in the intent for the members of stores in the agent's cluster, and reports the
// results. It also carries signed tasks to the keepers of members, and their findings back. See DESIGN.md.
package orders
