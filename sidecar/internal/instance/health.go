package instance

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

const (
	// checkEvery is the pause between two health checks. checkSoon replaces it while requests wait for the first to pass.
	checkEvery, checkSoon = time.Second, 50 * time.Millisecond
	checkTimeout          = 3 * time.Second
)

// checkHealth checks the program while it runs, until ctx ends.
func (i *Instance) checkHealth(ctx context.Context) error {
	for {
		pause := checkEvery
		if before := i.state(); before.runs() && !before.paused && (i.cfg.Started == nil || before.phase == starting) {
			i.record(before, i.probe(ctx))
		}
		if now := i.state(); now.phase == starting && time.Since(now.since) < startsWithin {
			pause = checkSoon
		}

		select {
		case <-ctx.Done():
			return nil
		case <-i.toCheck:
		case <-time.After(pause):
		}
	}
}

// record stores the result of a check, unless the program that it was about has stopped.
func (i *Instance) record(before state, result error) {
	blameless := i.storesOpen() != nil
	i.change(func(s *state) {
		if s.runs() && s.starts == before.starts {
			s.checked(result, blameless, time.Now())
		}
	})

	if after := i.state(); before.phase == starting && after.phase == serving {
		i.cfg.Log.Info("the program has passed its health check", "after", time.Since(after.since).Round(time.Millisecond))
	}
}

// probe passes if the program answers with a status from 200 to 399. Without a path, it only connects.
func (i *Instance) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	if i.cfg.Health == "" {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", i.cfg.Target)
		if err != nil {
			return err
		}
		if err = conn.Close(); err != nil || i.cfg.Started == nil {
			return err
		}
		return i.cfg.Started(ctx)
	}

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+i.cfg.Target+i.cfg.Health, nil)
	if err != nil {
		return err
	}
	request.Host, request.Close = i.cfg.Host, true
	request.Header.Set("User-Agent", "pentad-health")

	response, err := i.upstream.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(response.Body, 1<<20)) // or the program would log a broken connection

	if response.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("GET %s: %s", i.cfg.Health, response.Status)
	}
	return nil
}
