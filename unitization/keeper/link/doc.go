// Package link connects agents and workloads with the keeper of a store's member.
//
//	server: Sign ──SignedTask──▶ agent: Client ──mTLS──▶ Server: Verify ──▶ Keeper
//
// A server signs a fence.Task for one start of one keeper. So an agent can delay or repeat a Task, but it can't invent or change one, and it
// can't keep one for the keeper's next start. Servers and agents import this package, so it must not import a database's library.
// See DESIGN.md.
package link
