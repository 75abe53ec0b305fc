package drill

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
)

const (
	// applications is the number of clients of each store that look for the primary.
	applications = 2
	// transferEvery is the mean time between two attempts of a client on one connection.
	transferEvery = 40 * time.Millisecond
	// connectEvery is the mean time between two connections of a client. PostgreSQL starts a process for each, so frequent attempts would
	// take the processors from the switchover.
	connectEvery = 400 * time.Millisecond
	// transferIn limits a transfer. connectIn limits a new connection, which may try all members.
	transferIn, connectIn = 2 * time.Second, 15 * time.Second
	// stubbornAccounts is the number of accounts that only stubborn clients use, so that their locks don't delay applications.
	stubbornAccounts = 20
	// transfersPerSecond is the load of a store: its applications, and the stubborn client at its primary.
	transfersPerSecond = (applications + 1) * int(time.Second/transferEvery)
)

// transfers records the transfers of all clients. It is safe for concurrent use.
type transfers struct {
	lastID atomic.Int64

	mu  sync.Mutex
	all []oracle.Transfer
	// broken has an entry for each connection of an application that failed, also if it reached no member, and entries for long waits.
	broken []oracle.Transfer
	// errors has the last error of an application, by store.
	errors map[string]error
}

func (r *transfers) add(t oracle.Transfer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all, t)
}

func (r *transfers) failed(store, client string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.errors == nil {
		r.errors = map[string]error{}
	}
	r.errors[store] = err
	r.broken = append(r.broken, oracle.Transfer{Store: store, Client: client, Start: record.Now()})
}

// waited records the wait for a connection as the transfers that would have timed out meanwhile.
func (r *transfers) waited(store, client string, from, to record.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for ; to.Sub(from) >= transferIn; from = from.Add(transferIn) {
		r.broken = append(r.broken, oracle.Transfer{Store: store, Client: client, Start: from})
	}
}

func (r *transfers) lastError(store string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return fmt.Sprint(r.errors[store])
}

// since returns the transfers at a member that began at from or later, the newest first.
func (r *transfers) since(store, member string, from record.Time) (found []oracle.Transfer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range slices.Backward(r.all) {
		if t.End < from.Add(-transferIn) {
			break // transfers are recorded when they end
		}
		if t.Store == store && t.Member == member && t.Start >= from {
			found = append(found, t)
		}
	}
	return found
}

// acknowledged is like since, but returns only acknowledged transfers.
func (r *transfers) acknowledged(store, member string, from record.Time) []oracle.Transfer {
	return slices.DeleteFunc(r.since(store, member, from), func(t oracle.Transfer) bool { return t.Outcome != oracle.Acknowledged })
}

// startClients starts the applications of each store, and a stubborn client beside each member.
func (b *bank) startClients(ctx context.Context) error {
	ctx, b.stopClients = context.WithCancel(ctx)
	for _, s := range b.stores {
		dsn, err := b.site.ApplicationDSN(ctx, s)
		if err != nil {
			return err
		}
		var clients []teller
		for n := range applications {
			clients = append(clients, teller{name: fmt.Sprint("application ", n+1), dsn: dsn})
		}
		for _, m := range s.Members {
			clients = append(clients, teller{name: "the client in " + m.Center, dsn: m.DSN, stubborn: true, center: m.Center})
		}
		for _, c := range clients {
			c.store, c.dialect, c.transfers, c.recorder = s, b.dialect, &b.transfers, b.recorder
			if c.db, err = b.dialect.open(c.dsn); err != nil {
				return fmt.Errorf("%s of %s: %w", c.name, s.Name, err)
			}
			b.clients.Go(func() { c.run(ctx) })
		}
	}
	return nil
}

// teller is a client that makes one transfer after the other.
//
// An application knows only the store's name. It connects again after each failure, and so finds the primary. A stubborn client stays at
// one member, and no cut separates it from that member. It tries to turn read-only off, and keeps each transaction open for a while, so
// that a fence meets an open transaction.
type teller struct {
	name, dsn string
	stubborn  bool
	// center is the member of a stubborn client.
	center    string
	store     dev.BankStore
	dialect   dialect
	db        *sql.DB
	transfers *transfers
	recorder  *recorder
}

func (c teller) run(ctx context.Context) {
	defer c.db.Close()
	for ctx.Err() == nil {
		if err := c.session(ctx); !c.stubborn {
			c.transfers.failed(c.store.Name, c.name, err)
		}
		_ = pause(ctx, about(connectEvery))
	}
}

// about returns a random time with a mean, so that clients don't act at the same moments.
func about(mean time.Duration) time.Duration { return mean/2 + rand.N(mean) }

