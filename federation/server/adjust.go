package server

import (
	"time"

	"pentad.dev/pentad/federation/apiserver/storage"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/unitization/permit/stream"
)

// Adjust changes the parts of a Core before they start. Simulations use it to observe them, to change times and limits,
// or to break a rule. A server's is zero and changes nothing.
type Adjust struct {
	Consensus func(*consensus.Config)
	Intent    func(*intent.Config)
	Feeds     func(*feed.Options)
	Permits   func(*stream.RootConfig)
	// ShortPermits allows permits that are too short to survive an election.
	ShortPermits bool
	// Clock returns the time of day.
	Clock func() time.Time
	// Planted breaks rules about how the leader manages the other servers, and about signing.
	Planted PlantedFaults
}

// adjusted returns config after fn has changed it.
func adjusted[C any](config C, fn func(*C)) C {
	if fn != nil {
		fn(&config)
	}
	return config
}

// Backend gives the API server and other users of the Core access to the replicated intent.
func (s *Core) Backend() storage.Backend { return s.backend }

// Node returns the server's Raft node.
func (s *Core) Node() *consensus.Node { return s.node }

// Feeds returns all feeds that the server holds.
func (s *Core) Feeds() *feed.Set { return s.feeds }
