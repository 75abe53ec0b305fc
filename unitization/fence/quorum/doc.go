// Package quorum is the driver for a store that elects its own leader, with etcd as the database. One key in etcd says whether the store is
// open, and for which member. A fence is a write of that key, so it takes effect at all members at once. See DESIGN.md.
package quorum
