package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"k8s.io/client-go/rest"

	"pentad.dev/pentad/crds/answers"
)

// stallsAfter is the longest time without data after a backup has begun.
const stallsAfter = 30 * time.Second

// ErrStalled means that the server stopped sending in the middle of a backup.
var ErrStalled = errors.New("the server has stopped sending")

// Backup writes a backup of the intent to w: all declared objects, and the ownership of shards. It may take any time while data
// arrives and ctx has not ended. Before the first data it tries other servers; afterwards it doesn't. The output is a backup only
// if Backup returns nil. Even then the caller must verify it, because a stream may end early.
func (c *Client) Backup(ctx context.Context, w io.Writer) error {
	var stream streaming
	opening, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	err := c.rounds(opening, func(e endpoint) (bool, error) {
		living, end := context.WithCancel(ctx)
		late := time.AfterFunc(c.writeAttempt, end) // the server waits for the leader
		opened, err := e.rest.Get().AbsPath("/pentad/backup").Stream(living)
		if err == nil && !late.Stop() {
			_ = opened.Close()
			err = context.DeadlineExceeded
		}
		if err != nil {
			late.Stop()
			end()
			return mayRecover(err), err
		}
		stream = streaming{opened, end}
		return false, nil
	})
	if err != nil {
		return fmt.Errorf("backup: %w", withReason(err))
	}
	defer stream.Close()
	if _, err := io.Copy(w, watched{stream, c.stall}); err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	return nil
}

// watched ends a stream if no data arrives for a while. It doesn't limit the total time.
type watched struct {
	stream streaming
	stall  time.Duration
}

// Read implements io.Reader. The time between two calls doesn't count.
func (w watched) Read(b []byte) (int, error) {
	late := time.AfterFunc(w.stall, w.stream.end)
	n, err := w.stream.Read(b)
	if !late.Stop() && err != nil {
		err = fmt.Errorf("%w for %s: %w", ErrStalled, w.stall, err)
	}
	return n, err
}

// streaming is a stream that frees its context when it is closed.
type streaming struct {
	io.ReadCloser
	end context.CancelFunc
}

func (s streaming) Close() error {
	defer s.end()
	return s.ReadCloser.Close()
}

// Reconciliation is what a restored estate waits for.
type Reconciliation = answers.Reconciliation

// Reconciliation returns the answer of the first server that responds. Its knowledge of other processes may be a moment old.
func (c *Client) Reconciliation(ctx context.Context) (*Reconciliation, error) {
	told := &Reconciliation{}
	err := c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		data, err := page(r.Get().AbsPath("/pentad/reconciliation").DoRaw(ctx))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, told)
	})
	if err != nil {
		return nil, fmt.Errorf("reconciliation: %w", err)
	}
	return told, nil
}
