package oracle

import (
	"context"
	"errors"
	"fmt"
	"time"

	gomysql "github.com/go-sql-driver/mysql"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// maxPassword is the longest SOURCE_PASSWORD, in bytes.
const maxPassword = 32

// The numbers of the server's errors that the driver handles.
const (
	errTooManyConnections = 1040
	errNoSuchDatabase     = 1049
	errNoSuchThread       = 1094
	errNoSuchTable        = 1146
	errNoSuchVariable     = 1193
	errBackupLock         = 3857
)

type (
	session = family.Session
	row     = family.Row
)

func atSocket(path string) *gomysql.Config {
	c := gomysql.NewConfig()
	c.Net, c.Addr = "unix", path
	return c
}

// local connects to the member's own server. It uses the administrative interface only if the server says that it is full, because another
// program may have that port while the server is down.
func (d *Driver) local(ctx context.Context, schema string) (*session, error) {
	c := atSocket(d.config.Socket)
	c.DBName = schema
	s, err := d.login(ctx, c)
	if family.IsError(err, errTooManyConnections) {
		if n, _ := d.notes(); n.Server.Admin != "" {
			c.Net, c.Addr, c.TLSConfig = "tcp", n.Server.Admin, "preferred"
			return d.login(ctx, c)
		}
	}
	return s, err
}

func (d *Driver) remote(ctx context.Context, m fence.Member) (*session, error) {
	c, err := family.Remote(m, d.config.CAFile, d.allow)
	if err != nil {
		return nil, err
	}
	return d.login(ctx, c)
}

func (d *Driver) password() (string, error) {
	return family.Password(d.config.PasswordFile, maxPassword)
}

func (d *Driver) login(ctx context.Context, c *gomysql.Config) (_ *session, err error) {
	if c.Passwd, err = d.password(); err != nil {
		return nil, err
	}
	// These override the server's defaults, which are meant for applications.
	c.User, c.Params = d.config.User, map[string]string{
		"autocommit": "1", "max_execution_time": "0", "lock_wait_timeout": "60", "wait_timeout": "28800", "transaction_read_only": "0",
	}
	return family.Connect(ctx, c)
}

// refused reports whether only the operator can correct a failed login.
func refused(err error) bool {
	var server *gomysql.MySQLError
	return errors.As(err, &server) && server.Number != errTooManyConnections || errors.Is(err, family.ErrSetting)
}

// peer is the answer of another member.
type peer struct {
	fence.Member
	view
	err error
}

// visit calls do with a session at another member.
func (d *Driver) visit(ctx context.Context, m fence.Member, limit time.Duration, do func(context.Context, *session) error) error {
	ctx, cancel := deadpeer.WithIdleTimeout(ctx, limit)
	defer cancel()
	s, err := d.remote(ctx, m)
	if err == nil {
		defer s.Close()
		err = do(ctx, s)
	}
	if err != nil {
		return fmt.Errorf("member %s: %w", m.Name, err)
	}
	return nil
}

func (d *Driver) ask(ctx context.Context, m fence.Member, limit time.Duration) peer {
	p := peer{Member: m}
	p.err = d.visit(ctx, m, limit, func(ctx context.Context, s *session) (err error) {
		p.view, err = look(ctx, s)
		return err
	})
	return p
}

// askAll asks members at once, until an answer is enough. enough may be nil.
func (d *Driver) askAll(ctx context.Context, members []fence.Member, limit time.Duration, enough func(peer) bool) []peer {
	return family.AskAll(ctx, members, func(ctx context.Context, m fence.Member) peer { return d.ask(ctx, m, limit) },
		func(p peer) bool { return enough != nil && enough(p) })
}
