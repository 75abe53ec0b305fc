package server

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/apiserver/storage"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/handlers"
	"pentad.dev/pentad/process"
)

const (
	// enrolPause is the time between two rounds of calls to the other servers, enrolPatience the time limit of each call.
	enrolPause, enrolPatience = 100 * time.Millisecond, time.Second
	// enrolLog is how often a waiting server logs what it waits for.
	enrolLog = 5 * time.Second
)

// ErrRemoved ends a server that was removed from its estate.
var ErrRemoved = errors.New("this server was removed from its estate")

// enrolment records whether this server belongs to a cluster and, if not, what it waits for.
type enrolment struct {
	mu sync.Mutex
	// waits is empty once the server belongs to a cluster.
	waits string
	done  chan struct{} // closed once the server belongs to a cluster
}

func newEnrolment(folder consensus.Folder) *enrolment {
	e := &enrolment{done: make(chan struct{}), waits: "it has not asked the other servers yet"}
	if folder.Cluster != "" {
		e.finish()
	}
	return e
}

func (e *enrolment) wait(why string) (news bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	news, e.waits = e.waits != why, why
	return news
}

func (e *enrolment) finish() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.waits = ""
	close(e.done)
}

// pending returns nil once the server belongs to a cluster. Until then, the error says what the server waits for.
func (e *enrolment) pending() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.waits == "" {
		return nil
	}
	return errors.New("this server belongs to no cluster yet: " + e.waits)
}

// refusal returns pending as a gRPC status.
func (e *enrolment) refusal() error {
	if err := e.pending(); err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	return nil
}

// notEnrolled returns pending for the API, marked as an error after which nothing was read or written.
func (e *enrolment) notEnrolled() error {
	if err := e.pending(); err != nil {
		return fmt.Errorf("%w (%w)", storage.ErrNoQuorum, err)
	}
	return nil
}

// enrol returns when the server belongs to a cluster, or when it never can.
func (s *membership) enrol(ctx context.Context) error {
	if s.enrolment.pending() == nil {
		return s.bootstrapAgain()
	}
	if s.config.Join != nil {
		return s.join(ctx)
	}
	said := time.Time{}
	for ctx.Err() == nil {
		self := s.enrolRequest()
		v := decide(self, s.askAll(ctx, self)).until(s.config.NewEstateUntil, s.now())
		switch {
		case v.refused != nil:
			return &process.UsageError{Err: v.refused}
		case v.enrol != nil:
			return s.enrolIn(v.enrol.GetCluster(), v.enrol.GetRoster(), sameExpected(self.GetExpected(), v.enrol.GetExpected()))
		case v.create != nil:
			return s.enrolIn(uuid.NewString(), v.create, true)
		}
		why := "it waits for " + strings.Join(v.waits, "; ")
		if s.enrolment.wait(why) && len(v.waits) > 1 || time.Since(said) > enrolLog {
			s.log.Info("this server belongs to no cluster yet", "waits", why)
			said = time.Now()
		}
		pause(ctx, enrolPause)
	}
	return nil
}

// enrolIn records for good that this server belongs to a cluster. The first voters also write the same first log entry.
func (s *membership) enrolIn(cluster string, roster map[string]string, begin bool) error {
	if err := s.node.Enroll(cluster, roster); err != nil {
		return fmt.Errorf("enrol in cluster %s: %w", cluster, err)
	}
	if begin {
		if err := s.bootstrap(roster); err != nil {
			return err
		}
	}
	s.enrolment.finish()
	s.log.Info("enrolled", "cluster", cluster, "folder", s.node.Folder().ID)
	return nil
}

// bootstrapAgain completes the start of a server that stopped after its enrolment, but before its first log entry.
func (s *membership) bootstrapAgain() error {
	if !s.node.Folder().Empty || !s.config.expects() {
		return nil
	}
	return s.bootstrap(s.node.Folder().Roster)
}

// bootstrap writes the first log entry, the list of voters, if the roster matches the configuration.
func (s *membership) bootstrap(roster map[string]string) error {
	var members []consensus.Member
	for _, p := range s.config.Servers {
		if roster[p.Name] == "" {
			return nil // the other servers have the entry and replicate it
		}
		members = append(members, consensus.Member{ID: p.Name, Address: p.Raft})
	}
	if len(members) != len(roster) || roster[s.config.Name] != s.node.Folder().ID {
		return nil
	}
	switch err := s.node.Bootstrap(members); {
	case err == nil, errors.Is(err, consensus.ErrBootstrapped), errors.Is(err, consensus.ErrStopped):
		return nil // if stopped, the next start writes the entry
	default:
		return fmt.Errorf("start the log: %w", err)
	}
}

