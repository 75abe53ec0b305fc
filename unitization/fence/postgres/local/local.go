// Package local creates a replicated group of PostgreSQL members on this machine, for drills and tests. The members listen only on
// loopback, and don't sync their files, so they are no place for real data. The package starts no server: a keeper does that.
package local

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process/port"
	"pentad.dev/pentad/unitization/fence/postgres"
)

// The application's account and database. The account owns the database, and has no other privilege.
const (
	AppUser     = "app"
	AppDatabase = "app"
)

// settings keep the servers small and fast. Segments have 1 MB.
const settings = `
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
fsync = off
shared_buffers = 8MB
max_connections = 60
max_prepared_transactions = 10
dynamic_shared_memory_type = mmap
jit = off
wal_log_hints = on
wal_keep_size = 128MB
min_wal_size = 4MB
max_wal_size = 256MB
log_checkpoints = off
`

// archiveSettings take the directory of the archive. The archive_command never overwrites a file, leaves no partial one, and fails for a file
// that the archive has already, as the example in PostgreSQL's manual does.
const archiveSettings = `archive_mode = on
archive_command = 'test ! -f "%[1]s/%%f" && cp %%p "%[1]s/tmp.$$" && mv "%[1]s/tmp.$$" "%[1]s/%%f"'
restore_command = 'test -f "%[1]s/%%f" && cp "%[1]s/%%f" %%p'
`

const access = "host all all 127.0.0.1/32 scram-sha-256\nhost replication pentad 127.0.0.1/32 scram-sha-256\n"

