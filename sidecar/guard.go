package sidecar

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/permit/stream"
)

// Guard lets the sidecar hold the permit of the cell in its certificate.
type Guard struct {
	// Service is the name of the workload's service in its Unitization.
	Service string `json:"service"`
	// WriteLimit is the longest time from the admission of a request to its last write. Without it, Envoy can't use the guard.
	WriteLimit metav1.Duration `json:"writeLimit,omitzero"`
}

// The limits of guard.writeLimit. The longest permit has room for no more.
const minWriteLimit, maxWriteLimit = 10 * time.Millisecond, 50 * time.Second

// validate returns an error for each wrong field. g may be nil.
func (g *Guard) validate(listen Listen, runsProgram bool) error {
	if g == nil {
		if listen.Jobs != "" {
			return errors.New("guard.service: is required with listen.jobs: jobs get the shards of this service")
		}
		return nil
	}
	errs := []error{process.Required("guard.service", g.Service)}
	if limit := g.WriteLimit.Duration; (limit < minWriteLimit || limit > maxWriteLimit) && (limit != 0 || listen.Jobs == "" && !runsProgram) {
		errs = append(errs, fmt.Errorf("guard.writeLimit: %s: must be %s to %s: the longest time that a handler takes for a write, as in 1s",
			limit, minWriteLimit, maxWriteLimit))
	}
	if listen.Jobs != "" {
		errs = append(errs, process.SocketPath("listen.jobs", listen.Jobs))
		if listen.Jobs == listen.Socket {
			errs = append(errs, fmt.Errorf("listen.jobs: %q: must differ from listen.socket", listen.Jobs))
		}
	}
	return errors.Join(errs...)
}

// cellOf returns the cell of a workload, and its center. Both are empty if the workload is no cell.
func cellOf(id identity.ID) (cell, center string) {
	cell, ofCell := strings.CutPrefix(id.Name, "cell/")
	if _, center, _ = strings.Cut(cell, "."); !ofCell || center == "" {
		return "", ""
	}
	return cell, center
}

// openGuard creates the guard and its users, if the configuration has one.
func (s *Sidecar) openGuard() (err error) {
	s.inbound = &inbound{log: s.log, ports: map[uint16]int{}}
	c := s.config.Guard
	if c == nil {
		return nil
	}
	cell, center := cellOf(s.identity.ID())
	var peers []stream.Peer
	for _, address := range s.config.Relays {
		peers = append(peers, stream.Peer{Name: address, Address: address, TLS: s.identity.Client(identity.RoleRelay)})
	}
	host, _ := os.Hostname() // it only helps operators to find the instance
	config := guard.Config{
		Cells: []string{cell}, Center: center, Service: c.Service, Name: "sidecar@" + host, Relays: peers,
		Drain: c.WriteLimit.Duration + 5*time.Second, Log: s.log, Metrics: s.metrics,
	}
	if s.instance != nil {
		config.Ready = s.instance.Ready
	}
	if s.guard, err = guard.New(config); err != nil {
		return err
	}
	if s.instance != nil {
		s.instance.Guard(s.guard)
	}

	s.jobs = &jobs{guard: s.guard, sessions: map[string]*session{}}
	if c.WriteLimit.Duration > 0 {
		s.inbound.guard = s.guard
		s.writes = newWrites(s.guard, c.WriteLimit.Duration, s.log)
		s.metrics.MustRegister(s.writes.late, s.inbound.gauge())
	}
	return nil
}

// holdPermit returns when ctx has ended and the guard has drained.
func (s *Sidecar) holdPermit(ctx context.Context) error {
	if s.guard == nil {
		<-ctx.Done()
		return nil
	}
	return s.guard.Run(ctx)
}

// GuardStatus is the state of the sidecar's guard.
type GuardStatus struct {
	Permit stream.ClientStatus `json:"permit"`
	// InFlight counts the writes in progress, and each shard of each job.
	InFlight int64 `json:"inFlight"`
	// Jobs are the sessions that hold shards.
	Jobs     []string `json:"jobs,omitempty"`
	Problems []string `json:"problems,omitempty"`
}

func (s *Sidecar) guardStatus() *GuardStatus {
	if s.guard == nil {
		return nil
	}
	c := s.config.Guard
	now := &GuardStatus{Permit: s.guard.Status(), InFlight: s.guard.InFlight(), Jobs: s.jobs.names(), Problems: s.inbound.exposures()}
	takesNoCalls := s.runner != nil && s.instance == nil && s.writes == nil
	if _, bound, _ := s.guard.Reads(); !bound && !takesNoCalls {
		now.Problems = append(now.Problems, fmt.Sprintf("guard.service: %q: no relay has sent a Unitization with this service", c.Service))
	}
	if left := guard.Usable(now.Permit.Left); left <= c.WriteLimit.Duration {
		now.Problems = append(now.Problems, fmt.Sprintf("the permit ends in %s, too soon for a write: if a relay grants permits, "+
			"raise permit.duration of the Unitization, or lower guard.writeLimit", left.Round(time.Millisecond)))
	}
	return now
}
