// Package webshop is the ordinary application of pentad dev --kind: an HTTP service and a job, which know PostgreSQL but not Pentad. It
// imports only the standard library and a PostgreSQL driver.
package webshop

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Schema creates the tables. The owner of the database runs it once.
const Schema = `CREATE TABLE IF NOT EXISTS orders (id bigserial PRIMARY KEY, customer bigint NOT NULL, invoice bigint);
CREATE INDEX IF NOT EXISTS by_customer ON orders (customer, id);
CREATE TABLE IF NOT EXISTS runs (
  id bigserial PRIMARY KEY, place text NOT NULL, began timestamptz NOT NULL, ended timestamptz NOT NULL,
  done boolean NOT NULL DEFAULT false);`

const (
	// maxRows limits each list. It has the newest rows.
	maxRows = 10_000
	// requestWithin limits the reading of a request's header, and the wait for requests at the end.
	requestWithin = 10 * time.Second
)

// Config configures the service and the job.
type Config struct {
	// Database is a connection string. libpq's environment variables, such as PGPASSWORD, apply too.
	Database string
	// Place says where the program runs, and Label names its release. Answers repeat both.
	Place, Label string
}

// Serve answers requests until ctx ends:
//
//	POST /orders?user=N   stores an order
//	GET  /orders?user=N   lists the user's orders
//	GET  /invoices        lists the runs of the job
//	GET  /healthz
func Serve(ctx context.Context, listener net.Listener, config Config) error {
	defer listener.Close()
	db, err := pgxpool.New(ctx, config.Database)
	if err != nil {
		return err
	}
	defer db.Close()

	s := service{config, db}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /orders", s.order)
	mux.HandleFunc("GET /orders", s.orders)
	mux.HandleFunc("GET /invoices", s.runs)
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})

	server := &http.Server{Handler: mux, ReadHeaderTimeout: requestWithin}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestWithin)
	defer cancel()
	return errors.Join(server.Shutdown(ctx), server.Close())
}

type service struct {
	Config
	db *pgxpool.Pool
}

func (s service) order(w http.ResponseWriter, r *http.Request) {
	if user, ok := userOf(w, r); ok {
		s.answer(w, r, `INSERT INTO orders (customer) VALUES ($1)
			RETURNING format('order %s of user %s, taken in %s (%s)', id, customer, $2::text, $3::text)`, user, s.Place, s.Label)
	}
}

func (s service) orders(w http.ResponseWriter, r *http.Request) {
	if user, ok := userOf(w, r); ok {
		s.answer(w, r, `SELECT format('order %s, %s', id, coalesce('invoiced in run ' || invoice, 'open'))
			FROM (SELECT * FROM orders WHERE customer = $1 ORDER BY id DESC LIMIT $2) AS newest ORDER BY id`, user, maxRows)
	}
}

func (s service) runs(w http.ResponseWriter, r *http.Request) {
	s.answer(w, r, `SELECT format('run %s in %s from %s to %s, %s', id, place,
			to_char(began AT TIME ZONE 'UTC', $2), to_char(ended AT TIME ZONE 'UTC', $2), CASE WHEN done THEN 'done' ELSE 'not done' END)
		FROM (SELECT * FROM runs ORDER BY id DESC LIMIT $1) AS newest ORDER BY id`, maxRows, `YYYY-MM-DD"T"HH24:MI:SS.MS"Z"`)
}

func userOf(w http.ResponseWriter, r *http.Request) (user int64, ok bool) {
	text := r.URL.Query().Get("user")
	user, err := strconv.ParseInt(text, 10, 64)
	if err != nil || user < 0 {
		http.Error(w, fmt.Sprintf("user: %.30q must be a number, as in ?user=7", text), http.StatusBadRequest)
		return 0, false
	}
	return user, true
}

// answer sends a line for each row of a statement, after its commit. It never repeats the statement.
func (s service) answer(w http.ResponseWriter, r *http.Request, sql string, args ...any) {
	rows, _ := s.db.Query(r.Context(), sql, args...) // CollectRows returns the error
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		http.Error(w, "the database has failed: "+err.Error(), http.StatusInternalServerError)
		return
	}

	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprint(w, strings.Join(append(lines, ""), "\n"))
}
