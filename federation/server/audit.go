package server

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"gopkg.in/natefinch/lumberjack.v2"

	"pentad.dev/pentad/process"
)

// auditFile is the audit log inside a server's data folder.
const auditFile = "audit.log"

const (
	defaultAuditMegabytes = 100
	maxAuditMegabytes     = 10 << 10
	defaultAuditFiles     = 5
	maxAuditFiles         = 1000
	defaultTrailMegabytes = 256
	minTrailMegabytes     = 32
)

// Audit limits the size of the audit log, which shares a disk with the Raft log.
type Audit struct {
	// MaxMegabytes is the size at which audit.log is renamed, with the time in its name, and a new one is started. Default 100.
	MaxMegabytes *int `json:"maxMegabytes,omitempty"`
	// KeepFiles is how many renamed files are kept. The oldest are deleted first. Default 5.
	KeepFiles *int `json:"keepFiles,omitempty"`
	// KeepDays, if set, is how many days a renamed file is kept.
	KeepDays *int `json:"keepDays,omitempty"`
	// TrailMegabytes limits the server's files of the audit trail. The oldest are deleted first. Default 256.
	TrailMegabytes *int `json:"trailMegabytes,omitempty"`
}

// validate reports every invalid field.
func (a Audit) validate() error {
	var errs []error
	for _, f := range []struct {
		field       string
		value       *int
		least, most int
	}{
		{"audit.maxMegabytes", a.MaxMegabytes, 1, maxAuditMegabytes},
		{"audit.keepFiles", a.KeepFiles, 1, maxAuditFiles},
		{"audit.keepDays", a.KeepDays, 1, 100 * 366},
		{"audit.trailMegabytes", a.TrailMegabytes, minTrailMegabytes, maxAuditMegabytes},
	} {
		if f.value != nil && (*f.value < f.least || *f.value > f.most) {
			errs = append(errs, fmt.Errorf("%s: %d is not between %d and %d", f.field, *f.value, f.least, f.most))
		}
	}
	return errors.Join(errs...)
}

// open returns the writer of the audit log. It fails if an operator must fix the configuration or the folder, but not
// if the disk is full: the API server then writes the events to standard error, and the estate keeps running.
func (a Audit) open(dataDir string) (io.WriteCloser, error) {
	path := filepath.Join(dataDir, auditFile)
	file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	switch {
	case err == nil:
		if err := file.Close(); err != nil {
			return nil, fmt.Errorf("audit log: %w", err)
		}
	case !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT):
		return nil, process.Usagef("audit log: %w", err)
	}
	return &auditLog{WriteCloser: &lumberjack.Logger{
		Filename: path, MaxSize: orDefault(a.MaxMegabytes, defaultAuditMegabytes), MaxBackups: orDefault(a.KeepFiles, defaultAuditFiles),
		MaxAge: orDefault(a.KeepDays, 0),
	}, path: path}, nil
}

// auditLog opens its file again after somebody has deleted or replaced it. Otherwise events would go to a file that nobody can read.
type auditLog struct {
	// WriteCloser opens the file at the first write after Close.
	io.WriteCloser
	path string

	mu   sync.Mutex
	seen os.FileInfo
}

// Write implements io.Writer.
func (l *auditLog) Write(event []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now, err := os.Stat(l.path); err != nil || !os.SameFile(now, l.seen) {
		l.seen = now
		_ = l.Close() // an error of the old file must not cost this event
	}
	return l.WriteCloser.Write(event)
}

func orDefault(value *int, otherwise int) int {
	if value == nil {
		return otherwise
	}
	return *value
}