// enrolRequest returns this server's record and the voters that it expects.
func (s *membership) enrolRequest() *intentpb.EnrolRequest {
	return &intentpb.EnrolRequest{Server: s.self(), Expected: s.expected()}
}

// self returns this server's record for the table.
func (s *membership) self() *intentpb.Server {
	at := s.config.advertised()
	return &intentpb.Server{
		Name: s.config.Name, Region: s.config.Region, Center: s.config.Center, Folder: s.node.Folder().ID,
		Raft: at.Raft, Grpc: at.GRPC, Api: at.API, Level: s.machine.Knows(), Version: process.Version(),
	}
}

func (s *membership) expected() []*intentpb.Expected {
	if !s.config.expects() {
		return nil
	}
	var list []*intentpb.Expected
	for _, p := range s.config.Servers {
		list = append(list, &intentpb.Expected{Name: p.Name, Raft: p.Raft})
	}
	return list
}

// askAll calls all known servers in parallel.
func (s *membership) askAll(ctx context.Context, request *intentpb.EnrolRequest) map[string]asked {
	ctx, cancel := context.WithTimeout(ctx, enrolPatience)
	defer cancel()
	heard := map[string]asked{}
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, p := range s.peers.all() {
		group.Go(func() {
			answer, err := p.members.Enrol(ctx, request)
			if err != nil {
				answer = nil
			}
			mu.Lock()
			defer mu.Unlock()
			heard[p.Name] = asked{answer, brief(err)}
		})
	}
	group.Wait()
	return heard
}

// brief removes the text that gRPC adds to an error, so that it reads well in a list.
func brief(err error) error {
	if s, ok := status.FromError(err); ok && err != nil {
		return errors.New(s.Message())
	}
	return err
}

// join joins a running estate with a token. It fails if the estate refuses the token.
func (s *membership) join(ctx context.Context) error {
	token, err := readToken(s.config.Join.TokenFile)
	if err != nil {
		return fmt.Errorf("%w: this server has no data, so it needs a new token of `pentad token create server`; if its disk was lost, "+
			"run `pentad raft remove %s` first", err, s.config.Name)
	}
	request := &intentpb.JoinRequest{Server: s.self(), Token: token}
	said := time.Time{}
	for ctx.Err() == nil {
		var waits []string
		for _, p := range s.peers.all() {
			answer, err := within(ctx, requestTimeout, func(ctx context.Context) (*intentpb.JoinResponse, error) {
				return p.members.Join(ctx, request)
			})
			switch status.Code(err) {
			case codes.OK:
				roster := answer.GetRoster()
				if _, first := roster[s.config.Name]; first {
					roster[s.config.Name] = "" // this server was one of the first voters, and lost its disk
				}
				return s.enrolIn(answer.GetCluster(), roster, false)
			case codes.InvalidArgument:
				return process.Usagef("join: %w", brief(err))
			}
			waits = append(waits, fmt.Sprintf("server %s (%s)", p.Name, brief(err)))
		}
		why := "it waits to join through " + strings.Join(waits, "; ")
		if s.enrolment.wait(why); time.Since(said) > enrolLog {
			s.log.Info("this server belongs to no cluster yet", "waits", why)
			said = time.Now()
		}
		pause(ctx, enrolPause)
	}
	return nil
}

// readToken reads a file with the output of `pentad token create server`.
func readToken(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, process.Usagef("join.tokenFile: %w", err)
	}
	token, err := base64.RawURLEncoding.DecodeString(strings.TrimSpace(string(text)))
	if err != nil || len(token) != handlers.TokenSize {
		return nil, process.Usagef("join.tokenFile: %s contains no token: it must contain the line that `pentad token create server` printed",
			path)
	}
	return token, nil
}

func within[T any](ctx context.Context, limit time.Duration, fn func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return fn(ctx)
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// standing returns the membership of a server as this one knows it, and the data folder recorded for its name.
func (s *membership) standing(name, folder string) (intentpb.Standing, string) {
	known := ""
	switch record := s.machine.Server(name); {
	case record.GetRemoved():
		return intentpb.Standing_STANDING_REMOVED, record.GetFolder()
	case record != nil:
		known = record.GetFolder()
	case !s.machine.Founded():
		known = s.node.Folder().Roster[name]
	}
	switch known {
	case "":
		return intentpb.Standing_STANDING_UNKNOWN, ""
	case folder:
		return intentpb.Standing_STANDING_MEMBER, known
	}
	return intentpb.Standing_STANDING_OTHER_FOLDER, known
}
