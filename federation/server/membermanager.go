package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/replica"
)

const (
	// checkEvery is how often a leader checks the servers.
	checkEvery = time.Second
	// registerAfter is how long a leader waits for the first servers to announce themselves.
	registerAfter = 3 * time.Second
	// nearEntries is how many log entries a server may lack and still get a vote. They take some milliseconds to replicate.
	nearEntries = 1000
	// leastHealthy is the shortest silence after which a server counts as unhealthy.
	leastHealthy = 3 * time.Second
)

var (
	// errUnsafe means that the requested change of a member would endanger the majority.
	errUnsafe = errors.New("not safe")
	// errNoMember means that the request names an unknown server.
	errNoMember = errors.New("the estate has no such server")
	// errNotYet means that the server does not meet a condition of the request yet.
	errNotYet = errors.New("not yet")
)

// leader is what a server does for the others while it leads: it keeps Raft's configuration and the level of the estate
// in line with what operators want and with the state of the servers.
type leader struct {
	*base
	// hearings asks all servers which agents and relays they hear.
	hearings func(context.Context) map[string]*intentpb.HearingResponse
	// announcements records when servers last announced themselves.
	announcements announcements
	// leaderTerm is the current term of this server's leadership, nil if it does not lead.
	leaderTerm atomic.Pointer[leaderTerm]
	// behind lists what keeps the estate below the level that all servers know, as of the last check.
	behind atomic.Pointer[[]string]
	asked  time.Time // only used by manageMembers
	// differ names servers that hold different data, as of the last comparison. Empty: none.
	differ atomic.Pointer[string]
}

// memberPolicy returns the limits from this server's configuration. While the controllers are paused, no voter loses its vote.
func (s *leader) memberPolicy() memberPolicy {
	c := memberPolicy{
		healthy: max(leastHealthy, 10*s.config.electionTimeout()), deadAfter: s.config.deadAfter(), near: nearEntries,
		faults: s.env.Adjust.Planted,
	}
	if _, paused := s.paused(); paused {
		c.deadAfter = 0
	}
	return c
}

// manageMembers keeps Raft's configuration in line with the table until ctx ends.
func (s *leader) manageMembers(ctx context.Context, r *leaderTerm) {
	defer r.end()
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		changed := s.machine.MembersChanged()
		for ctx.Err() == nil {
			again, err := s.reconcileOnce(ctx, r.began)
			if err != nil && ctx.Err() == nil {
				s.log.Warn("failed to manage the servers of the estate", "error", err)
			}
			if err != nil || !again {
				break
			}
		}
		select {
		case <-ctx.Done():
			return
		case request := <-r.requests:
			request.done <- s.handleRequest(ctx, r, request.name)
		case <-changed:
		case <-tick.C:
		}
	}
}

// reconcileOnce makes at most one change, and reports whether another one may follow.
func (s *leader) reconcileOnce(ctx context.Context, began time.Time) (again bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if time.Since(began) > registerAfter {
		if err := s.registerRoster(ctx); err != nil {
			return false, err
		}
	}
	if raised, err := s.raise(ctx); raised || err != nil {
		return raised, err
	}
	if err := s.revokeLeft(ctx); err != nil {
		return false, err
	}
	next, ok := s.memberPolicy().next(s.members(began))
	if !ok {
		return false, nil
	}
	s.log.Info("changing the servers of the estate", "do", next.do.String(), "server", next.name, "why", next.why)
	return next.do != handOver, s.applyStep(ctx, next)
}

