package family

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

	gomysql "github.com/go-sql-driver/mysql"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/unitization/fence"
)

// The numbers of the server's errors that quote a statement.
const errSyntax, errCharacters, errTooLong = 1064, 1300, 1470

// ErrSetting marks an error that only the operator can correct.
var ErrSetting = errors.New("correct the keeper's configuration")

// Session is one connection to a server. The library quotes the arguments of statements, according to the server's sql_mode.
type Session struct {
	*sql.Conn
	pool *sql.DB
}

// Connect opens a Session.
func Connect(ctx context.Context, c *gomysql.Config) (*Session, error) {
	c.InterpolateParams, c.Logger = true, &gomysql.NopLogger{}
	connector, err := gomysql.NewConnector(c)
	if err != nil {
		return nil, err
	}
	pool := sql.OpenDB(connector)
	conn, err := pool.Conn(ctx)
	if err != nil {
		_ = pool.Close()
		return nil, fmt.Errorf("connect to %s as %s: %w", c.Addr, c.User, err)
	}
	return &Session{conn, pool}, nil
}

// Close ends the connection.
func (s *Session) Close() {
	_ = s.Conn.Close()
	_ = s.pool.Close()
}

// Password reads a password of at most longest bytes.
func Password(file string, longest int) (string, error) {
	password, err := outbound.ReadText(file)
	if err == nil && (len(password) > longest || strings.ContainsAny(password, "\x00\r\n")) {
		err = fmt.Errorf("%s must have one line of at most %d bytes", file, longest)
	}
	if err != nil {
		return "", fmt.Errorf("passwordFile: %w: %w", err, ErrSetting)
	}
	return password, nil
}

// Remote returns the way to another member, without an account. If caFile is empty, the connection doesn't use TLS.
func Remote(m fence.Member, caFile string, allow outbound.AllowList) (*gomysql.Config, error) {
	host, _, err := net.SplitHostPort(m.Address)
	if err != nil {
		return nil, err
	}
	c := gomysql.NewConfig()
	c.Net, c.Addr = "tcp", m.Address
	c.DialFunc = func(ctx context.Context, _, address string) (net.Conn, error) {
		return deadpeer.Dial(ctx, address, allow)
	}
	if caFile != "" {
		text, err := outbound.ReadText(caFile)
		if err != nil {
			return nil, fmt.Errorf("caFile: %w", err)
		}
		c.TLS = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: host, MinVersion: tls.VersionTLS12}
		if !c.TLS.RootCAs.AppendCertsFromPEM([]byte(text)) {
			return nil, fmt.Errorf("caFile: %s has no certificate in PEM format", caFile)
		}
	}
	return c, nil
}

// IsError reports whether the server has answered with the error that has this number.
func IsError(err error, number uint16) bool {
	var server *gomysql.MySQLError
	return errors.As(err, &server) && server.Number == number
}

// WithoutStatement omits the message of the errors that quote a part of the statement, which may be a password.
func WithoutStatement(err error) error {
	var server *gomysql.MySQLError
	if errors.As(err, &server) && (server.Number == errSyntax || server.Number == errTooLong || server.Number == errCharacters) {
		return fmt.Errorf("the server refuses a value with error %d: check the address and the password", server.Number)
	}
	return err
}

// Exec runs a statement. Its error has the statement without the arguments.
func (s *Session) Exec(ctx context.Context, statement string, args ...any) error {
	if _, err := s.ExecContext(ctx, statement, args...); err != nil {
		return fmt.Errorf("%s: %w", statement, err)
	}
	return nil
}

// Script runs statements until one fails.
func (s *Session) Script(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if err := s.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// Row has the values of a row by the names of its columns. NULL is the empty string.
type Row map[string]string

func (s *Session) Rows(ctx context.Context, query string, args ...any) (all []Row, err error) {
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
		r := Row{}
		for i, name := range names {
			r[name] = values[i].String
		}
		all = append(all, r)
	}
	return all, result.Err()
}

// Column returns the values of a query that has one column.
func (s *Session) Column(ctx context.Context, query string, args ...any) (values []string, _ error) {
	all, err := s.Rows(ctx, query, args...)
	for _, r := range all {
		for _, value := range r {
			values = append(values, value)
		}
	}
	return values, err
}

// Named returns the result of SHOW VARIABLES or SHOW STATUS, with names in lower case.
func (s *Session) Named(ctx context.Context, query string) (Row, error) {
	all, err := s.Rows(ctx, query)
	values := Row{}
	for _, r := range all {
		values[strings.ToLower(r["Variable_name"])] = r["Value"]
	}
	return values, err
}

// AskAll calls ask for all members at once, and returns the answers in the order of arrival, up to the first one that is enough.
func AskAll[P any](ctx context.Context, members []fence.Member, ask func(context.Context, fence.Member) P, enough func(P) bool) (peers []P) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan P)
	for _, m := range members {
		go func() { answers <- ask(ctx, m) }()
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
