package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process/outbound"
)

// Limits of a Config.
const (
	// maxName is the longest name that PostgreSQL keeps whole (NAMEDATALEN - 1).
	maxName = 63
	// maxPath keeps primary_conninfo within the 1024 bytes that PostgreSQL reads (MAXCONNINFO).
	maxPath = 160
	// maxFolder limits the paths that are no part of primary_conninfo.
	maxFolder = 900
)

// tlsModes are libpq's values of sslmode that the driver accepts.
var tlsModes = []string{"disable", "prefer", "require", "verify-ca", "verify-full"}

// Config is the block postgres in the keeper's configuration.
type Config struct {
	// DataDir is the server's data folder. If it is empty or missing, the member joins by a copy of the primary.
	DataDir string `json:"dataDir"`
	// BinDir has pg_rewind, pg_basebackup and pg_waldump. Empty: the folder of the server's program.
	BinDir string `json:"binDir,omitempty"`
	// Role is the driver's role at all members. Standbys use it too. Empty: pentad.
	Role string `json:"role,omitempty"`
	// PasswordFile has the role's password. It may be empty if TLS has a client certificate.
	PasswordFile string `json:"passwordFile,omitempty"`
	// Database has the table pentad.token. Empty: postgres.
	Database string `json:"database,omitempty"`
	// TLS applies to the connections to other members.
	TLS TLS `json:"tls,omitzero"`
	// Allow lists the loopback or link-local ranges in which other members may be, such as 127.0.0.1/32.
	Allow []string `json:"allow,omitempty"`
}

// TLS says how a member protects its connections to other members.
type TLS struct {
	// Mode is libpq's sslmode: disable, prefer, require, verify-ca or verify-full. Empty: verify-full with a CAFile, and otherwise prefer.
	Mode string `json:"mode,omitempty"`
	// CAFile has the authorities that sign the certificates of the other members.
	CAFile string `json:"caFile,omitempty"`
	// CertFile and KeyFile are the role's client certificate and its key.
	CertFile string `json:"certFile,omitempty"`
	KeyFile  string `json:"keyFile,omitempty"`
}

// Validate returns an error that names each wrong field. It reads no file.
func (c Config) Validate() error {
	var errs []error
	refuse := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if c.DataDir == "" || filepath.Clean(c.DataDir) == "/" {
		refuse("dataDir: %q must be the server's data folder, such as /var/lib/postgresql/15/main", c.DataDir)
	}
	for _, f := range []struct {
		name, value string
		limit       int
	}{
		{"dataDir", c.DataDir, maxFolder}, {"binDir", c.BinDir, maxFolder}, {"passwordFile", c.PasswordFile, maxFolder},
		{"tls.caFile", c.TLS.CAFile, maxPath}, {"tls.certFile", c.TLS.CertFile, maxPath}, {"tls.keyFile", c.TLS.KeyFile, maxPath},
	} {
		if f.value != "" && (!system.IsAbs(f.value) || !plain(f.value, f.limit)) {
			refuse("%s: %q must be an absolute path of at most %d bytes, without control characters", f.name, f.value, f.limit)
		}
	}
	for _, f := range [][2]string{{"role", c.Role}, {"database", c.Database}} {
		if !plain(f[1], maxName) {
			refuse("%s: %q must have at most %d bytes, and no control characters", f[0], f[1], maxName)
		}
	}
	if c.PasswordFile == "" && c.TLS.CertFile == "" {
		refuse("passwordFile: must name a file with the password of the role %q, unless tls.certFile is set", c.role())
	}
	switch mode := c.TLS.mode(); {
	case !slices.Contains(tlsModes, mode):
		refuse("tls.mode: %q must be one of %s", mode, strings.Join(tlsModes, ", "))
	case strings.HasPrefix(mode, "verify") && c.TLS.CAFile == "":
		refuse("tls.caFile: must be set, because tls.mode is %s", mode)
	case mode == "disable" && c.TLS.CAFile+c.TLS.CertFile != "":
		refuse("tls.mode: %q uses no certificates: remove the files, or choose another mode", mode)
	}
	if (c.TLS.CertFile == "") != (c.TLS.KeyFile == "") {
		refuse("tls.certFile and tls.keyFile: set both, or neither")
	}
	_, err := outbound.ParseAllowList(c.Allow)
	return errors.Join(append(errs, err)...)
}

// plain reports whether a text has at most limit bytes, and no control characters.
func plain(text string, limit int) bool {
	return len(text) <= limit && !strings.ContainsFunc(text, unicode.IsControl)
}

func (c Config) role() string     { return cmp.Or(c.Role, "pentad") }
func (c Config) database() string { return cmp.Or(c.Database, "postgres") }

func (t TLS) mode() string {
	if t.CAFile != "" {
		return cmp.Or(t.Mode, "verify-full")
	}
	return cmp.Or(t.Mode, "prefer")
}
