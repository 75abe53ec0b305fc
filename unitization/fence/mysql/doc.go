// Package mysql is the driver for MariaDB with GTID replication. It runs in the keeper beside a member, and implements fence.Database. It
// refuses Oracle's MySQL, whose GTIDs are different. DESIGN.md explains each step.
package mysql
