//go:build e2e

package postgres_test

import (
	"syscall"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

func TestUnloggedTablesSurviveTheAdoptionAndCleanRestarts(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").idle(t)
	before := w.startByHand(w.Node("a").Server.Log, w.member("a").Command...)
	const fill = "INSERT INTO cache (body) SELECT repeat('x', 5000) FROM generate_series(1, 100)"
	w.sql("a", "CREATE UNLOGGED TABLE cache (id serial PRIMARY KEY, body text)", "ALTER TABLE cache ALTER body SET STORAGE EXTERNAL", fill, "CREATE EXTENSION amcheck")
	w.Must(before.Stop(t.Context(), syscall.SIGINT))
	// The first keeper ends before it has an order.
	w.Must(w.Node("a").Server.Start(t.Context()))
	w.Expect("a", false)
	w.restartCleanly("a", standing)
	w.Give(standing)
	w.sql("a", fill)
	w.restartCleanly("a", standing)
	w.await("a", "SELECT count(*) = 200 AND sum(length(body)) = 1000000 FROM cache")
	w.sql("a", "SELECT bt_index_check('cache_pkey', true)")

	w.expectCheck(w.Task("a", standing), fence.CheckUnlogged, fence.Yellow, "would empty", "database postgres")
	w.Must(w.Node("a").Restart(t.Context()))
	w.Give(standing)
	w.await("a", "SELECT count(*) = 0 FROM cache") // after a crash, the files may be torn

	// Rows from before another member's time as the primary must not come back.
	w.sql("a", fill)
	w.restartCleanly("a", fence.Order{Action: fence.Fence, Token: 10})
	w.Move(10, "b")
	w.Move(20, "a")
	w.await("a", "SELECT count(*) = 0 FROM cache")
	w.expectCheck(w.Task("a", opened("a", 20)), fence.CheckUnlogged, fence.Green)
	w.sql("a", fill, "CREATE INDEX ON cache USING gist (point(id, id))", "CHECKPOINT")
	w.expectCheck(w.Task("a", opened("a", 20)), fence.CheckUnlogged, fence.Yellow, "GiST")
}
