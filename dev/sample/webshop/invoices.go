package webshop

import (
	"context"
	"log"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// batchEvery is the pause between two batches of a run.
const batchEvery = 500 * time.Millisecond

// Invoice marks the open orders as invoiced, in batches, for the given time. It takes no lock, and goes on when the database fails. Each
// batch moves the run's end in the table runs, so that table shows an overlap even if a run is killed.
func Invoice(ctx context.Context, config Config, duration time.Duration) error {
	db, err := pgxpool.New(ctx, config.Database)
	if err != nil {
		return err
	}
	defer db.Close()

	var run int64
	err = db.QueryRow(ctx, "INSERT INTO runs (place, began, ended) VALUES ($1, now(), now()) RETURNING id", config.Place).Scan(&run)
	if err != nil {
		return err
	}

	for end := time.Now().Add(duration); ; {
		done := time.Now().After(end)
		_, err := db.Exec(ctx, `WITH batch AS (UPDATE orders SET invoice = $1 WHERE invoice IS NULL)
			UPDATE runs SET ended = now(), done = $2 WHERE id = $1`, run, done)
		if done {
			return err
		}
		if err != nil {
			log.Printf("run %d: %v", run, err)
		}

		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(batchEvery):
		}
	}
}
