package mysql

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
)

// maxCopyWords limits Config.CopyCommand.
const maxCopyWords = 64

// Config is the block mysql in a keeper's file.
type Config struct {
	// DataDir is the server's data folder.
	DataDir string `json:"dataDir"`
	// Socket is the server's Unix socket.
	Socket string `json:"socket"`
	// User is the driver's account, which is the same at all members. Replicas use it too. Empty: pentad.
	User string `json:"user,omitempty"`
	// PasswordFile contains the account's password. The driver reads it for each connection.
	PasswordFile string `json:"passwordFile"`
	// CAFile contains the authorities that sign the certificates of the other members. Empty: connections to them don't use TLS.
	CAFile string `json:"caFile,omitempty"`
	// Allow lists the loopback and link-local ranges in which other members may be.
	Allow []string `json:"allow,omitempty"`
	// CopyCommand writes a physical backup of the primary to its standard output, in the format of mariadb-backup --stream=mbstream. It
	// finds the primary in the variables PENTAD_SOURCE_MEMBER, PENTAD_SOURCE_HOST and PENTAD_SOURCE_PORT. Empty: the driver makes a logical copy.
	CopyCommand []string `json:"copyCommand,omitempty"`
}

var accountName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,79}$`)

// Validate returns an error for each wrong field. It reads no file.
func (c Config) Validate() error {
	errs := []error{absolute("dataDir", c.DataDir, "/var/lib/mysql"), absolute("passwordFile", c.PasswordFile, "/etc/pentad-keeper/orders/password")}
	if c.DataDir != "" && filepath.Clean(c.DataDir) == "/" {
		errs = append(errs, errors.New(`dataDir: "/" must be a folder that only the server uses`))
	}
	if err := absolute("socket", c.Socket, "/run/mysqld/mysqld.sock"); err != nil {
		errs = append(errs, err)
	} else {
		errs = append(errs, process.SocketPath("socket", c.Socket))
	}
	if c.User != "" && !accountName.MatchString(c.User) {
		errs = append(errs, fmt.Errorf("user: %q must have 1 to 80 letters, digits, dots, hyphens or underscores, and no host", c.User))
	}
	if c.CAFile != "" {
		errs = append(errs, absolute("caFile", c.CAFile, "/etc/mysql/ca.pem"))
	}
	if _, err := outbound.ParseAllowList(c.Allow); err != nil {
		errs = append(errs, err)
	}
	if n := len(c.CopyCommand); n > maxCopyWords {
		errs = append(errs, fmt.Errorf("copyCommand: has %d words, but may have at most %d", n, maxCopyWords))
	} else if n > 0 && c.CopyCommand[0] == "" {
		errs = append(errs, errors.New("copyCommand[0]: must name a program"))
	}
	return errors.Join(errs...)
}

func absolute(field, path, example string) error {
	if !system.IsAbs(path) {
		return fmt.Errorf("%s: %q must be an absolute path, such as %s", field, path, example)
	}
	return nil
}
