//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"slices"
	"time"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/backoff"
)

const (
	pollEvery     = 250 * time.Millisecond
	progressEvery = 10 * time.Second
	// patience limits a step, in addition to its windows.
	patience = 3 * time.Minute
)

// step runs one step with a time limit and shows its progress, unless the run has failed.
func (e *estate) step(ctx context.Context, what string, run func(context.Context) error) {
	if ctx.Err() != nil {
		return
	}
	log.Printf("%d clusters: %s", e.clusters, what)
	began, done := time.Now(), make(chan error)
	go func() { done <- run(ctx) }()
	for {
		select {
		case err := <-done:
			if err != nil {
				e.fail(fmt.Errorf("%s: %w", what, err))
			}
			return
		case <-time.After(progressEvery):
		}
		took := time.Since(began).Round(time.Second)
		log.Printf("  %s so far", took)
		if took > patience+2*e.window {
			e.fail(fmt.Errorf("%s: not done after %s: the machine may be too small for this size", what, took))
		}
	}
}

// until calls check until it succeeds. During a long wait it logs the reason.
func until(ctx context.Context, check func() error) error {
	for logged := time.Now(); ; {
		err := check()
		if err == nil || !backoff.Sleep(ctx, pollEvery) {
			return err
		}
		if time.Since(logged) > progressEvery {
			logged = time.Now()
			log.Printf("  waiting: %v", err)
		}
	}
}

func awaitReady(ctx context.Context, procs ...*proc) error {
	for _, p := range procs {
		if err := until(ctx, func() error { _, err := p.get(ctx, "/readyz"); return err }); err != nil {
			return err
		}
	}
	return nil
}

// feeds returns the state of a server's or a relay's feeds of endpoints.
func (p *proc) feeds(ctx context.Context) (map[feed.ID]feed.Report, error) {
	body, err := p.get(ctx, "/status")
	if err != nil {
		return nil, err
	}
	var status struct{ Feeds map[feed.ID]feed.Report }
	err = json.Unmarshal(body, &status)
	maps.DeleteFunc(status.Feeds, func(id feed.ID, _ feed.Report) bool {
		_, source, _ := model.SplitFeedID(id)
		return source != sourceName
	})
	return status.Feeds, err
}

// live returns an error unless each server has confirmed copies of all clusters' feeds, and so many agents publish to these servers.
func (e *estate) live(ctx context.Context, agents int, servers ...*proc) error {
	homes := map[feed.ID]bool{}
	for _, p := range servers {
		feeds, err := p.feeds(ctx)
		if err != nil {
			return err
		}
		maps.DeleteFunc(feeds, func(_ feed.ID, f feed.Report) bool { return f.Stale })
		if len(feeds) < e.clusters {
			return fmt.Errorf("%s has confirmed feeds of %d clusters, want %d", p.name, len(feeds), e.clusters)
		}
		for id, f := range feeds {
			if f.Home {
				homes[id] = true
			}
		}
	}
	if len(homes) < agents {
		return fmt.Errorf("%d agents are connected, want %d", len(homes), agents)
	}
	return nil
}

// compare waits until all servers and relays hold the same endpoints. The changes must have stopped.
func (e *estate) compare(ctx context.Context) error {
	if err := e.probeAll(ctx); err != nil {
		return err
	}
	return until(ctx, func() error {
		all := slices.Concat(e.procs["server"], e.procs["relay"])
		want, err := all[0].feeds(ctx)
		if err != nil {
			return err
		}
		for _, p := range all[1:] {
			got, err := p.feeds(ctx)
			if err != nil {
				return err
			}
			if !maps.EqualFunc(got, want, func(a, b feed.Report) bool { return a.Digest == b.Digest }) {
				return fmt.Errorf("%s and %s hold different endpoints", p.name, all[0].name)
			}
		}
		return nil
	})
}
