//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"time"

	"pentad.dev/pentad/process/backoff"
)

// probeEvery is the time between two timed changes. It doesn't divide a second, so they meet all phases of the heartbeats.
const probeEvery = 97 * time.Millisecond

var roles = []string{"server", "relay", "agent"}

// measure runs one size. It returns when all processes have stopped and their data is removed.
func measure(ctx context.Context, o options) (_ figures, err error) {
	e := &estate{options: o, procs: map[string][]*proc{}, probes: map[string]*probe{}}
	if o.dir, err = filepath.Abs(o.dir); err != nil {
		return nil, err
	}
	if e.data, err = os.MkdirTemp(o.dir, "pentad-estate-"); err != nil {
		return nil, fmt.Errorf("-dir: %w", err)
	}
	defer os.RemoveAll(e.data)
	defer e.ports.Close()
	defer e.running.Wait()
	ctx, e.fail = context.WithCancelCause(ctx)
	defer e.fail(nil)
	e.logs = filepath.Join(cmp.Or(o.profiles, e.data), fmt.Sprintf("%d-clusters-%s", o.clusters, time.Now().Format("20060102-150405")))
	e.check(os.MkdirAll(e.logs, 0o755))
	e.figures.add("clusters", float64(o.clusters))
	e.figures.add("endpoints", float64(o.endpoints/o.clusters*o.clusters))
	e.figures.add("relays", float64(o.relays))

	e.step(ctx, "starting five servers", e.startServers)
	e.step(ctx, "declaring the clusters", e.declare)
	e.step(ctx, "starting the agents", e.startAgents)
	e.step(ctx, "starting the relays", e.startRelays)
	e.step(ctx, "measuring without changes", e.measureIdle)
	changing, stopChanges := context.WithCancel(ctx)
	e.spawn(changing, "changing endpoints", func(ctx context.Context) error { return e.churn(ctx, e.changes) })
	e.step(ctx, "measuring with changes", e.measureChurn)
	e.step(ctx, "measuring at the peak rate", e.measurePeak)
	e.step(ctx, "killing a server, and starting it again", e.restartServer)
	e.step(ctx, "freezing the servers of a region", e.loseRegion)
	stopChanges()
	e.step(ctx, "comparing all copies", e.compare)
	return e.figures, context.Cause(ctx)
}

// churn changes endpoints in random clusters. It catches up if it falls behind.
func (e *estate) churn(ctx context.Context, perSecond int) error {
	random, interval := rand.New(rand.NewPCG(1, uint64(perSecond))), time.Second/time.Duration(perSecond)
	for due := time.Now(); ctx.Err() == nil; due = due.Add(interval) {
		time.Sleep(time.Until(due))
		if err := e.registries[random.IntN(e.clusters)].change(); err != nil {
			return err
		}
		e.changed.Add(1)
	}
	return nil
}

// usage is a quantity for each role, summed over its processes.
type usage map[string]float64

func (u usage) total() float64 { return u["server"] + u["relay"] + u["agent"] }

func (e *estate) sum(read func(*proc) (float64, error)) usage {
	u := usage{}
	for role, procs := range e.procs {
		for _, p := range procs {
			value, err := read(p)
			e.check(err)
			u[role] += value
		}
	}
	return u
}

// addMeans reports the mean of a server, of a relay and of an agent.
func (e *estate) addMeans(name string, u usage, factor float64) {
	count := map[string]int{"server": len(e.procs["server"]), "relay": e.relays, "agent": e.clusters}
	for _, role := range roles {
		e.figures.add("each "+role+": "+name, factor*u[role]/float64(count[role]))
	}
}

// sample holds the rates of one window.
type sample struct {
	cores             usage
	changes, received float64 // per second
	delays            []float64
}

// observe measures for one window. If timed is true, it also times changes.
func (e *estate) observe(ctx context.Context, name string, timed bool) (s sample, err error) {
	defer e.profile(ctx, name, fmt.Sprintf("profile?seconds=%.0f", e.window.Seconds())).Wait()
	began, cpu, changed, received := time.Now(), e.sum((*proc).cpu), e.changed.Load(), e.received.Load()
	if timed {
		s.delays, err = e.delays(ctx, int(e.window/probeEvery), probeEvery)
	} else {
		backoff.Sleep(ctx, e.window)
	}
	seconds := time.Since(began).Seconds()
	s.cores = e.sum((*proc).cpu)
	for role := range s.cores {
		s.cores[role] = (s.cores[role] - cpu[role]) / seconds
	}
	s.changes, s.received = float64(e.changed.Load()-changed)/seconds, float64(e.received.Load()-received)/seconds
	return s, cmp.Or(err, context.Cause(ctx))
}

// profile saves a profile of each process in the background, if -profiles is set.
func (e *estate) profile(ctx context.Context, name, query string) *sync.WaitGroup {
	saving := new(sync.WaitGroup)
	if e.profiles == "" {
		return saving
	}
	for _, procs := range e.procs {
		for _, p := range procs {
			saving.Go(func() {
				body, err := p.get(ctx, "/debug/pprof/"+query)
				e.check(cmp.Or(err, os.WriteFile(filepath.Join(e.logs, p.name+"-"+name+".pprof"), body, 0o644)))
			})
		}
	}
	return saving
}

func (e *estate) measureIdle(ctx context.Context) error {
	backoff.Sleep(ctx, e.window/3) // the processes still save and count what has just arrived
	s, err := e.observe(ctx, "idle", false)
	if err != nil {
		return err
	}
	e.addMeans("live heap and stacks, MB", e.sum(func(p *proc) (float64, error) { return p.heap(ctx) }), 1e-6)
	e.profile(ctx, "heap", "heap").Wait()
	e.idle = s.cores
	e.addMeans("CPU without changes, % of a core", s.cores, 100)
	return nil
}

