package keeper

import (
	"context"
	"log/slog"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/internal/control/keeperhost"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/link"
)

// hostedBreakage contains the rules that RunOn breaks. Only Plant sets it.
var hostedBreakage breakage

// RunOn runs a keeper on a simulated machine until ctx ends. It is for Pentad's own simulation, and uses only the
// fields Store, Center, DataDir, Agent and Relays of the configuration.
func RunOn(ctx context.Context, host keeperhost.Host, config Config, log *slog.Logger) (err error) {
	k := &Keeper{config: config, host: host, identity: host.Identity, log: log.With("store", config.Store, "center", config.Center)}
	path := func(name string) string { return filepath.Join(config.DataDir, name) }

	p := parts{
		core:      core{store: config.Store, self: config.Center, driver: host.Driver, broken: hostedBreakage},
		journal:   openJournal(path(journalName), k.log),
		permits:   k.newPermits(),
		fuse:      host.Fuse,
		left:      host.Left,
		remember:  host.Fuse.Remember,
		build:     host.Build,
		resolved:  path(resolvedName),
		startFile: path(startName),
		agent:     "agent/" + config.Agent.Cluster,
		log:       k.log,
		metrics:   newMetrics(),
		dialPeer: func(m fence.Member) (peerClient, error) {
			return link.Dial(link.ClientConfig{Store: config.Store, Member: m.Name, Address: m.Keeper, Identity: k.identity, Dial: host.Dial})
		},
	}
	if p.core.mark, p.lock, err = openMark(path(tokenName)); err != nil {
		return err
	}
	if k.permits, err = k.dialPermits(p.permits, nil); err != nil {
		return err
	}
	p.permits.client, p.permits.timer = k.permits, host.Fuse
	p.permits.clock, p.permits.broken = host.Clock, hostedBreakage

	if k.member, err = newMember(p); err != nil {
		return err
	}
	k.link, err = link.NewServer(link.ServerConfig{
		Store: config.Store, Member: config.Center, Agent: config.Agent.Cluster, Identity: k.identity, Keeper: k.member, Log: k.log,
	})
	if err != nil {
		return err
	}

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return k.member.run(ctx) })
	group.Go(func() error { return k.link.Serve(ctx, host.Listener) })
	group.Go(func() error { return k.permits.Run(ctx) })
	return group.Wait()
}
