// Package local creates a replicated group of MariaDB or MySQL servers in a folder, for drills and tests. The servers listen on loopback
// only, use little memory, and sync their files as little as they can.
package local

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/process/port"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql"
)

// Application is the name of the application's account, and of its database.
const Application = "app"

// Options describe a group.
type Options struct {
	// MySQL chooses Oracle's MySQL instead of MariaDB.
	MySQL bool
	// Folder gets a subfolder for each member. The servers' user must be able to reach it, so it can't be below /root. Its path must be
	// short enough for Unix sockets.
	Folder string
	// Members are the names of the members. The first one is the primary, and the others are its replicas.
	Members []string
	// Listen has the address of 127.0.0.1 at which a member listens, by its name. Other members get a free port.
	Listen map[string]string
	// Advertise has the address at which a member is reached, if a proxy stands before it.
	Advertise map[string]string
	// SQL runs once after the application's database was created. Each statement must end with a semicolon and a line break.
	SQL string
	// Template is a group whose servers have never run. If it is set, Create copies its data and passwords instead of installing a database.
	Template *Group
}

// Group is a replicated database whose servers don't run yet.
type Group struct {
	Members []Member
	// User is the user that the servers and their keepers must run as. It is empty unless this process runs as root.
	User string
	// Password belongs to the application's account.
	Password string
}

// Member is one server of a Group.
type Member struct {
	// Member has the name and the advertised address.
	fence.Member
	// Listen is the address at which the server listens.
	Listen string
	// Folder belongs to the servers' user. It contains the data folder and the file server.log, and has room for a keeper's files.
	Folder string
	// Config is the driver's configuration, and Command starts the server.
	Config  mysql.Config
	Command []string
}

// DSN returns what go-sql-driver/mysql needs to connect the application to an address.
func (g *Group) DSN(address string) string {
	return fmt.Sprintf("%s:%s@tcp(%s)/%[1]s", Application, g.Password, address)
}

// Find returns the path of the server's program. If a program is missing, the error says what to install.
func Find() (server string, err error) {
	if server, err = exec.LookPath("mariadbd"); err != nil {
		server, err = exec.LookPath("/usr/sbin/mariadbd")
	}
	errs := []error{err}
	for _, name := range []string{"mariadb-install-db", "mariadb", "mariadb-dump"} {
		_, err := exec.LookPath(name)
		errs = append(errs, err)
	}
	if errors.Join(errs...) != nil {
		return "", errors.New("the programs of MariaDB are not installed: run apt-get install mariadb-server")
	}
	return server, nil
}

// Create makes the data folders of a group. It starts no server. Each server starts closed under its keeper, and the driver then sets up
// semi-synchronous replication if the Store asks for it.
func Create(ctx context.Context, o Options) (*Group, error) {
	find, install := Find, installMariaDB
	if o.MySQL {
		find, install = FindMySQL, installMySQL
	}
	server, err := find()
	if err != nil {
		return nil, err
	}
	if len(o.Members) == 0 {
		return nil, errors.New("a group needs at least one member")
	}
	if o.Folder, err = filepath.Abs(o.Folder); err != nil {
		return nil, err
	}
	g, password := &Group{Password: rand.Text()}, rand.Text()
	if o.Template != nil {
		g.Password = o.Template.Password
		if password, err = outbound.ReadText(o.Template.Members[0].Config.PasswordFile); err != nil {
			return nil, err
		}
	}
	if os.Geteuid() == 0 {
		g.User = serverUser
	}
	for i, name := range o.Members {
		m, err := newMember(o, name, server, i+1, password)
		if err != nil {
			return nil, fmt.Errorf("create member %s: %w", name, err)
		}
		g.Members = append(g.Members, m)
	}
	primary := g.Members[0]
	if o.Template != nil {
		err = os.CopyFS(primary.Config.DataDir, os.DirFS(o.Template.Members[0].Config.DataDir))
	} else {
		err = install(ctx, primary, password, g.Password, o.SQL)
	}
	if err != nil {
		return nil, err
	}
	for i, m := range g.Members[1:] {
		switch {
		case !o.MySQL:
			err = replicate(m, primary, password)
		case i == 0:
			err = replicateMySQL(ctx, m, primary)
		default:
			err = os.CopyFS(m.Config.DataDir, os.DirFS(g.Members[1].Config.DataDir))
		}
		if err != nil {
			return nil, fmt.Errorf("create member %s: %w", m.Name, err)
		}
	}
	for _, m := range g.Members {
		if err := HandOver(m.Folder); err != nil {
			return nil, err
		}
	}
	return g, nil
}

// settings are the options of both kinds of server. The options for durability have their safe values.
const settings = `[mysqld]
datadir = %[1]s/data
socket = %[1]s/socket
pid-file = %[1]s/server.pid
log-error = %[1]s/server.log
tmpdir = %[1]s
bind-address = %[2]s
port = %[3]s
server-id = %[4]d
skip-name-resolve
log-bin = binlog
relay-log = relay
sync-binlog = 1
sync-relay-log = 1
innodb-use-native-aio = 0
innodb-buffer-pool-size = 16M
innodb-buffer-pool-load-at-startup = 0
innodb-buffer-pool-dump-at-shutdown = 0
innodb-log-buffer-size = 2M
innodb-autoextend-increment = 4
innodb-stats-persistent = 0
key-buffer-size = 64K
`

