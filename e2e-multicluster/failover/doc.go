// Package failover measures how long a synchronous PostgreSQL pair takes no writes under Pentad, Patroni and pg_auto_failover. Run it
// with make bench-failover. docs/reference/performance.md describes the method.
//
// The benchmark judges no time. It fails if Pentad loses an acknowledged write, or if any system has two writers or doesn't recover.
package failover
