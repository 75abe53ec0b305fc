// Package instances is the source of the instances that programs register at the agent, over HTTP. An instance stays until its program
// deletes it, or stops renewing it. See DESIGN.md.
package instances

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process"
)

// Name is the name of the source, and so of its feed.
const Name = "http"

const (
	// checkInterval is how often a Source removes expired instances, and saves changes.
	checkInterval = 500 * time.Millisecond
	// stalled is the delay of a check from which the Source assumes that it did not get renewals either.
	stalled = 2 * time.Second
)

// Config is what a Source needs.
type Config struct {
	// Services must have passed ValidateServices.
	Services []Service
	// Dir is the folder for the Source's files. Empty: it keeps none, and reads its instances back from its feed.
	Dir string
	Log *slog.Logger
}

// Source holds the registered instances. Any goroutine may call its methods.
type Source struct {
	cfg    Config
	broken breakage
	// news gets a value when a caller has changed an instance.
	news chan struct{}

	mu sync.Mutex
	// register is nil until the first Run has read the instances from before.
	register *register
}

var _ source.Source = (*Source)(nil)

// New returns a Source. It accepts instances soon after Run was called.
func New(cfg Config) *Source { return &Source{cfg: cfg, news: make(chan struct{}, 1)} }

// Put registers, changes or renews an instance. address is the caller's own address, as the agent has determined it.
func (s *Source) Put(caller Caller, address netip.Addr, id string, request Request) (i *Instance, created bool, err error) {
	err = s.change(func(r *register) error {
		i, created, err = r.put(caller, address, id, request, time.Now())
		return err
	})
	return i, created, err
}

// Delete removes an instance of a caller.
func (s *Source) Delete(caller Caller, id string) error {
	return s.change(func(r *register) error { return r.delete(caller, id) })
}

func (s *Source) change(change func(*register) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.register == nil {
		return ErrStarting
	}
	err := change(s.register)
	if s.register.changed {
		select {
		case s.news <- struct{}{}:
		default:
		}
	}
	return err
}

// Run implements source.Source.
func (s *Source) Run(ctx context.Context, out source.Sink) error {
	if s.begin(ctx, out); ctx.Err() != nil {
		return nil
	}
	s.mu.Lock()
	whole, err := s.register.table.Whole()
	s.mu.Unlock()
	if err != nil {
		return err
	}
	if err := out.Replace(whole); err != nil {
		return err
	}
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	file := saver{source: s, unsaved: true}
	for checked, stopping := time.Now(), false; !stopping; {
		due := true // whether to save the file
		select {
		case <-ctx.Done():
			stopping = true
		case <-s.news:
			due = false
		case <-tick.C:
			checked = s.expire(checked)
		}
		changes, changed, err := s.changes()
		if err == nil && len(changes) > 0 {
			err = out.Apply(changes)
		}
		if err != nil {
			return err
		}
		if file.unsaved = file.unsaved || changed; due {
			file.save()
		}
	}
	return nil
}

func (s *Source) changes() (changes []feed.Change, changed bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed, s.register.changed = s.register.changed, false
	changes, err = s.register.table.Changes()
	return changes, changed, err
}

// expire removes the instances that were not renewed. It takes the time of its last call, and returns the time of this one.
func (s *Source) expire(last time.Time) time.Time {
	s.mu.Lock()
	now := time.Now()
	if now.Sub(last) > checkInterval+stalled {
		s.register.extend(now)
	}
	expired := s.register.expire(now)
	s.mu.Unlock()
	for _, i := range expired {
		s.cfg.Log.Info("an instance was not renewed in time, and is removed", "service", i.Service, "owner", i.Owner, "id", i.ID, "address", i.Address)
	}
	return now
}

// begin creates the register with the instances from before, unless an earlier Run has done so.
func (s *Source) begin(ctx context.Context, out source.Sink) {
	s.mu.Lock()
	begun := s.register != nil
	s.mu.Unlock()
	if begun {
		return
	}
	since, err := source.OpenSince(s.path("since-http.json"))
	if err != nil {
		s.cfg.Log.Error("can't read since when services are exported: the agent takes the times from its feed", "error", err)
		since, _ = source.OpenSince("") // without a file it can't fail
	}
	instances, saved := s.load()
	if !saved || since.Begun() {
		last, err := out.Last(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			s.cfg.Log.Info("can't read back the instances from before: their next renewals register them again", "error", err)
		}
		if since.Resume(last); !saved {
			instances = fromRecords(last)
		}
	}
	now := time.Now()
	r := newRegister(s.cfg.Services, func(service string) int64 { return since.UnixMs(service, now) }, s.broken)
	r.restore(instances, now)
	if err := since.Save(); err != nil {
		s.cfg.Log.Error("can't save since when services are exported", "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.register = r
}

// fromRecords returns the instances in the records of the Source's feed.
func fromRecords(records []*feed.Record) (instances []*Instance) {
	for _, r := range records {
		if r.Kind != model.KindEndpointSlice || r.Value == nil {
			continue
		}
		if slice, err := model.DecodeEndpointSlice(r.Key, r.Value); err == nil {
			instances = append(instances, fromSlice(slice)...)
		}
	}
	for n, i := range instances {
		i.ID = strconv.Itoa(n)
	}
	return instances
}

// path returns the path of a file, or an empty string if the Source keeps none.
func (s *Source) path(name string) string {
	if s.cfg.Dir == "" {
		return ""
	}
	return filepath.Join(s.cfg.Dir, name)
}

// instancesFile has the instances with their owners and ids, which the feed lacks.
const instancesFile = "instances-http.json"

// load reads the file of instances. False: there is none that can be used.
func (s *Source) load() (instances []*Instance, ok bool) {
	if s.cfg.Dir == "" {
		return nil, false
	}
	data, err := os.ReadFile(s.path(instancesFile))
	if err == nil {
		err = json.Unmarshal(data, &instances)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.cfg.Log.Error("can't read the file of instances: the agent takes them from its feed", "path", s.path(instancesFile), "error", err)
	}
	return instances, err == nil
}

// saver writes the file of instances.
type saver struct {
	source *Source
	// unsaved says that the file lacks changes. failing says that the last attempt to write it failed.
	unsaved, failing bool
}

// save writes the file if it lacks changes. If that fails, registration goes on, and the next call tries again.
func (f *saver) save() {
	s := f.source
	if !f.unsaved || s.cfg.Dir == "" {
		return
	}
	s.mu.Lock()
	instances := s.register.all()
	s.mu.Unlock()
	data, err := json.Marshal(instances)
	if err == nil {
		err = process.ReplaceFile(s.path(instancesFile), data, 0o600)
	}
	if err != nil && !f.failing {
		s.cfg.Log.Error("can't save the instances: after a restart, new ones are missing until they are renewed", "error", err)
	}
	f.unsaved, f.failing = err != nil, err != nil
}
