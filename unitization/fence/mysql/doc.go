// Package mysql is the driver for MariaDB with GTID replication. It runs in the keeper beside a member, and implements fence.Database. The
// subpackage oracle drives Oracle's MySQL. DESIGN.md explains each step.
package mysql
