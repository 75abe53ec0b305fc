// Package family has what the drivers for MariaDB and MySQL share: sessions, the wording of checks, and the handling of the data directory.
package family
