package local

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"

	"pentad.dev/pentad/internal/foundation/system"
)

// oldest is the oldest major version that the driver supports.
const oldest = 15

// Find returns the directory with the programs of the PostgreSQL in the PATH, or else of the newest one from Debian. The error says what to install.
func Find() (string, error) {
	var folders []string
	if program, err := exec.LookPath("postgres"); err == nil {
		if program, err = filepath.EvalSymlinks(program); err == nil {
			folders = append(folders, filepath.Dir(program))
		}
	}
	for version := 30; version >= oldest; version-- {
		folders = append(folders, fmt.Sprintf("/usr/lib/postgresql/%d/bin", version))
	}
	for _, folder := range folders {
		if !slices.ContainsFunc([]string{"postgres", "initdb", "pg_rewind", "pg_basebackup", "pg_waldump"}, func(name string) bool {
			_, err := exec.LookPath(filepath.Join(folder, name))
			return err != nil
		}) {
			return folder, nil
		}
	}
	return "", fmt.Errorf("no PostgreSQL %d or later is installed: install it, on Debian with apt-get install postgresql", oldest)
}

// Account is a user of the operating system.
type Account struct {
	Name     string
	UID, GID int
}

// Owner returns the user that runs the servers. That is the current user, except for root: PostgreSQL refuses root, so it is postgres.
func Owner() (Account, error) {
	found, err := user.Current()
	if os.Geteuid() == 0 {
		found, err = user.Lookup("postgres")
	} else if err == nil && found.Uid != strconv.Itoa(os.Geteuid()) { // user.Current remembers its first answer
		found, err = user.LookupId(strconv.Itoa(os.Geteuid()))
	}
	if err != nil {
		return Account{}, fmt.Errorf("find a user for PostgreSQL: %w: install the package postgresql, or run as another user than root", err)
	}
	uid, errUID := strconv.Atoi(found.Uid)
	gid, errGID := strconv.Atoi(found.Gid)
	return Account{found.Username, uid, gid}, errors.Join(errUID, errGID)
}

// BecomeOwner changes this process to the Owner, for good. It does nothing unless the process runs as root. A test that calls a driver
// itself calls BecomeOwner in its TestMain, and runs with -count=1.
func BecomeOwner() error {
	if os.Geteuid() != 0 {
		return nil
	}
	owner, err := Owner()
	if err != nil {
		return err
	}
	return errors.Join(system.Become(system.User{UID: owner.UID, GID: owner.GID}), os.Chdir("/"))
}
