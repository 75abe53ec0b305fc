package mysql

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	gomysql "github.com/go-sql-driver/mysql"

	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/unitization/fence"
)

// maxPassword is the longest password that CHANGE MASTER accepts, in bytes.
const maxPassword = 96

// The numbers of the server's errors that the driver handles.
const (
	errSyntax       = 1064
	errNoSuchThread = 1094
	errNoSuchTable  = 1146
	errSourceLog    = 1236 // the source can't send its binlog from the replica's position
	errCharacters   = 1300
	errTooLong      = 1470
	errOutOfOrder   = 1950 // gtid_strict_mode refuses a sequence number that the binlog has reached already
)

// errSetting marks an error that only the operator can correct.
var errSetting = errors.New("correct the keeper's configuration")

// session is one connection to a server. The library quotes the arguments of statements, according to the server's sql_mode.
type session struct {
	*sql.Conn
	pool *sql.DB
}

func (s *session) close() {
	_ = s.Conn.Close()
	_ = s.pool.Close()
}

func (d *Driver) password() (string, error) {
	password, err := outbound.ReadText(d.config.PasswordFile)
	if err == nil && (len(password) > maxPassword || strings.ContainsAny(password, "\x00\r\n")) {
		err = fmt.Errorf("%s must have one line of at most %d bytes", d.config.PasswordFile, maxPassword)
	}
	if err != nil {
		return "", fmt.Errorf("passwordFile: %w: %w", err, errSetting)
	}
	return password, nil
}

// local connects to the member's own server.
func (d *Driver) local(ctx context.Context, schema string) (*session, error) {
	c := gomysql.NewConfig()
	c.Net, c.Addr, c.DBName = "unix", d.config.Socket, schema
	return d.open(ctx, c)
}

// remote connects to another member.
func (d *Driver) remote(ctx context.Context, m fence.Member) (*session, error) {
	host, _, err := net.SplitHostPort(m.Address)
	if err != nil {
		return nil, err
	}
	c := gomysql.NewConfig()
	c.Net, c.Addr = "tcp", m.Address
	c.DialFunc = func(ctx context.Context, _, address string) (net.Conn, error) {
		return outbound.System().Dial(ctx, address, d.allow)
	}
	if d.config.CAFile != "" {
		text, err := outbound.ReadText(d.config.CAFile)
		if err != nil {
			return nil, fmt.Errorf("caFile: %w", err)
		}
		c.TLS = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: host, MinVersion: tls.VersionTLS12}
		if !c.TLS.RootCAs.AppendCertsFromPEM([]byte(text)) {
			return nil, fmt.Errorf("caFile: %s has no certificate in PEM format", d.config.CAFile)
		}
	}
	return d.open(ctx, c)
}

func (d *Driver) open(ctx context.Context, c *gomysql.Config) (_ *session, err error) {
	if c.Passwd, err = d.password(); err != nil {
		return nil, err
	}
	c.User, c.InterpolateParams, c.Logger = d.config.User, true, &gomysql.NopLogger{}
	// The server's defaults for applications must not apply to the driver.
	c.Params = map[string]string{"autocommit": "1", "max_statement_time": "0"}
	connector, err := gomysql.NewConnector(c)
	if err != nil {
		return nil, err
	}
	pool := sql.OpenDB(connector)
	conn, err := pool.Conn(ctx)
	if err != nil {
		_ = pool.Close()
		if server := (*gomysql.MySQLError)(nil); errors.As(err, &server) && strings.Contains(server.Message, "max_statement_time") {
			err = errOracle // only MariaDB has this variable
		}
		return nil, fmt.Errorf("connect to %s as %s: %w", c.Addr, c.User, err)
	}
	return &session{conn, pool}, nil
}

// final reports whether another attempt to connect would fail in the same way, because the server has refused the account.
func final(err error) bool {
	var server *gomysql.MySQLError
	return errors.As(err, &server) || errors.Is(err, errSetting) || errors.Is(err, errOracle)
}

func isError(err error, number uint16) bool {
	var server *gomysql.MySQLError
	return errors.As(err, &server) && server.Number == number
}

// withoutStatement omits the message of the errors that quote a part of the statement, which may be a password.
func withoutStatement(err error) error {
	var server *gomysql.MySQLError
	if errors.As(err, &server) && (server.Number == errSyntax || server.Number == errTooLong || server.Number == errCharacters) {
		return fmt.Errorf("the server refuses a value with error %d: check the address and the password", server.Number)
	}
	return err
}

// exec runs a statement. Its error has the statement without the arguments.
func (s *session) exec(ctx context.Context, statement string, args ...any) error {
	if _, err := s.ExecContext(ctx, statement, args...); err != nil {
		return fmt.Errorf("%s: %w", statement, err)
	}
	return nil
}

// script runs statements until one fails.
func (s *session) script(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if err := s.exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// row has the values of a row by the names of its columns. NULL is the empty string.
type row map[string]string

func (s *session) rows(ctx context.Context, query string, args ...any) (all []row, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("%.60s: %w", query, err)
		}
	}()
	result, err := s.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer result.Close()
	names, err := result.Columns()
	if err != nil {
		return nil, err
	}
	values, into := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range values {
		into[i] = &values[i]
	}
	for result.Next() {
		if err := result.Scan(into...); err != nil {
			return nil, err
		}
		r := row{}
		for i, name := range names {
			r[name] = values[i].String
		}
		all = append(all, r)
	}
	return all, result.Err()
}

// column returns the values of a query that has one column.
func (s *session) column(ctx context.Context, query string, args ...any) (values []string, _ error) {
	all, err := s.rows(ctx, query, args...)
	for _, r := range all {
		for _, value := range r {
			values = append(values, value)
		}
	}
	return values, err
}

// named returns the result of SHOW VARIABLES or SHOW STATUS, with names in lower case.
func (s *session) named(ctx context.Context, query string) (row, error) {
	all, err := s.rows(ctx, query)
	values := row{}
	for _, r := range all {
		values[strings.ToLower(r["Variable_name"])] = r["Value"]
	}
	return values, err
}

// peer is the answer of another member.
type peer struct {
	fence.Member
	view
	err error
}

// ask looks at another member.
func (d *Driver) ask(ctx context.Context, m fence.Member, limit time.Duration) peer {
	ctx, cancel := context.WithTimeout(ctx, limit)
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
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan peer)
	for _, m := range members {
		go func() { answers <- d.ask(ctx, m, limit) }()
	}
	for range members {
		if p := <-answers; !slices.ContainsFunc(peers, enough) {
			if peers = append(peers, p); enough(p) {
				cancel()
			}
		}
	}
	return peers
}
