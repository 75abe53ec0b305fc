package local

import (
	"os"

	"pentad.dev/pentad/internal/foundation/system"
)

// LeaveRoot makes this process run as the servers' user if it runs as root, as a keeper does. A test that calls the driver in its own
// process calls LeaveRoot first.
func LeaveRoot() error {
	if os.Geteuid() != 0 {
		return nil
	}
	uid, gid, err := serverIDs()
	if err != nil {
		return err
	}
	return system.Become(system.User{UID: uid, GID: gid})
}
