package keeper

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"syscall"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

// trialLimit is how long a new keeper may take to reach the database, and then to get a permit, before the reload is refused.
const trialLimit = 5 * time.Second

// Serve is the command pentad keeper. It makes this process the fuse, which starts the same command line again for each keeper. In those
// processes, Serve runs the keeper. path is the configuration file, and command starts the database's server.
//
// Serve returns when ctx has ended and the database has stopped, or when the first keeper can't start.
func Serve(ctx context.Context, path string, command []string, log *slog.Logger) error {
	if err := system.NeedLinux("the keeper"); err != nil {
		return &process.UsageError{Err: err}
	}

	if parent := fuse.Connect(); parent != nil {
		if err := serveUnder(ctx, parent, path, command, log); err != nil {
			parent.Fail(process.ExplainAccess(err)) // the fuse gets only the text
		}
		return nil
	}
	var config Config
	text, err := yamlfile.Read(path)
	if err != nil {
		return &process.UsageError{Err: err}
	}
	if err := process.ParseConfig(path, text, &config); err != nil {
		return err
	}
	if err := config.BecomeUser(); err != nil {
		return err
	}
	return fuse.Supervise(ctx, path, text, log.With("store", config.Store, "center", config.Center))
}

// serveUnder runs a keeper that is the child of a fuse.
func serveUnder(ctx context.Context, parent *fuse.Parent, path string, command []string, log *slog.Logger) error {
	welcome, err := parent.Hello()
	if err != nil {
		return err
	}
	var config Config
	if err := process.ParseConfig(path, welcome.Config, &config); err != nil {
		return err
	}
	if err := config.BecomeUser(); err != nil { // the fuse has changed the user, so this only compares it
		return err
	}
	k, chosen, err := load(config, command, log)
	if err != nil {
		return err
	}
	k.parent = parent
	if welcome.Replaces {
		if err := k.try(ctx, chosen, command, welcome); err != nil {
			return err
		}
	}
	fixed := map[string]string{"store": config.Store, "center": config.Center, "dataDir": config.DataDir, "the driver": chosen.name}
	if chosen.dataDir != nil {
		fixed[chosen.name+".dataDir"] = chosen.dataDir()
	}
	if err := parent.TakeOver(fixed); err != nil {
		return err
	}
	if err := k.open(chosen, command); err != nil {
		return err
	}
	parent.Ready()
	return k.Run(ctx)
}

// try returns an error if this keeper would do worse than the one that it is about to replace. It changes nothing.
func (k *Keeper) try(ctx context.Context, chosen driver, command []string, running fuse.Welcome) error {
	h, err := decodeHandover(running.Note)
	if err != nil {
		return err
	}
	site := fence.Site{Store: k.config.Store, Member: k.config.Center, Log: k.log}
	if chosen.dataDir != nil {
		site.Command, site.Server = command, othersServer(running.PID)
	}
	db, err := k.buildDriver(chosen, site)
	if err != nil {
		return err
	}
	defer db.Close()
	if h.Answers && (running.PID != 0 || site.Server == nil) {
		if err := persist(ctx, func(ctx context.Context) error {
			_, _, err := db.Status(ctx)
			return err
		}); err != nil {
			return fmt.Errorf("%s: the database answers the running keeper, but not the new one: %w", chosen.name, err)
		}
	}
	if !running.Armed {
		return nil
	}
	return k.tryPermits(ctx)
}

// tryPermits returns an error unless the agent or a relay grants this keeper a permit.
func (k *Keeper) tryPermits(ctx context.Context) error {
	holder := k.newPermits()
	paths, err := k.dialPermits(holder, nil)
	if err != nil {
		return err
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	asking.Go(func() { _ = paths.Run(ctx) }) // it never fails
	return persist(ctx, func(context.Context) error {
		if check := holder.check(paths); check.Light == fence.Red {
			return fmt.Errorf("with the new keeper, %s: %s", check.Finding, check.Remedy)
		}
		return nil
	})
}

// persist repeats try until it succeeds, for at most trialLimit.
func persist(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, trialLimit)
	defer cancel()
	for pauses := (backoff.Backoff{First: 10 * time.Millisecond, Longest: time.Second}); ; {
		if err := try(ctx); err == nil || !backoff.Sleep(ctx, pauses.Next()) {
			return err
		}
	}
}

// othersServer is the process id of a server that another keeper still controls. It is a fence.Server.
type othersServer int

var errOthersServer = errors.New("another keeper still controls the server")

func (othersServer) Start(context.Context) error                { return errOthersServer }
func (othersServer) Stop(context.Context, syscall.Signal) error { return errOthersServer }
func (s othersServer) PID() int                                 { return int(s) }

// heed acts on the fuse's news until ctx ends.
func (k *Keeper) heed(ctx context.Context) {
	for {
		news, err := k.parent.News(ctx)
		switch {
		case err != nil:
			return
		case news.Leave:
			k.member.rest(ctx)
			k.parent.Fail(errors.New("a reload has replaced it"))
		default:
			k.member.change(func() { k.member.reloadFailure = news.ReloadFailure })
		}
	}
}
