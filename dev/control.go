package dev

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/peeruser"
)

// A connection to the control socket carries one Request as JSON, and then replies as JSON until one is the last.
const (
	controlSocket = "control.sock"
	// actionStatus asks for the ProcessStatus of all processes.
	actionStatus Action = "status"
	// maxRequest is the largest size of a request in bytes, and maxName that of the name in it.
	maxRequest = 4096
	maxName    = 200
	// silenceLimit is how long either side waits for the other. A start reports its progress more often.
	silenceLimit = time.Minute
)

// Request asks the estate of `pentad dev` for an action.
type Request struct {
	Action Action `json:"action"`
	// Name is a region, a center or a process. If they share a name, it has the form region/NAME, center/NAME or process/NAME.
	Name string `json:"name,omitempty"`
	// Timeout is how long ActionStart waits until the processes are ready.
	Timeout time.Duration `json:"timeout,omitempty"`
}

// reply has either a Line for the user, or the result.
type reply struct {
	Line      string          `json:"line,omitempty"`
	Last      bool            `json:"last,omitempty"`
	Error     string          `json:"error,omitempty"`
	Usage     bool            `json:"usage,omitempty"`
	Processes []ProcessStatus `json:"processes,omitempty"`
}

// socketIn returns the path of the control socket in a data directory.
func socketIn(dir shortcut) string { return filepath.Join(dir.path, controlSocket) }

// control serves the control socket of a Site.
type control struct {
	faults faults
	// user is the only user who gets an answer.
	user uint32
	// up is set when the estate has started. Before that, Up decides what runs.
	up atomic.Bool
	// stop returns when the socket is removed and all requests have ended. It may be called again.
	stop func()
}

// serveControl serves the control socket for a user until stop is called.
func serveControl(site *Site, user uint32) (*control, error) {
	dir, err := openShortcut(site.cfg.Data)
	if err != nil {
		return nil, err
	}
	_ = os.Remove(socketIn(dir)) // a killed estate leaves it behind; the Site has locked the directory
	listener, err := net.Listen("unix", socketIn(dir))
	if err == nil {
		if err = os.Chmod(socketIn(dir), 0o600); err != nil {
			_ = listener.Close()
		}
	}
	if err != nil {
		dir.close()
		return nil, fmt.Errorf("create %s: %w: use a data directory on a file system with Unix sockets", site.path(controlSocket), err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	c := &control{faults: faults{site: site}, user: user, stop: sync.OnceFunc(func() {
		cancel()
		_ = listener.Close()
		running.Wait()
		dir.close()
	})}
	running.Go(func() {
		for ctx.Err() == nil {
			if conn, err := listener.Accept(); err == nil {
				running.Go(func() { c.serve(ctx, conn) })
			} else if ctx.Err() == nil {
				time.Sleep(readyPoll) // such as too many open files
			}
		}
	})
	return c, nil
}

func (c *control) serve(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	ctx, callerLeft := context.WithCancel(ctx)
	defer callerLeft()
	send := func(r reply) {
		_ = conn.SetWriteDeadline(time.Now().Add(silenceLimit))
		if json.NewEncoder(conn).Encode(r) != nil {
			callerLeft()
		}
	}
	processes, err := c.answer(ctx, conn, func(format string, args ...any) { send(reply{Line: fmt.Sprintf(format, args...)}) })
	if ctx.Err() != nil {
		return
	}
	last := reply{Last: true, Processes: processes}
	if err != nil {
		_, last.Usage = errors.AsType[*process.UsageError](err)
		last.Error = err.Error()
	}
	send(last)
}

func (c *control) answer(ctx context.Context, conn net.Conn, say func(string, ...any)) ([]ProcessStatus, error) {
	var r Request
	_ = conn.SetReadDeadline(time.Now().Add(silenceLimit))
	if err := json.NewDecoder(io.LimitReader(conn, maxRequest)).Decode(&r); err != nil {
		return nil, process.Usagef("the request must be JSON of at most %d bytes: %w", maxRequest, err)
	}
	switch user, err := peeruser.Of(conn); {
	case err != nil:
		return nil, fmt.Errorf("identify the caller: %w", err)
	case user != c.user:
		return nil, process.Usagef("the estate belongs to user %d, not to user %d: run the command as that user", c.user, user)
	case r.Action == actionStatus:
		return c.faults.status(ctx, c.faults.specs()), nil
	case !c.up.Load():
		return nil, errors.New(`the estate is still starting: wait until pentad dev prints "The estate is running"`)
	}
	return nil, c.faults.do(ctx, r, say)
}

// Do sends a request to the `pentad dev` that runs in a data directory, and writes its progress and its result to out. An action that
// finds nothing to change succeeds, and says so. If ctx ends, the processes that have started keep running.
func Do(ctx context.Context, data string, r Request, out io.Writer) error {
	if len(r.Name) > maxName {
		return process.Usagef("the name has %d bytes: must have at most %d (pentad dev status lists the names)", len(r.Name), maxName)
	}
	_, err := call(ctx, data, r, out)
	return err
}

// Processes returns the state of each process of the `pentad dev` that runs in a data directory.
func Processes(ctx context.Context, data string) ([]ProcessStatus, error) {
	return call(ctx, data, Request{Action: actionStatus}, io.Discard)
}

func call(ctx context.Context, data string, r Request, out io.Writer) ([]ProcessStatus, error) {
	conn, err := dialControl(ctx, data)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	err = json.NewEncoder(conn).Encode(r)
	for replies := json.NewDecoder(conn); err == nil; {
		var got reply
		_ = conn.SetReadDeadline(time.Now().Add(silenceLimit))
		switch err = replies.Decode(&got); {
		case err != nil:
		case !got.Last:
			fmt.Fprintln(out, got.Line)
		case got.Usage:
			return nil, process.Usagef("%s", got.Error)
		case got.Error != "":
			return nil, errors.New(got.Error)
		default:
			return got.Processes, nil
		}
	}
	switch {
	case ctx.Err() != nil:
		return nil, errors.New("interrupted, but the estate may have acted: see pentad dev status")
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, fmt.Errorf("the estate in %s has not answered for %s: resume pentad dev if it is suspended", data, silenceLimit)
	}
	return nil, fmt.Errorf("the estate in %s stopped before it had answered: start it again with pentad dev", data)
}

func dialControl(ctx context.Context, data string) (conn net.Conn, err error) {
	if err := system.NeedUnix("pentad dev"); err != nil {
		return nil, &process.UsageError{Err: err}
	}

	dir, err := openShortcut(data)
	if err == nil {
		defer dir.close()
		conn, err = new(net.Dialer).DialContext(ctx, "unix", socketIn(dir))
	}
	switch {
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ENOTDIR),
		errors.Is(err, syscall.ENOTSOCK):
		return nil, process.Usagef("no estate of pentad dev is running in the directory %q: start one with pentad dev, or name its directory with --data", data)
	case errors.Is(err, fs.ErrPermission):
		return nil, process.Usagef("the directory %q belongs to another user: run the command as the user who started pentad dev", data)
	case err != nil:
		return nil, fmt.Errorf("connect to the estate in %s: %w", data, err)
	}
	return conn, nil
}
