package server

import (
	"context"
	"slices"
	"time"

	"pentad.dev/pentad/federation/controller"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/readiness"
)

// hearing is this server's report to the leader: which clusters, agents, relays and servers it is in contact with.
func (s *Core) hearing() *intentpb.HearingResponse {
	response := s.observer.Hearing()
	response.Members = s.connectedMembers()
	response.Checksums = checksumsProto(s.machine.Checksums())
	response.Join = s.config.advertised().Join

	response.ServersGoneMs = map[string]int64{}
	for _, m := range s.following.List() {
		response.ServersGoneMs[m.Name] = m.Gone.Milliseconds()
	}
	return response
}

// Hearing implements the service Intent for the other servers.
func (f forwarded) Hearing(_ context.Context, request *intentpb.HearingRequest) (*intentpb.HearingResponse, error) {
	if name := request.GetIdentity(); name != "" {
		return &intentpb.HearingResponse{Holder: f.server.issuing.Holder(name)}, nil
	}
	response := f.server.hearing()
	response.ReconnectMs = f.server.observer.Targets.Last().Pauses()
	return response, nil
}

// askHearings collects the reports of all servers, this one included. A server that doesn't answer is missing: it may
// or may not have heard a cluster.
func (s *Core) askHearings(ctx context.Context) map[string]*intentpb.HearingResponse {
	answers := askAll(ctx, s.base, func(ctx context.Context, p *peer) (*intentpb.HearingResponse, error) {
		return p.intent.Hearing(ctx, &intentpb.HearingRequest{})
	})
	answers[s.config.Name] = s.hearing()
	return answers
}

// allHearings collects the reports of all servers for the controller.
func (s *Core) allHearings(ctx context.Context) controller.Hearings {
	voters := s.voters()
	all := controller.Hearings{Voters: len(voters)}
	asked := time.Now()
	answers := s.askHearings(ctx)
	s.compareReplicas(answers)
	s.observer.NoteHearings(answers)
	s.contacts.Store(s.contactsOf(answers, voters, asked))
	for name, said := range answers {
		h := controller.Hearing{
			Server: name, Voter: voters[name], Up: time.Duration(said.GetUpMs()) * time.Millisecond,
			Clusters: map[string]controller.ClusterHearing{},
		}
		for _, c := range said.GetClusters() {
			h.Clusters[c.GetCluster()] = controller.ClusterHearing{
				Heard: c.GetHeard(), Age: time.Duration(c.GetAgeMs()) * time.Millisecond,
			}
		}
		all.Answers = append(all.Answers, h)
	}
	return all
}

// voters returns the names of the voters in Raft's configuration.
func (s *Core) voters() map[string]bool {
	voters := map[string]bool{}
	for _, m := range s.node.Members() {
		if m.Voter {
			voters[m.ID] = true
		}
	}
	return voters
}

// voterStates returns the voters, and whether this server is connected to each.
func (s *Core) voterStates() (all []readiness.Voter) {
	peers := s.follower.Status()
	for name := range s.voters() {
		record := s.machine.Server(name)
		up := name == s.config.Name || slices.ContainsFunc(peers, func(peer feed.PeerStatus) bool {
			return peer.Name == name && peer.Connected
		})
		all = append(all, readiness.Voter{Name: name, Region: record.GetRegion(), Center: record.GetCenter(), Up: up && record != nil})
	}
	return all
}
