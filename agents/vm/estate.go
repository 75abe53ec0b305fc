package vm

import (
	"context"
	"encoding/binary"
	"maps"
	"reflect"
	"sync"
	"time"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/model/modelpb"
)

// estate is the state of one Run: the services in the file, the results of the checks of their instances, and the records of both.
// Only Run's goroutine uses it.
type estate struct {
	ctx      context.Context
	cfg      Config
	broken   breakage
	since    *source.Since
	table    *source.Table
	services map[string]*exported
	slots    *slots
	states   *states
	verdicts chan verdict
	monitors sync.WaitGroup

	// loaded says that a good file was read. answered says that the whole set was delivered.
	loaded, answered bool
	// overdue receives when the whole set must not wait any longer for the first checks of instances that are new since the last run.
	// late says that this has happened.
	overdue <-chan time.Time
	late    bool
	// unsaved is the reason why the file of export times could not be written.
	unsaved string
	// unknown are the instances that are not published yet, because their first check has not ended.
	unknown map[*running]struct{}
	// byMonitor finds the instance of a verdict. It has no monitors that were stopped.
	byMonitor map[*monitor]*running
	// born counts all instances so far, to give each an id.
	born uint64
}

type exported struct {
	// of is the service in the last good file.
	of        *listing
	instances []*running // in the file's order
}

// running is an instance and its state.
type running struct {
	packed
	born    uint64
	monitor *monitor // nil: the instance is not checked
	judged  bool     // the monitor has given a verdict
	healthy bool
	// published says that the instance is in the table, with this state.
	published bool
	state     modelpb.EndpointState
}

// id returns the id of the instance in the table. Ids sort by age.
func (i *running) id() string { return string(binary.BigEndian.AppendUint64(nil, i.born)) }

func newEstate(ctx context.Context, cfg Config, broken breakage, since *source.Since, states *states) *estate {
	return &estate{
		ctx: ctx, cfg: cfg, broken: broken, since: since,
		table: source.NewTable(), services: map[string]*exported{},
		slots: newSlots(cfg.Checks, cfg.Log), states: states, verdicts: make(chan verdict),
		unknown: map[*running]struct{}{}, byMonitor: map[*monitor]*running{},
	}
}

// wait returns when every monitor has stopped. ctx must have ended.
func (e *estate) wait() { e.monitors.Wait() }

// apply makes the state follow the content of the file.
func (e *estate) apply(services []*listing) {
	if !e.loaded && e.states.known {
		e.overdue = time.After(firstWait)
	}
	e.loaded = true
	defer func() { e.states.before = nil }() // instances in later files are new
	gone := maps.Clone(e.services)
	for _, s := range services {
		have := gone[s.Name]
		delete(gone, s.Name)
		if have == nil {
			have = &exported{}
			e.services[s.Name] = have
		} else if have.of == s {
			continue
		}
		message := &modelpb.Service{Name: s.Name, CreatedUnixMs: e.since.UnixMs(s.Name, time.Now())}
		for _, p := range s.Ports {
			message.Ports = append(message.Ports, p.message())
		}
		e.table.PutService(message)
		e.instances(have, s)
	}
	for name, s := range gone {
		for _, i := range s.instances {
			e.remove(name, i)
		}
		delete(e.services, name)
		e.table.DeleteService(name)
		e.since.Forget(name)
	}
}

// instances makes the instances of one service follow the file. An instance is identified by the addresses and ports at which it
// listens, not by its name. It stays the same as long as it keeps one of them, so a new name or an additional port interrupts
// nothing.
func (e *estate) instances(have *exported, s *listing) {
	all, rest := have.unchanged(s)
	old := map[socket]*running{}
	for _, i := range rest {
		for _, at := range have.of.sockets(i.unpack()) {
			old[at] = i
		}
	}
	var changed []int
	for n, w := range s.instances {
		if all[n] != nil {
			continue
		}
		changed = append(changed, n)
		for _, at := range s.sockets(w.unpack()) {
			if i := old[at]; i != nil && rest[i.packed] != nil {
				all[n] = i
				delete(rest, i.packed)
				break
			}
		}
	}
	for _, i := range rest {
		e.remove(s.Name, i)
	}
	for _, n := range changed {
		if all[n] == nil {
			e.born++
			all[n] = &running{born: e.born}
		}
		all[n].packed = s.instances[n].packed
		e.check(s.Name, all[n], s.Check)
		e.put(s.Name, all[n])
	}
	have.of, have.instances = s, all
}