// measureRate measures and reports one window with changes.
func (e *estate) measureRate(ctx context.Context, name string) (sample, error) {
	backoff.Sleep(ctx, e.window/4) // until the periodic work has changes to handle
	silences := e.silences()
	s, err := e.observe(ctx, name, true)
	if err != nil {
		return s, err
	}
	e.figures.add(name+": changes a second that were made", s.changes)
	e.addMeans(name+" CPU, % of a core", s.cores, 100)
	each := usage{}
	for role, cores := range s.cores {
		each[role] = (cores - e.idle[role]) / (s.changes + 1/probeEvery.Seconds())
	}
	e.addMeans(name+" CPU time above idle, µs for a change in the estate", each, 1e6)
	e.figures.add(fmt.Sprintf("%s: cores in use, of %d", name, runtime.NumCPU()), s.cores.total())
	e.figures.add(name+": a change reaches the last relay's data plane, p50, ms", 1000*s.delays[len(s.delays)/2])
	e.figures.add(name+": a change reaches the last relay's data plane, p99, ms", 1000*s.delays[len(s.delays)*99/100])
	e.figures.add(name+": clusters that a relay took for silent", e.silences()-silences)
	return s, nil
}

func (e *estate) measurePeak(ctx context.Context) error {
	peak, stop := context.WithCancel(ctx)
	e.spawn(peak, "changing endpoints", func(ctx context.Context) error { return e.churn(ctx, e.peak-e.changes) })
	_, err := e.measureRate(ctx, "peak")
	stop()
	e.addMeans("highest resident memory, MB", e.sum((*proc).peak), 1e-6)
	backoff.Sleep(ctx, e.window/2) // the faults must not overlap the peak
	return cmp.Or(err, e.probeAll(ctx))
}

func (e *estate) measureChurn(ctx context.Context) error {
	s, err := e.measureRate(ctx, "steady")
	if err != nil {
		return err
	}
	began := time.Now()
	if _, err := e.procs["server"][0].get(ctx, "/status"); err != nil {
		return err
	}
	e.figures.add("a server's status, ms", 1000*time.Since(began).Seconds())
	if e.readers == 0 {
		return nil
	}

	ctx, stopReaders := context.WithCancel(ctx)
	defer stopReaders()
	if err := e.startReaders(ctx); err != nil {
		return err
	}
	more, err := e.observe(ctx, "readers", true)
	if err != nil {
		return err
	}
	readers := float64(e.readers)
	e.figures.add("further readers", readers)
	e.figures.add("each reader: CPU of all servers together, % of a core", 100*(more.cores["server"]-s.cores["server"])/readers)
	e.figures.add("each reader: received, KB a second", more.received/1000/readers)
	e.figures.add("with the readers: cores in use", more.cores.total())
	return nil
}

func (e *estate) restartServer(ctx context.Context) error {
	p, began, silences := e.procs["server"][0], time.Now(), e.silences()
	p.kill()
	if err := e.start(ctx, p); err != nil {
		return err
	}
	if err := e.probeAll(ctx); err != nil {
		return err
	}
	e.figures.add("restart: a change of every cluster has reached all relays, s", time.Since(began).Seconds())
	if err := cmp.Or(awaitReady(ctx, p), until(ctx, func() error { return e.live(ctx, e.clusters/len(places), p) })); err != nil {
		return err
	}
	e.figures.add("restart: the server is ready, with all feeds and its agents, s", time.Since(began).Seconds())
	backoff.Sleep(ctx, e.window/3) // the next fault must not overlap this one
	e.figures.add("restart: clusters that a relay took for silent", e.silences()-silences)
	return nil
}

// loseRegion stops a region's servers without closing their connections, as a power failure does. Its agents and relays go on.
func (e *estate) loseRegion(ctx context.Context) error {
	var left []*proc
	began, silences := time.Now(), e.silences()
	for i, p := range e.procs["server"] {
		if places[i].Region == lostRegion {
			e.check(syscall.Kill(p.pid, syscall.SIGSTOP))
		} else {
			left = append(left, p)
		}
	}
	e.procs["server"] = left
	if err := e.probeAll(ctx); err != nil {
		return err
	}
	e.figures.add("region lost: a change of every cluster has reached all relays, s", time.Since(began).Seconds())
	if err := cmp.Or(awaitReady(ctx, left...), until(ctx, func() error { return e.live(ctx, e.clusters, left...) })); err != nil {
		return err
	}
	e.figures.add("region lost: the other servers are ready, with all agents, s", time.Since(began).Seconds())
	e.figures.add("region lost: clusters that a relay took for silent", e.silences()-silences)
	peak := e.sum((*proc).peak)
	e.figures.add("region lost: highest resident memory of each server, MB", peak["server"]/1e6/float64(len(left)))
	e.figures.add("region lost: highest resident memory of each relay, MB", peak["relay"]/1e6/float64(e.relays))
	return nil
}

// silences returns how often a relay has demoted a cluster so far, on average. No agent ever stops, so each is a false alarm.
func (e *estate) silences() float64 {
	n := 0
	for _, p := range e.procs["relay"] {
		text, err := os.ReadFile(e.logFile(p.name))
		e.check(err)
		n += bytes.Count(text, []byte("cluster is silent"))
	}
	return float64(n) / float64(e.relays)
}
