package postgres

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
)

const (
	// maxLine limits a line of a program's output. The rest is dropped.
	maxLine = 4096
	// maxComplaints is how many of a program's last messages an error quotes.
	maxComplaints = 4
)

// programPath returns the path of one of PostgreSQL's programs.
func (d *Driver) programPath(name string) string {
	if d.config.BinDir != "" {
		return filepath.Join(d.config.BinDir, name)
	}
	server, err := exec.LookPath(d.site.Command[0])
	if err == nil {
		server, err = filepath.EvalSymlinks(server)
	}
	if err == nil {
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(server), name)); err == nil {
			return path
		}
	}
	return name
}

// program returns a command for one of PostgreSQL's programs. Its output is in English and UTC, and no variable such as PGHOST changes it.
func (d *Driver) program(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, d.programPath(name), args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PG") })
	cmd.Env = append(cmd.Env, "LC_ALL=C", "TZ=UTC")
	return cmd
}

// controlData returns the values of pg_controldata by their labels. It serves for the fields whose place in pg_control depends on the version.
func (d *Driver) controlData(ctx context.Context) (map[string]string, error) {
	recorded := map[string]string{}
	err := run(d.program(ctx, "pg_controldata", "--pgdata", string(d.data)), nil, func(line string) {
		label, value, _ := strings.Cut(line, ":")
		recorded[label] = strings.TrimSpace(value)
	}, nil)
	return recorded, err
}

// syncFlags returns the flags that make pg_rewind and pg_basebackup skip their sync, if the server itself syncs nothing.
func (d *Driver) syncFlags(ctx context.Context) []string {
	if value, err := d.configured(ctx, "fsync"); err == nil && value == "off" {
		return []string{"--no-sync"}
	}
	return nil
}

// run runs a command that has a context. The command inherits the lock, if there is one (rule 24 of stores). stdout and stderr get its lines,
// and may be nil. When the context ends, run kills the command with its children.
func run(cmd *exec.Cmd, lock *os.File, stdout, stderr func(line string)) error {
	if lock != nil {
		cmd.ExtraFiles = []*os.File{lock}
	}
	var complaints []string
	if stdout != nil {
		cmd.Stdout = &lineWriter{each: stdout}
	}
	cmd.Stderr = &lineWriter{each: func(line string) {
		complaints = append(complaints[max(0, len(complaints)-maxComplaints+1):], line[:min(len(line), 300)])
		if stderr != nil {
			stderr(line)
		}
	}}
	cmd.SysProcAttr = system.InGroup(0)
	cmd.Cancel = func() error { return system.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", filepath.Base(cmd.Path), describe(err, complaints))
	}
	return nil
}

func describe(err error, complaints []string) error {
	if len(complaints) == 0 {
		return err
	}
	return fmt.Errorf("%w: %s", err, strings.Join(complaints, "; "))
}

// lineWriter calls a function for each whole line that isn't empty.
type lineWriter struct {
	each func(string)
	line []byte
}

func (w *lineWriter) Write(p []byte) (int, error) {
	for _, b := range p {
		switch {
		case b != '\n' && b != '\r':
			if len(w.line) < maxLine {
				w.line = append(w.line, b)
			}
		case len(w.line) > 0:
			w.each(string(w.line))
			w.line = w.line[:0]
		}
	}
	return len(p), nil
}