// unchanged returns the instances for which s changes nothing, at their places in s with nil between them, and all other instances.
func (x *exported) unchanged(s *listing) (same []*running, rest map[packed]*running) {
	same, rest = make([]*running, len(s.instances)), map[packed]*running{}
	sameService := x.of != nil && reflect.DeepEqual(x.of.Service, s.Service)
	keep := func(i *running, n int) bool {
		if !sameService || i == nil || n < 0 || n >= len(same) || i.packed != s.instances[n].packed {
			return false
		}
		same[n], i.packed = i, s.instances[n].packed // keep one copy of the string
		return true
	}
	// Most instances have kept their distance from the start or from the end, and need no map.
	for n, i := range x.instances {
		if !keep(i, n) && !keep(i, n+len(same)-len(x.instances)) {
			rest[i.packed] = i
		}
	}
	for n, w := range s.instances {
		if same[n] == nil && keep(rest[w.packed], n) {
			delete(rest, w.packed)
		}
	}
	return same, rest
}

// check starts, keeps or stops the monitor of an instance.
func (e *estate) check(service string, i *running, c *Check) {
	listed := i.unpack()
	wanted := c != nil && !listed.Draining
	target := ""
	if wanted {
		target = listed.at(c.Port).String()
	}
	if i.monitor != nil && (!wanted || i.monitor.check != *c || i.monitor.target != target) {
		e.unmonitor(i)
	}
	if !wanted || i.monitor != nil {
		return
	}
	ctx, cancel := context.WithCancel(e.ctx)
	m := &monitor{check: *c, service: service, target: target, slots: e.slots, stop: cancel}
	if m.healthy, m.known = e.states.before[service][target]; m.known {
		i.judged, i.healthy = true, m.healthy
		e.states.set(service, target, m.healthy)
	}
	i.monitor, e.byMonitor[m] = m, i
	e.monitors.Go(func() {
		m.run(ctx, func(v verdict) {
			select {
			case e.verdicts <- v:
			case <-ctx.Done():
			}
		})
	})
}

func (e *estate) unmonitor(i *running) {
	i.monitor.stop()
	e.states.forget(i.monitor.service, i.monitor.target)
	delete(e.byMonitor, i.monitor)
	i.monitor, i.judged = nil, false
}

func (e *estate) remove(service string, i *running) {
	if i.monitor != nil {
		e.unmonitor(i)
	}
	delete(e.unknown, i)
	e.table.DeleteEndpoint(service, i.id())
}

// applyVerdict applies the verdict of a monitor.
func (e *estate) applyVerdict(v verdict) {
	i := e.byMonitor[v.of]
	if i == nil {
		return // the instance was removed, or has another check now
	}
	service := v.of.service
	if first := !i.judged; first || i.healthy != v.healthy {
		level := e.cfg.Log.Info
		if !v.healthy {
			level = e.cfg.Log.Warn
		}
		level("the health check of an instance has a new result", "service", service, "instance", i.unpack().Name, "healthy", v.healthy, "error", v.why)
	}
	i.judged, i.healthy, v.of.why = true, v.healthy, v.why
	if v.healthy { // the failure is below the threshold
		v.of.why = nil
	}
	e.states.set(service, v.of.target, v.healthy)
	e.put(service, i)
}

// put writes an instance to the table. Until its monitor has a verdict, the instance keeps its state, or is not published if it is
// new. So neither a new instance nor one that stops draining gets traffic before its check has passed.
func (e *estate) put(service string, i *running) {
	listed, state := i.unpack(), i.state
	switch {
	case listed.Draining:
		state = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	case i.monitor == nil, i.judged && i.healthy, e.broken.unchecked.Active() && !i.judged:
		state = modelpb.EndpointState_ENDPOINT_STATE_READY
	case i.judged:
		state = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
	case !i.published:
		e.unknown[i] = struct{}{}
		return
	}
	delete(e.unknown, i)
	i.state, i.published = state, true
	if e.broken.dropDraining.Active() && listed.Draining {
		e.table.DeleteEndpoint(service, i.id())
		return
	}
	e.table.PutUnitEndpoint(service, listed.Unit, i.id(), listed.Ports,
		&modelpb.Endpoint{Address: listed.Address, State: state, Weight: listed.Weight, Details: listed.Details})
}

// publish delivers what has changed. The first time, it delivers the whole set, and waits until the first check of every instance
// has ended, because a missing instance would count as removed. If it is known what was published before, those instances have
// states already, and publish waits only shortly for new ones. A full disk delays nothing: the state is saved later.
func (e *estate) publish(out source.Sink) error {
	if !e.loaded || !e.answered && !e.late && len(e.unknown) > 0 {
		return nil
	}
	e.save(false)
	hand, read := out.Apply, e.table.Changes
	if !e.answered {
		hand, read = out.Replace, e.table.Whole
	}
	changes, err := read()
	if err != nil || e.answered && len(changes) == 0 {
		return err
	}
	e.answered = true
	return hand(changes)
}

// save writes the state that a restart needs to disk. last says that the run ends.
func (e *estate) save(last bool) {
	e.unsaved = complain(e.cfg.Log, e.unsaved, "can't save since when services are exported: after a restart, another cluster may win conflicts about their ports",
		e.since.Save())
	e.states.save(last)
}