// registerRoster adds the servers of the roster that have not announced themselves to the table.
func (s *leader) registerRoster(ctx context.Context) error {
	if s.machine.Founded() {
		return nil
	}
	roster := s.node.Folder().Roster
	for _, p := range s.config.Servers {
		if roster[p.Name] == "" || s.machine.Server(p.Name) != nil {
			continue
		}
		server := &intentpb.Server{
			Name: p.Name, Region: p.Region, Center: p.Center, Folder: roster[p.Name], Raft: p.Raft, Grpc: p.GRPC,
			Level: 1, Version: "unknown", Voter: true,
		}
		command := &intentpb.Command{Operation: &intentpb.Command_SetServer{SetServer: &intentpb.SetServer{Server: server}}}
		if err := s.order(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

// allKnown reports whether the table has every server that Raft replicates to.
func (s *leader) allKnown() bool {
	for _, m := range s.node.Members() {
		if r := s.machine.Server(m.ID); r == nil || r.GetRemoved() {
			return false
		}
	}
	return true
}

// order proposes a command through this node. A refusal by the state machine is an error.
func (s *leader) order(ctx context.Context, command *intentpb.Command) error {
	command.Id, command.ProposedAtUnixMs = replica.NewID(), time.Now().UnixMilli()
	result, err := s.proposeHere(ctx, command)
	if err == nil && !result.OK {
		err = result.Errors().ToAggregate()
	}
	return err
}

// members combines the table with Raft's view of each server. This server has led since began.
func (s *leader) members(began time.Time) []memberView {
	byName := map[string]*memberView{}
	for _, r := range s.machine.Everyone() {
		byName[r.GetName()] = &memberView{
			name: r.GetName(), known: true, removed: r.GetRemoved(), voter: r.GetVoter(), silent: s.silent(r.GetName(), -1, began),
		}
	}
	for _, raft := range s.node.Members() {
		m := byName[raft.ID]
		if m == nil {
			m = &memberView{name: raft.ID}
			byName[raft.ID] = m
		}
		m.inRaft, m.votes, m.behind = true, raft.Voter, raft.Lag
		m.delay = raft.Delay
		m.leads = raft.ID == s.config.Name
		m.silent = s.silent(raft.ID, raft.LastHeard, began)
		if m.leads {
			m.silent = 0
		}
	}
	var all []memberView
	for _, m := range byName {
		all = append(all, *m)
	}
	return all
}

// silent returns the time since a server was last heard, through Raft or an announcement. A server that was never heard
// counts as silent since this server began to lead.
func (s *leader) silent(name string, byRaft time.Duration, began time.Time) time.Duration {
	silent := time.Since(began)
	for _, heard := range []time.Duration{byRaft, s.announcements.since(name)} {
		if heard >= 0 {
			silent = min(silent, heard)
		}
	}
	return silent
}

// applyStep changes Raft's configuration.
func (s *leader) applyStep(ctx context.Context, next step) error {
	var err error
	switch next.do {
	case addReplica:
		r := s.machine.Server(next.name)
		err = s.node.AddReplica(ctx, consensus.Member{ID: r.GetName(), Address: r.GetRaft()})
	case promote:
		err = s.node.Promote(ctx, next.name)
	case demote:
		err = s.node.Demote(ctx, next.name)
	case remove:
		err = s.node.Remove(ctx, next.name)
	case handOver:
		err = s.node.TransferLeadership(ctx, "")
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", next.do, next.name, err)
	}
	s.recordServer(next)
	return nil
}

// change applies an operator's request at the leader. It first records what is wanted in the table, then changes Raft's
// configuration. If the leadership changes in between, the next leader completes it.
func (s *leader) change(ctx context.Context, request *intentpb.ChangeRequest, r *leaderTerm) (string, error) {
	if _, err := s.node.ReadIndex(ctx); err != nil {
		return "", err
	}
	if err := s.registerRoster(ctx); err != nil {
		return "", err
	}
	name := request.GetName()
	record := s.machine.Server(name)
	if record == nil {
		return "", fmt.Errorf("%w: %q", errNoMember, name)
	}
	all := s.members(r.began)
	at := slices.IndexFunc(all, func(m memberView) bool { return m.name == name })
	command, done, err := s.memberPolicy().checkOrder(request, record, all, all[at])
	if err != nil || command == nil {
		return done, err
	}
	if all[at].leads && request.GetOrder() != intentpb.Order_ORDER_PROMOTE {
		// The next leader applies the change: the caller retries and finds it.
		if err := s.node.TransferLeadership(ctx, ""); err != nil {
			return "", err
		}
		return "", fmt.Errorf("server %s is the leader, and transfers the leadership first: %w", name, consensus.ErrNotLeader)
	}
	command.Actor = request.GetActor()
	if err := s.order(ctx, s.machine.View().Compatible(command)); err != nil {
		return "", err
	}
	s.log.Info("an operator changes a server", "order", request.GetOrder().String(), "server", name, "force", request.GetForce())
	err = r.reconcileServer(ctx, name)
	if errors.Is(err, consensus.ErrUnhealthy) || errors.Is(err, consensus.ErrLagging) {
		return fmt.Sprintf("server %s: the change was accepted, and will be applied as soon as possible: %v", name, err), nil
	}
	return done, err
}

// checkOrder decides whether a request is safe, given what the leader sees. It returns the command to propose, or none
// if nothing is left to do.
func (c memberPolicy) checkOrder(
	request *intentpb.ChangeRequest, record *intentpb.Server, all []memberView, m memberView,
) (command *intentpb.Command, done string, err error) {
	name := record.GetName()
	want := proto.CloneOf(record)
	switch request.GetOrder() {
	case intentpb.Order_ORDER_REMOVE:
		if record.GetRemoved() {
			return nil, fmt.Sprintf("server %s was already removed", name), nil
		}
		if err := c.without(all, name, request.GetForce()); err != nil {
			return nil, "", err
		}
		return &intentpb.Command{Operation: &intentpb.Command_RemoveServer{RemoveServer: &intentpb.RemoveServer{
			Name: name, Folder: record.GetFolder(),
		}}}, fmt.Sprintf("server %s is removed; its data folder can't be used again", name), nil
	case intentpb.Order_ORDER_PROMOTE:
		switch {
		case record.GetRemoved():
			return nil, "", fmt.Errorf("%w: %q was removed", errNoMember, name)
		case m.votes && record.GetVoter():
			return nil, fmt.Sprintf("server %s is already a voter", name), nil
		case m.silent >= c.healthy:
			return nil, "", fmt.Errorf("%w: server %s has been silent for %s: it must be running to get a vote",
				errNotYet, name, m.silent.Round(time.Second))
		case !m.inRaft || m.behind > c.near:
			return nil, "", fmt.Errorf("%w: server %s is catching up and lacks %d entries of the log: "+
				"it can get a vote when it lacks at most %d",
				errNotYet, name, m.behind, c.near)
		}
		want.Voter = true
		done = fmt.Sprintf("server %s is a voter", name)
	case intentpb.Order_ORDER_DEMOTE:
		switch {
		case record.GetRemoved():
			return nil, "", fmt.Errorf("%w: %q was removed", errNoMember, name)
		case !m.votes && !record.GetVoter():
			return nil, fmt.Sprintf("server %s is already a read replica", name), nil
		}
		if err := c.without(all, name, request.GetForce()); err != nil {
			return nil, "", err
		}
		want.Voter = false
		done = fmt.Sprintf("server %s is a read replica", name)
	default:
		return nil, "", fmt.Errorf("order %s: this version of the server doesn't know it", request.GetOrder())
	}
	return &intentpb.Command{Operation: &intentpb.Command_SetServer{SetServer: &intentpb.SetServer{Server: want}}}, done, nil
}