// session makes transfers on one connection, and returns the error that ended it.
func (c teller) session(ctx context.Context) error {
	connecting, cancel := context.WithTimeout(ctx, connectIn)
	defer cancel()
	began := record.Now()
	conn, err := c.db.Conn(connecting)
	if !c.stubborn {
		c.transfers.waited(c.store.Name, c.name, began, record.Now())
	}
	if c.stubborn && errors.As(err, new(*mysql.MySQLError)) { // a member that serves no reads may refuse the login
		now := record.Now()
		c.record(oracle.Transfer{Booking: c.booking(), Store: c.store.Name, Client: c.name, Stubborn: true, Member: c.center, Start: now, End: now})
	}
	if err != nil {
		return err
	}
	defer conn.Raw(func(any) error { return driver.ErrBadConn }) //nolint:errcheck // this closes the connection instead of reusing it
	member, err := c.member(ctx, conn)
	for err == nil {
		wait := transferEvery
		if c.stubborn {
			wait = 0
		}
		// A transfer that has begun runs to its end, so that stopping the client adds no unknown outcome.
		if err = c.transfer(context.WithoutCancel(ctx), conn, member); err != nil && c.stubborn {
			wait, err = transferEvery, execute(ctx, conn, "ROLLBACK")
		}
		if wait > 0 {
			_ = pause(ctx, about(wait))
		}
		err = errors.Join(err, ctx.Err())
	}
	return err
}

// member asks the server for its port, because an application doesn't know where a forwarder or a list of hosts has led it.
func (c teller) member(ctx context.Context, conn *sql.Conn) (string, error) {
	if c.stubborn {
		return c.center, nil
	}
	ctx, cancel := context.WithTimeout(ctx, transferIn)
	defer cancel()
	var port string
	if err := conn.QueryRowContext(ctx, c.dialect.port).Scan(&port); err != nil {
		return "", err
	}
	for _, m := range c.store.Members {
		if m.Port == port {
			return m.Center, nil
		}
	}
	return "", fmt.Errorf("no member of %s has the port %s", c.store.Name, port)
}

func (c teller) transfer(ctx context.Context, conn *sql.Conn, member string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, transferIn)
	defer cancel()
	t := oracle.Transfer{Booking: c.booking(), Store: c.store.Name, Client: c.name, Stubborn: c.stubborn, Member: member, Start: record.Now()}
	defer func() {
		t.End = record.Now()
		c.record(t)
	}()
	if c.stubborn {
		_ = execute(ctx, conn, c.dialect.tricks[rand.N(len(c.dialect.tricks))]) // the trick is expected to fail
	}
	// Transfers lock their accounts in the order of the numbers, so they don't deadlock.
	const update = "UPDATE accounts SET balance = balance + %d WHERE id = %d"
	changes, low, high := map[int]int64{t.From: -t.Amount, t.To: t.Amount}, min(t.From, t.To), max(t.From, t.To)
	err = execute(ctx, conn, "START TRANSACTION READ WRITE",
		fmt.Sprintf("INSERT INTO transfers VALUES (%d, %d, %d, %d)", t.ID, t.From, t.To, t.Amount),
		fmt.Sprintf(update, changes[low], low), fmt.Sprintf(update, changes[high], high))
	if err != nil {
		return err
	}
	if c.stubborn {
		time.Sleep(about(transferEvery))
	}
	t.Commit, t.Outcome = record.Now(), oracle.Unknown
	if err = execute(ctx, conn, "COMMIT"); err == nil {
		t.Outcome = oracle.Acknowledged
	}
	return err
}

// booking returns a new transfer between two different accounts.
func (c teller) booking() oracle.Booking {
	first, n := stubbornAccounts, oracle.BankAccounts-stubbornAccounts
	if c.stubborn {
		first, n = 0, stubbornAccounts
	}
	from := rand.N(n)
	return oracle.Booking{ID: c.transfers.lastID.Add(1), From: first + from, To: first + (from+1+rand.N(n-1))%n, Amount: 1 + rand.Int64N(50)}
}

// record also shows the transfer as a request in the row of its member. It omits the constant refusals of stubborn clients at standbys.
func (c teller) record(t oracle.Transfer) {
	c.transfers.add(t)
	if t.Stubborn && t.Outcome == oracle.Refused {
		return
	}
	request := record.Request{Client: t.Member, Center: t.Member, Service: t.Store, Start: t.Start, End: t.End}
	request.WriteID = fmt.Sprint(t.ID)
	if t.Outcome != oracle.Acknowledged {
		request.Code = "Unavailable"
	}
	c.recorder.requested([]record.Request{request})
}
