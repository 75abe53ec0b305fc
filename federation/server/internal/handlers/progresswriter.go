package handlers

import (
	"errors"
	"net/http"
	"time"
)

// stallsAfter is how long the client of a backup may read nothing. A slow link makes some progress in that time; a
// stalled client would hold a copy of the state in memory forever.
const stallsAfter = 30 * time.Second

// progressWriter writes a long answer, with a deadline for each piece instead of the whole.
type progressWriter struct {
	to       http.ResponseWriter
	control  *http.ResponseController
	patience time.Duration
}

func newProgressWriter(w http.ResponseWriter, patience time.Duration) *progressWriter {
	return &progressWriter{to: w, control: http.NewResponseController(w), patience: patience}
}

// Write implements io.Writer. It fails with a deadline error if the client has stalled.
func (s *progressWriter) Write(b []byte) (int, error) {
	if err := s.control.SetWriteDeadline(time.Now().Add(s.patience)); err != nil {
		return 0, err
	}
	return s.to.Write(b)
}

// finish sends the rest and removes the deadline, so that the connection can be used again.
func (s *progressWriter) finish() error {
	return errors.Join(s.control.Flush(), s.control.SetWriteDeadline(time.Time{}))
}
