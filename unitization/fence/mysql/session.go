package mysql

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	gomysql "github.com/go-sql-driver/mysql"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// maxPassword is the longest password that CHANGE MASTER accepts, in bytes.
const maxPassword = 96

// The numbers of the server's errors that the driver handles.
const (
	errFull         = 1040 // too many connections
	errNoSuchThread = 1094
	errNoSuchTable  = 1146
	errLockWait     = 1205
	errSourceLog    = 1236 // the source can't send its binlog from the replica's position
	errOutOfOrder   = 1950 // gtid_strict_mode refuses a sequence number that the binlog has reached already
)

func (d *Driver) password() (string, error) {
	return family.Password(d.config.PasswordFile, maxPassword)
}

// local connects to the member's own server. If the server has no room, it uses a spare connection.
func (d *Driver) local(ctx context.Context, schema string) (*session, error) {
	s, err := d.dialLocal(ctx, schema)
	if isError(err, errFull) {
		if spare := d.borrow(ctx, schema); spare != nil {
			return spare, nil
		}
	}
	return s, err
}

func (d *Driver) dialLocal(ctx context.Context, schema string) (*session, error) {
	c := gomysql.NewConfig()
	c.Net, c.Addr, c.DBName = "unix", d.config.Socket, schema
	return d.open(ctx, c)
}

// remote connects to another member.
func (d *Driver) remote(ctx context.Context, m fence.Member) (*session, error) {
	c, err := family.Remote(m, d.config.CAFile, d.allow)
	if err != nil {
		return nil, err
	}
	return d.open(ctx, c)
}

func (d *Driver) open(ctx context.Context, c *gomysql.Config) (_ *session, err error) {
	if c.Passwd, err = d.password(); err != nil {
		return nil, err
	}
	c.User = d.config.User
	// The server's defaults for applications must not apply to the driver.
	c.Params = map[string]string{"autocommit": "1", "max_statement_time": "0"}
	s, err := family.Connect(ctx, c)
	if server := (*gomysql.MySQLError)(nil); errors.As(err, &server) && strings.Contains(server.Message, "max_statement_time") {
		return nil, errOracle // only MariaDB has this variable
	} else if err != nil {
		return nil, err
	}
	if err := s.Exec(ctx, "SET SESSION TRANSACTION READ WRITE"); err != nil { // the variable's name depends on the version
		s.Close()
		return nil, err
	}
	return &session{Session: s}, nil
}

// final reports whether another attempt to connect would fail in the same way, because the server has refused the account.
func final(err error) bool {
	var server *gomysql.MySQLError
	return errors.As(err, &server) && server.Number != errFull || errors.Is(err, errSetting) || errors.Is(err, errOracle)
}

// peer is the answer of another member.
type peer struct {
	fence.Member
	view
	err error
}

// ask looks at another member.
func (d *Driver) ask(ctx context.Context, m fence.Member, limit time.Duration) peer {
	ctx, cancel := deadpeer.WithIdleTimeout(ctx, limit)
	defer cancel()
	p := peer{Member: m}
	s, err := d.remote(ctx, m)
	if err == nil {
		defer s.close()
		p.view, err = s.look(ctx)
	}
	if err != nil {
		p.err = fmt.Errorf("member %s: %w", m.Name, err)
	}
	return p
}

// askAll looks at members at the same time, and returns their answers in the order of arrival. After an answer that is enough, it doesn't
// wait for the others.
func (d *Driver) askAll(ctx context.Context, members []fence.Member, limit time.Duration, enough func(peer) bool) (peers []peer) {
	return family.AskAll(ctx, members, func(ctx context.Context, m fence.Member) peer { return d.ask(ctx, m, limit) }, enough)
}