var memberName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,39}$`)

// Options describe a group.
type Options struct {
	// Dir is the group's folder. Create makes it, and gives it to the Owner, who must be able to reach it.
	Dir string
	// Members are the names of the members. The first is the primary.
	Members []string
	// Addresses are host:port of the members, on 127.0.0.1. Empty: free ports.
	Addresses []string
	// PrimaryAt is the address on 127.0.0.1 at which standbys reach the primary, if a proxy stands before it. It may be empty.
	PrimaryAt string
	// Acknowledgements is the number of standbys that a commit waits for. With 0, the group is asynchronous.
	Acknowledgements int
	// Unlisted is how many of the last members acknowledge no commits.
	Unlisted int
	// SQL has statements that AppUser runs in AppDatabase before the members are copied. It may be empty, and must have no comments.
	SQL string
	// Archive gives all members an archive_command and a restore_command for one shared WAL archive, Group.Archive.
	Archive bool
}

// Group is a primary with its standbys.
type Group struct {
	Members []Member
	// Owner owns all files, and must run the servers.
	Owner Account
	// AppPassword is the password of AppUser. AdminPassword is the password of the superuser postgres.
	AppPassword, AdminPassword string
	// Archive is the directory of the WAL archive, or empty if the group has none.
	Archive string
}

// Member is one member of a Group.
type Member struct {
	Name string
	// Address is host:port of its server.
	Address string
	// Dir belongs to the Owner, and contains the data folder. The keeper may keep its own files there.
	Dir string
	// Config is the driver's configuration, and Command starts the server.
	Config  postgres.Config
	Command []string
}

// DSN returns the application's connection URL for the servers at these addresses.
func (g *Group) DSN(addresses ...string) string {
	return fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", AppUser, g.AppPassword, strings.Join(addresses, ","), AppDatabase)
}

// AdminDSN returns the superuser's connection URL for the server at an address. Its sessions can also read at a member that refuses the reads of
// applications.
func (g *Group) AdminDSN(address string) string {
	return fmt.Sprintf("postgres://postgres:%s@%s/postgres?sslmode=disable&options=%s", g.AdminPassword, address,
		url.PathEscape(`-c default_transaction_isolation`)+"%3D"+url.PathEscape(`read\ committed`))
}

// Create creates a group. It runs initdb once, and copies the result.
func Create(ctx context.Context, o Options) (*Group, error) {
	template, err := NewTemplate(ctx, filepath.Join(o.Dir, ".template"), o.SQL)
	if err != nil {
		return nil, err
	}
	group, err := template.Create(o)
	return group, errors.Join(err, os.RemoveAll(template.dir))
}

// Template is a database that was set up and stopped. Several groups can start from it, which saves an initdb for each.
type Template struct {
	dir, bin                                string
	owner                                   Account
	rolePassword, appPassword, rootPassword string
}

// NewTemplate creates a Template in a new folder. sql is as in Options.
func NewTemplate(ctx context.Context, dir, sql string) (*Template, error) {
	bin, errBin := Find()
	owner, errOwner := Owner()
	dir, errDir := filepath.Abs(dir)
	if errBin != nil {
		return nil, errBin
	} else if err := errors.Join(errOwner, errDir); err != nil {
		return nil, err
	}
	t := &Template{dir: dir, bin: bin, owner: owner, rolePassword: rand.Text(), appPassword: rand.Text(), rootPassword: rand.Text()}
	if err := errors.Join(os.MkdirAll(dir, 0o755), t.give(dir)); err != nil {
		return nil, err
	}
	err := t.run(ctx, "", "initdb", "--pgdata", dir, "--username=postgres", "--auth=reject", "--no-sync", "--no-locale", "--encoding=UTF8", "--wal-segsize=1")
	if err != nil {
		return nil, fmt.Errorf("%w (the user %s must be able to reach %s)", err, owner.Name, dir)
	}
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "postgresql.conf"), []byte(settings), 0o600),
		os.WriteFile(filepath.Join(dir, "pg_hba.conf"), []byte(access), 0o600)); err != nil {
		return nil, err
	}
	err = t.execute(ctx, "postgres", postgres.SetupSQL,
		fmt.Sprintf("ALTER ROLE pentad PASSWORD '%s'; ALTER ROLE postgres PASSWORD '%s'", t.rolePassword, t.rootPassword),
		fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD '%s'", AppUser, t.appPassword),
		// Each database has 300 files that every copy and rewind must handle. So no template is left.
		"ALTER DATABASE template0 IS_TEMPLATE false", "DROP DATABASE template0", "ALTER DATABASE template1 IS_TEMPLATE false",
		fmt.Sprintf("ALTER DATABASE template1 OWNER TO %s; ALTER DATABASE template1 RENAME TO %s", AppUser, AppDatabase))
	if err == nil && sql != "" {
		err = t.execute(ctx, AppDatabase, "SET ROLE "+AppUser, sql)
	}
	return t, err
}

// Create creates a group from the template. It ignores Options.SQL.
func (t *Template) Create(o Options) (*Group, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	addresses := slices.Clone(o.Addresses)
	var ports port.Pool // never closed: the caller starts and restarts the servers
	for len(addresses) < len(o.Members) {
		number, err := ports.Next()
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, port.Address(number))
	}
	group := &Group{Owner: t.owner, AppPassword: t.appPassword, AdminPassword: t.rootPassword}
	if o.Archive {
		if group.Archive = filepath.Join(dir, "wal.archive"); strings.ContainsAny(dir, "'\"`$%\\\n") { // no member's name has a dot
			return nil, fmt.Errorf("directory %q: must have no quotes, backslashes, $ or %% if the group has an archive", dir)
		}
		if err := os.MkdirAll(group.Archive, 0o755); err != nil {
			return nil, err
		}
	}
	for i, name := range o.Members {
		home := filepath.Join(dir, name)
		data := filepath.Join(home, "data")
		_, port, _ := net.SplitHostPort(addresses[i])
		member := Member{
			Name: name, Address: addresses[i], Dir: home,
			Config:  postgres.Config{DataDir: data, PasswordFile: filepath.Join(home, "password"), Allow: []string{"127.0.0.1/32"}},
			Command: []string{filepath.Join(t.bin, "postgres"), "-D", data, "-p", port},
		}
		files := map[string]string{"password": t.rolePassword + "\n"}
		if o.Archive {
			files["data/postgresql.conf"] = settings + fmt.Sprintf(archiveSettings, group.Archive)
		}
		if i > 0 {
			_, primary, _ := net.SplitHostPort(cmp.Or(o.PrimaryAt, addresses[0]))
			files["data/standby.signal"] = ""
			files["data/postgresql.auto.conf"] = fmt.Sprintf(
				"primary_conninfo = 'host=127.0.0.1 port=%s user=pentad password=%s application_name=%s_0'\n", primary, t.rolePassword, name)
		} else if o.Acknowledgements > 0 {
			listed := o.Members[1 : len(o.Members)-o.Unlisted]
			files["data/postgresql.auto.conf"] = fmt.Sprintf(
				"synchronous_standby_names = 'ANY %d (\"%s_0\")'\n", o.Acknowledgements, strings.Join(slices.Sorted(slices.Values(listed)), `_0", "`))
		}
		if err := t.copyTo(home, files); err != nil {
			return nil, fmt.Errorf("create member %s: %w", name, err)
		}
		group.Members = append(group.Members, member)
	}
	return group, t.give(dir)
}

