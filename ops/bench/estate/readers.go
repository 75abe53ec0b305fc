//go:build linux

package main

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
)

// startReaders starts followers that read the same feeds from the same servers as relays do, each with its own identity and connections.
// They share one copy of the feeds and render nothing, so many fit into memory.
func (e *estate) startReaders(ctx context.Context) error {
	set, err := feed.OpenSet("", feed.Options{})
	if err != nil {
		return err
	}
	var followers []*feed.Follower
	for i := range e.readers {
		id, err := identity.Load(e.issue(identity.RoleRelay, fmt.Sprintf("%s/reader-%d", clusterName(i%e.clusters), i)))
		if err != nil {
			return err
		}
		config := feed.FollowerConfig{Set: set, Connections: 2, Want: relayWants, Dialer: e.dialCounted}
		for _, p := range process.Spread(placeOf(i), e.peers, func(p server.Peer) process.Place { return p.Place }) {
			config.Peers = append(config.Peers, feed.Peer{
				Name: p.Name, Address: p.GRPC, TLS: id.Client(identity.RoleServer), Says: level.Statement{Level: level.Known},
			})
		}
		follower, err := feed.NewFollower(config)
		if err != nil {
			return err
		}
		e.spawn(ctx, "a reader", follower.Run)
		followers = append(followers, follower)
		e.check(until(ctx, func() error { return e.readsAll(followers[0], set) })) // only the first one fetches everything
	}
	for _, follower := range followers {
		e.check(until(ctx, func() error { return e.readsAll(follower, set) }))
	}
	return nil
}

func relayWants(id feed.ID) (feed.Filter, bool) {
	_, source, _ := model.SplitFeedID(id)
	return feed.Filter{}, source != model.ReportsSource
}

// readsAll returns an error unless a follower reads the intent and the endpoints of all clusters.
func (e *estate) readsAll(follower *feed.Follower, set *feed.Set) error {
	open := map[feed.ID]bool{}
	for _, peer := range follower.Status() {
		for _, f := range peer.Feeds {
			if held, ok := set.Get(f.ID); ok && f.Open && !held.Stale() {
				open[f.ID] = true
			}
		}
	}
	if len(open) <= e.clusters {
		return fmt.Errorf("a reader has %d of %d feeds", len(open), e.clusters+1)
	}
	return nil
}

func (e *estate) dialCounted(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return countedConn{conn, &e.received}, nil
}

// countedConn counts the bytes that it receives.
type countedConn struct {
	net.Conn
	received *atomic.Int64
}

func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.received.Add(int64(n))
	return n, err
}
