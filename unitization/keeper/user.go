package keeper

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// BecomeUser makes this process run as Config.User, for good. Call it before New, so that the keeper reads and creates its files as that user.
// The fuse can end only a server that never changes its user (rule 26 of stores).
func (c *Config) BecomeUser() error {
	root := os.Geteuid() == 0
	if c.User == "" {
		if chosen, err := c.chosen(); root && err == nil && chosen.dataDir != nil {
			return process.Usagef("user: must name the database's user, because the keeper runs as root: a database must not")
		}
		return nil
	}
	account, err := c.account()
	switch {
	case err != nil:
		return err
	case account.Uid == strconv.Itoa(os.Geteuid()):
		return nil
	case !root:
		return process.Usagef("user: %q is not the user of this process (%d): start the keeper as that user, or as root", c.User, os.Geteuid())
	}
	if err := become(account); err != nil {
		return fmt.Errorf("user: become %q: %w", c.User, err)
	}
	return nil
}

// account looks up Config.User.
func (c *Config) account() (*user.User, error) {
	account, err := user.Lookup(c.User)
	if err != nil {
		return nil, process.Usagef("user: %q must be a user of this machine: %w", c.User, err)
	}
	if account.Uid == "0" {
		return nil, process.Usagef("user: %q has the id 0, and must not run a database: name the database's user", c.User)
	}
	return account, nil
}

func become(account *user.User) error {
	groups, err := account.GroupIds()
	if err != nil {
		return err
	}
	var ids []int
	for _, text := range append([]string{account.Uid, account.Gid}, groups...) {
		id, err := strconv.Atoi(text)
		if err != nil {
			return err
		}
		ids = append(ids, id)
	}
	if err := system.Become(system.User{UID: ids[0], GID: ids[1]}, ids[2:]...); err != nil {
		return err
	}
	return errors.Join(os.Setenv("HOME", account.HomeDir), os.Setenv("USER", account.Username), os.Setenv("LOGNAME", account.Username))
}