func (o Options) validate() error {
	switch {
	case o.Dir == "" || len(o.Members) == 0:
		return errors.New("a group needs a folder and at least one member")
	case len(o.Addresses) != 0 && len(o.Addresses) != len(o.Members):
		return fmt.Errorf("%d addresses for %d members: give one for each member, or none", len(o.Addresses), len(o.Members))
	case o.Acknowledgements < 0 || o.Acknowledgements >= len(o.Members):
		return fmt.Errorf("acknowledgements: %d must be 0 to %d", o.Acknowledgements, len(o.Members)-1)
	case o.Unlisted < 0 || o.Unlisted >= len(o.Members)-o.Acknowledgements:
		return fmt.Errorf("unlisted: %d must be 0 to %d", o.Unlisted, len(o.Members)-o.Acknowledgements-1)
	}
	for _, name := range o.Members {
		if !memberName.MatchString(name) {
			return fmt.Errorf("member %q: must match %s", name, memberName)
		}
	}
	for _, address := range o.Addresses {
		if host, _, err := net.SplitHostPort(address); err != nil || host != "127.0.0.1" {
			return fmt.Errorf("address %q: must be 127.0.0.1 with a port", address)
		}
	}
	return nil
}

// copyTo copies the template to the folder data in home, and then writes the files.
func (t *Template) copyTo(home string, files map[string]string) error {
	data := filepath.Join(home, "data")
	if err := os.MkdirAll(home, 0o755); err != nil {
		return err
	}
	if err := errors.Join(os.Mkdir(data, 0o700), os.CopyFS(data, os.DirFS(t.dir))); err != nil {
		return err
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(home, name), []byte(content), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// give makes the owner own a folder with all that is in it.
func (t *Template) give(dir string) error {
	if os.Geteuid() == t.owner.UID {
		return nil
	}
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, t.owner.UID, t.owner.GID)
	})
}

// execute runs each text as one transaction, in a server for a single user.
func (t *Template) execute(ctx context.Context, database string, texts ...string) error {
	var input strings.Builder
	for _, text := range texts {
		input.WriteString(strings.ReplaceAll(text, "\n", " ") + "\n")
	}
	return t.run(ctx, input.String(), "postgres", "--single", "-D", t.dir, "-c", "exit_on_error=on", "-c", "log_min_error_statement=panic",
		"-c", "wal_keep_size=0", "-c", "wal_recycle=off", database) // leaves only one segment to copy
}

func (t *Template) run(ctx context.Context, input, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, filepath.Join(t.bin, program), args...)
	cmd.Dir, cmd.Stdin, cmd.Env = "/", strings.NewReader(input), []string{"LC_ALL=C", "TZ=UTC"}
	if os.Geteuid() != t.owner.UID {
		cmd.SysProcAttr = system.AsUser(&system.User{UID: t.owner.UID, GID: t.owner.GID})
	}
	var problems strings.Builder
	cmd.Stderr = &problems
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, strings.TrimSpace(problems.String()))
	}
	return nil
}
