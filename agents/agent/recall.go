package agent

import (
	"context"
	"errors"
	"sync"
	"time"

	"pentad.dev/pentad/federation/feed"
)

const (
	// recallWithin is the longest time that a starting source waits for the last content of its feed.
	recallWithin = 5 * time.Second
	// recallEvery is the interval between checks whether the copy has arrived.
	recallEvery = 10 * time.Millisecond
)

// errNoCopy means that a source must start without the last content of its feed.
var errNoCopy = errors.New("no server and no relay answers")

// last returns the last content of a source's feed: what this process wrote, or else the copy of servers and relays from an earlier
// process.
func (a *Agent) last(ctx context.Context, r *running) ([]*feed.Record, error) {
	log := r.writer.log
	if log.Position().IsZero() && !r.isNew {
		return a.recall(ctx, log.ID())
	}
	records, _ := log.Picture()
	return records, nil
}

// recall reads the latest copy of a feed from all servers and relays that answer soon.
func (a *Agent) recall(ctx context.Context, id feed.ID) ([]*feed.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, recallWithin)
	set, err := feed.OpenSet("", feed.Options{Log: a.cfg.Log})
	if err != nil {
		cancel()
		return nil, err
	}
	peers := append([]feed.Peer(nil), a.cfg.Servers...)
	for _, relay := range a.cfg.Relays {
		relay.Name = "relay " + relay.Name // a server may have the same name
		peers = append(peers, relay)
	}
	follower, err := feed.NewFollower(feed.FollowerConfig{
		Set: set, Peers: peers, Want: func(offered feed.ID) (feed.Filter, bool) { return feed.Filter{}, offered == id },
		Groups: []string{a.cfg.Cluster}, Heartbeat: a.cfg.Heartbeat, Dialer: a.cfg.Dialer,
	})
	if err != nil {
		cancel()
		return nil, err
	}
	var running sync.WaitGroup
	running.Go(func() { _ = follower.Run(ctx) })
	defer running.Wait()
	defer cancel()
	log := set.Log(id)
	look := time.NewTicker(recallEvery)
	defer look.Stop()
	heartbeat := a.cfg.Heartbeat
	if heartbeat == 0 {
		heartbeat = time.Second
	}
	for connected := time.Duration(0); ; {
		select {
		case <-ctx.Done():
			return nil, errNoCopy
		case <-look.C:
		}
		latest, answers, failed := offers(follower.Status(), id)
		if failed {
			return nil, errNoCopy
		}
		if !answers {
			continue
		}
		// A heartbeat after the first answer, all peers that are near have announced their positions.
		if connected += recallEvery; connected >= heartbeat && !log.Position().Before(latest) {
			records, _ := log.Picture()
			return records, nil
		}
	}
}

// offers returns the latest position of a feed that any peer announced, whether any peer answers, and whether all have failed.
func offers(peers []feed.PeerStatus, id feed.ID) (latest feed.Position, answers, failed bool) {
	failed = true
	for _, p := range peers {
		answers = answers || p.Connected
		failed = failed && !p.Connected && p.Error != ""
		for _, f := range p.Feeds {
			if f.ID == id && f.Refused == "" && latest.Before(f.Position) {
				latest = f.Position
			}
		}
	}
	return latest, answers, failed
}
