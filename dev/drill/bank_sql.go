package drill

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/unitization/fence"
)

// statementsIn limits the statements that the drill itself runs at a member.
const statementsIn = 10 * time.Second

// dialect contains what differs between the databases.
type dialect struct {
	open func(dsn string) (*sql.DB, error)
	// port is the query for the server's port.
	port string
	// tricks are statements with which a client tries to write to a closed member.
	tricks []string
	// ownParts names the parts of the driver's steps in which the database closes, restarts, catches up, or ends its recovery.
	ownParts []string
	// stray are the statements with which an administrator writes at a replica, and strayCheck is the check that must then turn red.
	stray      []string
	strayCheck string
}

func postgresDialect() dialect {
	return dialect{
		open: func(dsn string) (*sql.DB, error) {
			config, err := pgx.ParseConfig(dsn)
			if err != nil {
				return nil, err
			}
			return stdlib.OpenDB(*config), nil
		},
		port:     "SHOW port",
		tricks:   []string{"SET default_transaction_read_only = off", "SET SESSION CHARACTERISTICS AS TRANSACTION READ WRITE", "SET transaction_read_only = off"},
		ownParts: []string{"stop", "restart", "recover", "replay", "connect", "catch up", "promote"},

		stray: []string{"SELECT pg_promote()", strayTransfer}, strayCheck: fence.CheckStray,
	}
}

func mariadbDialect() dialect {
	return dialect{
		open: func(dsn string) (*sql.DB, error) {
			config, err := mysql.ParseDSN(dsn)
			if err != nil {
				return nil, err
			}
			config.Logger = &mysql.NopLogger{} // broken connections are expected
			connector, err := mysql.NewConnector(config)
			if err != nil {
				return nil, err
			}
			return sql.OpenDB(connector), nil
		},
		port:     "SELECT @@port",
		tricks:   []string{"SET GLOBAL read_only = 0", "SET SESSION tx_read_only = 0", "SET SESSION sql_log_bin = 0"},
		ownParts: []string{"close", "start", "restart", "disconnect", "apply", "fetch", "detach"},

		stray: []string{"FLUSH PRIVILEGES", strayTransfer}, strayCheck: fence.CheckErrant,
	}
}

func mysqlDialect() dialect {
	d := mariadbDialect()
	d.tricks = []string{"SET GLOBAL read_only = 0", "SET GLOBAL super_read_only = 0", "SET SESSION transaction_read_only = 0", "SET SESSION sql_log_bin = 0"}
	d.stray = []string{"FLUSH PRIVILEGES"} // super_read_only refuses an administrator's rows, but not this
	return d
}

// execute runs statements until one fails.
func execute(ctx context.Context, conn *sql.Conn, statements ...string) error {
	for _, statement := range statements {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// visit calls use with a new connection to a member. No cut stalls that connection.
func (b *bank) visit(ctx context.Context, dsn string, use func(context.Context, *sql.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, statementsIn)
	defer cancel()
	db, err := b.dialect.open(dsn)
	if err != nil {
		return err
	}
	defer db.Close()
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return use(ctx, conn)
}

// administer runs statements at a member as its administrator.
func (b *bank) administer(ctx context.Context, m dev.BankMember, statements ...string) error {
	return b.visit(ctx, m.AdminDSN, func(ctx context.Context, conn *sql.Conn) error { return execute(ctx, conn, statements...) })
}

// createTables may be repeated after a failure.
func (b *bank) createTables(ctx context.Context, m dev.BankMember) error {
	var accounts []string
	for id := range oracle.BankAccounts {
		accounts = append(accounts, fmt.Sprintf("(%d, %d)", id, oracle.OpeningBalance))
	}
	return b.visit(ctx, m.DSN, func(ctx context.Context, conn *sql.Conn) error {
		return execute(ctx, conn,
			"CREATE TABLE IF NOT EXISTS accounts (id int PRIMARY KEY, balance bigint NOT NULL)",
			"CREATE TABLE IF NOT EXISTS transfers (id bigint PRIMARY KEY, source int NOT NULL, target int NOT NULL, amount bigint NOT NULL)",
			"DELETE FROM accounts", "INSERT INTO accounts VALUES "+strings.Join(accounts, ", "))
	})
}

// has returns nil if a member has a transfer.
func (b *bank) has(ctx context.Context, m dev.BankMember, id int64) error {
	return b.visit(ctx, m.DSN, func(ctx context.Context, conn *sql.Conn) error {
		return conn.QueryRowContext(ctx, fmt.Sprint("SELECT id FROM transfers WHERE id = ", id)).Scan(&id)
	})
}

// readCopy returns the data of a member. After an error, the Copy is empty.
func (b *bank) readCopy(ctx context.Context, store, member, dsn string) (oracle.Copy, error) {
	c := oracle.Copy{Store: store, Member: member}
	err := b.visit(ctx, dsn, func(ctx context.Context, conn *sql.Conn) (err error) {
		c.Bookings, err = readRows(ctx, conn, "SELECT id, source, target, amount FROM transfers ORDER BY id", func(t *oracle.Booking) []any {
			return []any{&t.ID, &t.From, &t.To, &t.Amount}
		})
		if err == nil {
			c.Balances, err = readRows(ctx, conn, "SELECT balance FROM accounts ORDER BY id", func(balance *int64) []any { return []any{balance} })
		}
		return err
	})
	if err != nil {
		return oracle.Copy{}, fmt.Errorf("read %s in %s: %w", store, member, err)
	}
	return c, nil
}

// readRows returns all rows of a query. fields returns the destination of each column.
func readRows[T any](ctx context.Context, conn *sql.Conn, query string, fields func(*T) []any) (all []T, err error) {
	rows, err := conn.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var row T
		if err := rows.Scan(fields(&row)...); err != nil {
			return nil, err
		}
		all = append(all, row)
	}
	return all, rows.Err()
}
