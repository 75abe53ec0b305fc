// Package trail keeps a server's files of the audit trail.
package trail

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/internal/foundation/audit"
	"pentad.dev/pentad/internal/foundation/audit/disk"
	"pentad.dev/pentad/process/backoff"
)

const (
	// Directory holds the server's copy of the audit trail, inside its data directory.
	Directory = "trail"
	// copyTrailEvery lets many records share one sync. Until then, the Raft log keeps them safe.
	copyTrailEvery = time.Second
)

// Copy copies the audit trail to the server's files, and serves it. No write waits for it.
type Copy struct {
	server  string
	machine *intent.FSM
	files   disk.Directory

	copied, skipped atomic.Uint64
	failure         atomic.Pointer[error]
}

// New returns a Copy that keeps a number of megabytes in a server's data directory.
func New(server string, machine *intent.FSM, dataDir string, megabytes int) *Copy {
	files := disk.Directory{Path: filepath.Join(dataDir, Directory), Keep: megabytes}
	return &Copy{server: server, machine: machine, files: files}
}

// Copied returns the sequence number of the last record in the files.
func (t *Copy) Copied() uint64 { return t.copied.Load() }

// Err returns the error of the last attempt to copy, or nil.
func (t *Copy) Err() error {
	if failure := t.failure.Load(); failure != nil {
		return *failure
	}
	return nil
}

// Run copies new records until ctx ends.
func (t *Copy) Run(ctx context.Context, log *slog.Logger) {
	for ctx.Err() == nil {
		backoff.Sleep(ctx, copyTrailEvery)
		copied, skipped, err := t.files.Copy(t.machine.Trail())
		t.copied.Store(copied)
		t.skipped.Add(skipped)
		if skipped > 0 {
			log.Error("this server's files lack audit records that the state no longer has: export them from the other servers", "records", skipped)
		}
		if err == nil {
			t.failure.Store(nil)
		} else if t.failure.Swap(&err) == nil {
			log.Error("cannot copy the audit trail to this server's files; writes go on, and the server keeps trying", "error", err)
		}
	}
}

var (
	gaugeTrailFailing = prometheus.NewDesc("pentad_server_audit_copy_failing",
		"1 while the server can't copy the audit trail to its files.", nil, nil)
	counterTrailSkipped = prometheus.NewDesc("pentad_server_audit_skipped_records_total",
		"Audit records that left the replicated state before the server copied them.", nil, nil)
)

// Describe implements prometheus.Collector.
func (t *Copy) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(t, out) }

// Collect implements prometheus.Collector.
func (t *Copy) Collect(out chan<- prometheus.Metric) {
	failing := 0.0
	if t.failure.Load() != nil {
		failing = 1
	}
	out <- prometheus.MustNewConstMetric(gaugeTrailFailing, prometheus.GaugeValue, failing)
	out <- prometheus.MustNewConstMetric(counterTrailSkipped, prometheus.CounterValue, float64(t.skipped.Load()))
}

// ServeHTTP answers GET /v1/audit.
func (t *Copy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	numbers, err := parseTrailQuery(query)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	trail := t.machine.Trail()
	page := answers.Audit{Server: t.server, Level: t.machine.Level(), Head: trail.Last().Head(), Oldest: trail.Oldest(), Copied: t.Copied()}
	if failure := t.Err(); failure != nil {
		page.CopyError = failure.Error()
	}
	switch {
	case query.Has("afterFile"):
		page.File, page.Lines, err = t.files.Next(query.Get("afterFile"))
	case query.Has("last"):
		page.Lines, page.More = trail.Search(query.Get("match"), query.Get("only") == "break-glass", numbers["before"], numbers["last"])
	default:
		cursor := audit.Position{Sequence: numbers["after"], Incarnation: numbers["incarnation"]}
		page.Lines, page.More, err = t.after(trail, cursor, query.Get("only") != "state")
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	page.Lines = append([]string{}, page.Lines...) // never null
	routes.Answer(w, page)
}

// after returns about one file's worth of records. It reads the files only for records that the state has dropped.
func (t *Copy) after(trail audit.Trail, cursor audit.Position, withFiles bool) (lines []string, more bool, err error) {
	lines = trail.After(cursor)
	if withFiles && trail.Oldest() > 1 && len(lines) == len(trail.Lines()) {
		if older, err := t.files.Between(cursor, trail.Oldest()); err != nil || len(older) > 0 {
			return older, true, err
		}
	}
	n := 0
	for size := 0; n < len(lines) && size < disk.FileSize; n++ {
		size += len(lines[n])
	}
	return lines[:n], n < len(lines), nil
}

// parseTrailQuery checks a query, and returns its numbers by name.
func parseTrailQuery(query url.Values) (numbers map[string]uint64, err error) {
	numbers = map[string]uint64{}
	for _, name := range []string{"after", "incarnation", "before", "last"} {
		if text := query.Get(name); text != "" {
			if numbers[name], err = strconv.ParseUint(text, 10, 64); err != nil {
				return nil, fmt.Errorf("%s: %.64q must be a whole number, 0 or more", name, text)
			}
		}
	}
	switch only := query.Get("only"); {
	case numbers["last"] > audit.MaxSearch:
		return nil, fmt.Errorf("last: %d must be at most %d", numbers["last"], audit.MaxSearch)
	case len(query.Get("match")) > audit.MaxDiff:
		return nil, fmt.Errorf("match: %.64q must have at most %d bytes", query.Get("match"), audit.MaxDiff)
	case only != "" && only != "state" && only != "break-glass":
		return nil, fmt.Errorf("only: %.64q must be state or break-glass", only)
	case !query.Has("last") && (query.Has("match") || query.Has("before") || only == "break-glass"):
		return nil, fmt.Errorf("match, before and only=break-glass need last, a number up to %d", audit.MaxSearch)
	}
	return numbers, nil
}
