package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/internal/control/checkup"
)

func (s *Server) checkup(ctx context.Context) checkup.Server {
	ctx, cancel := context.WithTimeout(ctx, checkup.Patience)
	defer cancel()
	peers, at := s.known(), s.config.advertised()
	_, filesErr := s.config.Check()
	c := checkup.Server{
		Routes: make([]checkup.Route, 2*len(peers)), RoundTrip: s.config.roundTrip(), GRPC: at.GRPC, Join: at.Join,
		Certificates: s.certificates(), FilesError: checkup.Text(filesErr), Versions: map[string]string{}, Clusters: s.observer.PodRanges(),
	}
	for _, m := range s.connected.List() {
		if m.Gone == 0 {
			c.Versions[m.Role+" "+m.Name] = m.Version
		}
	}
	var probes sync.WaitGroup
	for i, p := range peers {
		probes.Go(func() {
			err := s.node.Probe(ctx, p.Name, p.Raft)
			c.Routes[2*i] = checkup.Route{
				To: p.Name, Port: "raft", Address: p.Raft, Error: checkup.Text(err), Early: errors.Is(err, consensus.ErrNotEnrolled),
			}
		})
		probes.Go(func() {
			took, err := s.probeGRPC(ctx, p)
			c.Routes[2*i+1] = checkup.Route{To: p.Name, Port: "grpc", Address: p.GRPC, RoundTrip: took, Error: checkup.Text(err)}
		})
	}
	c.Issuers = make([]checkup.Issuer, len(s.issuers))
	for i, issuer := range s.issuers {
		probes.Go(func() {
			err := issuer.Keys.Refresh(ctx)
			c.Issuers[i] = checkup.Issuer{URL: issuer.Keys.Issuer(), Keys: issuer.Keys.Len(), Age: issuer.Keys.Age(), Error: checkup.Text(err), Rules: issuer.Rules()}
		})
	}
	if s.console != nil {
		probes.Go(func() { c.ConsoleError = checkup.Text(s.console.Client.Refusal(ctx)) })
	}
	c.Webhooks = s.observer.Webhooks()
	c.Unproven = s.observer.Unproven()
	c.Disk = checkup.MeasureDisk(s.config.DataDir)
	probes.Wait()
	return c
}

// probeGRPC returns the shortest of some round trips. It opens a new connection, because firewalls let established ones pass. Enrol only
// reads, and servers answer it before they belong to a cluster.
func (s *Server) probeGRPC(ctx context.Context, p Peer) (time.Duration, error) {
	conn, err := s.connect(p.GRPC)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	var trips [4]time.Duration
	for i := range trips {
		start := time.Now()
		said, err := intentpb.NewMembershipClient(conn).Enrol(ctx, &intentpb.EnrolRequest{Server: s.self()})
		if err != nil {
			return 0, errors.New(status.Convert(err).Message())
		}
		trips[i] = time.Since(start)
		if name := said.GetServer().GetName(); name != p.Name {
			return 0, fmt.Errorf("the call was for %s, but %s answered", p.Name, name)
		}
		if own, other := s.node.Folder().Cluster, said.GetCluster(); own != "" && other != "" && own != other {
			return 0, fmt.Errorf("%s belongs to cluster %s, but this server belongs to %s", p.Name, other, own)
		}
	}
	return slices.Min(trips[:]), nil
}

func (s *Server) certificates() []checkup.Certificate {
	c := s.config
	all := []checkup.Certificate{
		checkup.ReadChain("certificates", c.Certificates.Cert, c.Certificates.CA),
		checkup.ReadChain("raftCertificates", c.RaftCertificates.Cert, c.RaftCertificates.CA),
		checkup.ReadCAs("apiClientCA", c.APIClientCA),
	}
	if c.Console != nil {
		all = append(all, checkup.ReadChain("console", c.Console.Cert, c.Console.Cert))
	}
	if c.Signing != nil {
		all = append(all, checkup.ReadChain("signing", c.Signing.Cert, c.Certificates.CA))
	}
	return all
}
