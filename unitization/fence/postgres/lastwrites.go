package postgres

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/unitization/fence"
)

// All members get a Fence at the same moment. In a planned move, the old primary sends its last WAL before it stops, and the
// standbys stream until then. So the target usually has everything, and CatchUp needs no new connection to the old primary.
// Both waits only save time: the fence and the positions don't depend on them.
const (
	// sendLimit is how long the old primary waits for its WAL senders.
	sendLimit = 100 * time.Millisecond
	// lastWritesLimit is how long a standby waits for the old primary, which may first wait for a checkpoint and its archiver.
	lastWritesLimit = flushLimit + archiverLimit + time.Second
)

// sendLastWrites waits until the WAL senders have sent all that is flushed. It doesn't wait for the standbys' answers.
func sendLastWrites(ctx context.Context, conn *pgx.Conn) {
	began := time.Now()

	_ = poll(ctx, func() (sent bool, err error) { // CatchUp copies what is missing
		err = conn.QueryRow(ctx, `SELECT NOT EXISTS (SELECT FROM pg_stat_replication
			WHERE state = 'streaming' AND usename = current_user AND sent_lsn < pg_current_wal_flush_lsn())`).Scan(&sent)
		return sent || time.Since(began) > sendLimit, err
	})
}

// awaitLastWrites waits until a standby's stream from the old primary has ended.
func (d *Driver) awaitLastWrites(ctx context.Context, step fence.Step) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, lastWritesLimit)
	defer cancel()

	var receiver int
	var sender string
	err := d.ask(ctx, `SELECT pid, sender_host || ' ' || sender_port FROM pg_stat_wal_receiver WHERE status = 'streaming'`, &receiver, &sender)

	source := slices.IndexFunc(step.Members, func(m fence.Member) bool {
		host, port, _ := net.SplitHostPort(m.Address) // a wrong address matches no sender
		return strings.EqualFold(sender, host+" "+port)
	})
	if err != nil || source < 0 {
		return
	}

	// If the order has come late, the standby may already stream from the restarted old primary.
	asking.Go(func() {
		if open, _, err := d.status(ctx, step.Members[source]); err == nil && !open {
			cancel()
		}
	})

	step.Doing("receive last writes", "")
	_ = poll(ctx, func() (bool, error) { return !d.data.usedBy(receiver), nil }) // the fence goes on at the limit
}
