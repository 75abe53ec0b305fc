// Package oracle is the driver mysql for Oracle's MySQL 8.4. It has the same configuration as the driver for MariaDB, and Serves tells which
// of the two a member needs. DESIGN.md explains the steps.
package oracle
