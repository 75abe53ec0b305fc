// Package patroni is the driver for PostgreSQL under Patroni. Each member of the store is one Patroni cluster, and all but the primary are
// standby clusters. The driver asks Patroni for each change, and then reads the databases back. Patroni compares no tokens, so this is no
// fence. See DESIGN.md.
package patroni
