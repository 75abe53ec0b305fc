//go:build linux

// Command estate measures a large estate on one machine, and the same estate at a tenth of its size. `make bench-estate` runs it, and
// ../README.md says what is real and what is generated.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"google.golang.org/grpc/grpclog"
)

// options describe one run.
type options struct {
	clusters, endpoints, changes int
	peak, relays, readers        int
	window                       time.Duration
	pentad, dir, profiles        string
}

func main() {
	var o options
	flag.IntVar(&o.clusters, "clusters", 500, "clusters, each with an agent")
	flag.IntVar(&o.endpoints, "endpoints", 2_000_000, "endpoints of all clusters together")
	flag.IntVar(&o.changes, "changes", 100, "endpoints that are added or removed each second, also during the faults")
	flag.IntVar(&o.peak, "peak", 1000, "the same during one window, which may overload the machine")
	flag.IntVar(&o.relays, "relays", 2, "relays; each is a process that holds all endpoints")
	flag.IntVar(&o.readers, "readers", 0, "further readers of all feeds, which show what a relay costs the servers")
	flag.DurationVar(&o.window, "window", 20*time.Second, "duration of each measurement of CPU time")
	flag.StringVar(&o.pentad, "pentad", ".bin/pentad", "the executable for servers and relays")
	flag.StringVar(&o.dir, "dir", "/dev/shm", "where to create the data directory")
	flag.StringVar(&o.profiles, "profiles", "", "a `directory` for logs, and for CPU and heap profiles")
	tenth := flag.Bool("tenth", true, "first run a tenth of the clusters, endpoints and changes, and print ratios")
	flag.Parse()
	log.SetOutput(os.Stderr) // an imported library has redirected it
	log.SetFlags(log.Ltime)
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, os.Stderr))

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, o, *tenth)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench-estate:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, full options, tenth bool) error {
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: -h lists the flags", flag.Arg(0))
	}
	if err := full.validate(); err != nil {
		return err
	}
	if _, err := exec.LookPath(full.pentad); err != nil {
		return fmt.Errorf("-pentad: %w: run make build", err)
	}
	sizes := []options{full}
	if tenth {
		small := full
		small.clusters, small.endpoints, small.changes, small.peak = full.clusters/10, full.endpoints/10, full.changes/10, full.peak/10
		if err := small.validate(); err != nil {
			return fmt.Errorf("at a tenth of the size, which -tenth=false skips: %w", err)
		}
		sizes = []options{small, full}
	}
	if err := full.checkMachine(); err != nil {
		return err
	}
	var results []figures
	defer func() { printTable(os.Stdout, results) }()
	for _, o := range sizes {
		found, err := measure(ctx, o)
		results = append(results, found)
		if ctx.Err() != nil {
			return errors.New("interrupted: all processes have stopped, and their data is removed")
		}
		if err != nil {
			return fmt.Errorf("%w (-profiles keeps the logs)", err)
		}
	}
	return nil
}

func (o options) validate() error {
	switch {
	case o.clusters < len(places) || o.clusters > 10_000:
		return fmt.Errorf("-clusters: %d: must be from %d to 10000", o.clusters, len(places))
	case o.endpoints < o.clusters || o.endpoints > maxEndpoints:
		return fmt.Errorf("-endpoints: %d: must be from %d, one for each cluster, to %d", o.endpoints, o.clusters, maxEndpoints)
	case o.changes < 1 || o.changes > 100_000:
		return fmt.Errorf("-changes: %d: must be from 1 to 100000", o.changes)
	case o.peak <= o.changes || o.peak > 200_000:
		return fmt.Errorf("-peak: %d: must be above -changes, and at most 200000", o.peak)
	case o.relays < 1 || o.relays > o.clusters:
		return fmt.Errorf("-relays: %d: must be from 1 to %d, one for each cluster", o.relays, o.clusters)
	case o.readers < 0 || o.readers > 1000:
		return fmt.Errorf("-readers: %d: must be from 0 to 1000", o.readers)
	case o.window < time.Second || o.window > time.Hour:
		return fmt.Errorf("-window: %s: must be from 1s to 1h", o.window)
	}
	return nil
}

// memory estimates the bytes that a run needs, with its files. The factors are rounded up from measured peaks.
func (o options) memory() float64 {
	endpoints, clusters := float64(o.endpoints), float64(o.clusters)
	server := 200e6 + 0.3e6*clusters + 200*endpoints
	relay := 100e6 + 400*endpoints
	agents := 150e6 + 2.5e6*clusters + 400*endpoints
	return float64(len(places))*server + float64(o.relays)*relay + agents + float64(o.readers)*(1e6+10e3*clusters)
}

// checkMachine refuses a run that would exhaust the machine's memory or this process's open files.
func (o options) checkMachine() error {
	free, err := availableMemory()
	if err != nil {
		return err
	}
	if o.memory() > free {
		return fmt.Errorf("this size needs about %.1f GB of memory, but %.1f GB are available: lower -endpoints, -relays or -clusters",
			o.memory()/1e9, free/1e9)
	}
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return err
	}
	if need := uint64(100 + 16*(o.clusters+o.readers)); need > files.Cur {
		return fmt.Errorf("this size needs about %d open files, but the limit is %d: raise ulimit -Hn, or lower -clusters", need, files.Cur)
	}
	log.Printf("the run needs about %.1f of the available %.1f GB; Ctrl-C stops it", o.memory()/1e9, free/1e9)
	return nil
}
