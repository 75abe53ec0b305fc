package vm

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"pentad.dev/pentad/internal/foundation/await"
)

// lines is the output of a log, which a test can read.
type lines struct {
	mu   sync.Mutex
	said bytes.Buffer
}

func (l *lines) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// Write implements io.Writer.
func (l *lines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.said.Write(line)
}

func (l *lines) text() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.said.String()
}

// await waits until the log contains a text.
func (l *lines) await(t testing.TB, text string) {
	t.Helper()
	poll := await.Poll{Within: soon, Every: time.Millisecond}
	if !poll.True(func() bool { return strings.Contains(l.text(), text) }) {
		t.Fatalf("the log has no %q:\n%s", text, l.text())
	}
}
