package oracle

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	gomysql "github.com/go-sql-driver/mysql"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// runServer runs a server's command without a network. It sends the signal when ctx ends.
func (d *Driver) runServer(ctx context.Context, lock *os.File, signal syscall.Signal, args ...string) error {
	logFile := filepath.Join(d.site.Folder, "private-server.log")
	if err := os.MkdirAll(d.site.Folder, 0o700); err != nil {
		return err
	}
	out, err := os.OpenFile(logFile, os.O_CREATE|os.O_TRUNC|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer out.Close()
	cmd := family.Command(ctx, lock, args[0], slices.Concat(args[1:], []string{
		"--skip-networking", "--event-scheduler=DISABLED", "--log-error=" + logFile,
		"--innodb-buffer-pool-load-at-startup=OFF", "--innodb-buffer-pool-dump-at-shutdown=OFF",
	})...)
	cmd.Env = append(os.Environ(), "NOTIFY_SOCKET=") // systemd must not take its messages for the keeper's
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, time.Minute
	cmd.Cancel = func() error { return system.Kill(-cmd.Process.Pid, signal) }
	if err := cmd.Run(); err != nil {
		said, _ := os.ReadFile(logFile)
		_, first, _ := bytes.Cut(said, []byte("[ERROR] "))
		first, _, _ = bytes.Cut(first, []byte("\n"))
		return fmt.Errorf("%s: %w: %.300q: read %s", filepath.Base(cmd.Path), err, first, logFile)
	}
	return nil
}

// private runs a server that only the keeper's user can reach, calls use with a session, and ends the server with a signal.
func (d *Driver) private(ctx context.Context, lock *os.File, args []string, end syscall.Signal,
	login func(context.Context, *gomysql.Config) (*session, error), use func(*session) error,
) error {
	dir, err := os.MkdirTemp("", "pentad") // a socket needs a short path
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	socket := filepath.Join(dir, "socket")
	ended, stop := background(ctx, func(ctx context.Context) error {
		err := d.runServer(ctx, lock, end, slices.Concat(args, []string{
			"--socket=" + socket, "--loose-mysqlx-socket=" + socket + "x", "--pid-file=" + filepath.Join(dir, "pid"),
		})...)
		return cmp.Or(err, errors.New("the server has ended at once: remove --daemonize from its command"))
	})
	defer stop()
	return until(ctx, func() (bool, error) {
		s, err := login(ctx, atSocket(socket))
		if refused(err) {
			return true, err
		} else if err != nil {
			return ended()
		}
		defer s.Close()
		return true, use(s)
	})
}