const mariaDBSettings = `binlog-format = ROW
read-only
debug-no-sync
innodb-flush-method = fsync
innodb-log-file-size = 4M
innodb-data-file-path = ibdata1:6M:autoextend
innodb-temp-data-file-path = ibtmp1:3M:autoextend
aria-pagecache-buffer-size = 1M
`

func newMember(o Options, name, server string, id int, password string) (Member, error) {
	folder := filepath.Join(o.Folder, name)
	options := filepath.Join(folder, "my.cnf")
	m := Member{
		Member: fence.Member{Name: name, Address: o.Advertise[name]}, Listen: o.Listen[name], Folder: folder,
		Command: []string{server, "--defaults-file=" + options},
		Config: mysql.Config{
			DataDir: filepath.Join(folder, "data"), Socket: filepath.Join(folder, "socket"), PasswordFile: filepath.Join(folder, "password"),
			Allow: []string{"127.0.0.0/8"},
		},
	}
	var ports port.Pool // never closed: the caller starts and restarts the server
	more := mariaDBSettings
	if o.MySQL {
		admin, err := ports.Next()
		if err != nil {
			return m, err
		}
		more = fmt.Sprintf(mySQLSettings, admin)
	}
	if m.Listen == "" {
		number, err := ports.Next()
		if err != nil {
			return m, err
		}
		m.Listen = port.Address(number)
	}
	if m.Address == "" {
		m.Address = m.Listen
	}
	host, port, err := net.SplitHostPort(m.Listen)
	if err = errors.Join(err, m.Config.Validate(), os.MkdirAll(folder, 0o755)); err != nil {
		return m, err
	}
	return m, errors.Join(os.WriteFile(m.Config.PasswordFile, []byte(password+"\n"), 0o600),
		os.WriteFile(options, fmt.Appendf(nil, settings+more, folder, host, port, id), 0o644))
}

// installMariaDB creates the primary's data folder with both accounts. The user of the servers is the administrator, through the Unix socket.
func installMariaDB(ctx context.Context, m Member, password, applicationPassword, more string) error {
	owner, err := user.LookupId(strconv.Itoa(os.Geteuid()))
	if err != nil {
		return err
	}
	administrator := owner.Username
	if os.Geteuid() == 0 {
		administrator = serverUser
	}
	// The server reads accounts during an installation only after FLUSH PRIVILEGES.
	script := "FLUSH PRIVILEGES;\n" + accounts(mysql.Setup, password, applicationPassword)
	file := filepath.Join(m.Folder, "setup.sql")
	if err := os.WriteFile(file, []byte(script+more), 0o600); err != nil {
		return err
	}
	defer os.Remove(file)
	out, err := exec.CommandContext(ctx, "mariadb-install-db", m.Command[1], "--skip-log-bin", "--skip-test-db", "--skip-name-resolve",
		"--auth-root-socket-user="+administrator, "--extra-file="+file).CombinedOutput()
	if err != nil {
		return fmt.Errorf("mariadb-install-db: %w: %s", err, out)
	}
	return nil
}

// accounts returns a driver's setup SQL, and the SQL for the application's account and database.
func accounts(setup, password, applicationPassword string) string {
	return strings.Replace(setup, "PASSWORD", password, 1) + fmt.Sprintf(
		"CREATE DATABASE %[1]s;\nCREATE USER %[1]s@'%%' IDENTIFIED BY '%[2]s';\nGRANT ALL ON %[1]s.* TO %[1]s@'%%';\n", Application, applicationPassword)
}

// replicate copies the primary's data folder, and names the primary as the source. The file master.info has one value in each line: the
// binlog and the place in it, the host, the account, the password, the port, and the seconds between attempts to connect.
func replicate(m, primary Member, password string) error {
	host, port, err := net.SplitHostPort(primary.Address)
	if err != nil {
		return err
	}
	if err := os.CopyFS(m.Config.DataDir, os.DirFS(primary.Config.DataDir)); err != nil {
		return err
	}
	info := strings.Join([]string{"", "4", host, "pentad", password, port, "1", ""}, "\n")
	return os.WriteFile(filepath.Join(m.Config.DataDir, "master.info"), []byte(info), 0o600)
}

// serverUser runs the servers if this process runs as root.
const serverUser = "mysql"

func serverIDs() (uid, gid int, err error) {
	u, err := user.Lookup(serverUser)
	if err != nil {
		return 0, 0, fmt.Errorf("%w: run apt-get install mariadb-server", err)
	}
	if uid, err = strconv.Atoi(u.Uid); err == nil {
		gid, err = strconv.Atoi(u.Gid)
	}
	return uid, gid, err
}

// HandOver gives a file, or a folder with its content, to the servers' user. It does nothing unless this process runs as root.
func HandOver(path string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	uid, gid, err := serverIDs()
	if err != nil {
		return err
	}
	return filepath.WalkDir(path, func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(name, uid, gid)
	})
}
