// Package logring keeps the newest lines of a log in memory.
package logring

import (
	"bytes"
	"strings"
	"sync"
)

// MaxSize limits all lines together, and maxLine each one, in bytes.
const MaxSize, maxLine = 1 << 20, 8 << 10

// Ring is a writer for a slog handler, which writes a whole line at a time. The zero value is empty. It is safe for concurrent use.
type Ring struct {
	mu    sync.Mutex
	lines []string
	size  int
}

// Write adds a line, and drops the oldest ones that no longer fit.
func (r *Ring) Write(p []byte) (int, error) {
	line := string(p)
	if len(p) > maxLine { // cut between words, because half a secret can't be recognized and removed later
		line = line[:bytes.LastIndexByte(p[:maxLine], ' ')+1] + "(cut)\n"
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines, r.size = append(r.lines, line), r.size+len(line)
	for r.size > MaxSize {
		r.size -= len(r.lines[0])
		r.lines[0] = ""
		r.lines = r.lines[1:]
	}
	return len(p), nil
}

// String returns the lines, oldest first.
func (r *Ring) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(r.lines, "")
}
