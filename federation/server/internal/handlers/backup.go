package handlers

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"
)

// Backup sends backups.
type Backup struct {
	// Take takes a consistent copy of the state, and returns a function that writes it.
	Take func(context.Context) (write func(io.Writer) error, err error)
	// Sent receives the Unix time of each complete backup.
	Sent *atomic.Int64
	Log  *slog.Logger
}

// backupPage sends a backup for as long as the client keeps reading. An interrupted backup lacks its checksum, so no
// reader accepts it as complete.
func (s *Backup) backupPage(w http.ResponseWriter, r *http.Request) {
	write, err := s.Take(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	to := newProgressWriter(w, stallsAfter)
	if err = write(to); err == nil {
		err = to.finish()
	}
	if err != nil {
		s.Log.Warn("a backup was interrupted", "error", err)
		panic(http.ErrAbortHandler) // the client must see that the answer is incomplete
	}
	s.Sent.Store(time.Now().Unix())
}
