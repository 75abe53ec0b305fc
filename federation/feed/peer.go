package feed

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"google.golang.org/grpc/credentials"
)

// Peer is a process to which this process connects.
type Peer struct {
	// Name appears in logs and in the status. It is unique among the peers of a Publisher or Follower.
	Name string
	// Address is host:port.
	Address string
	// TLS is the configuration of the connection. Nil means plain text, which only tests use.
	TLS *tls.Config
	// Says adds metadata to every stream. The caller uses it to send information that isn't in its certificate. It
	// may be nil.
	Says credentials.PerRPCCredentials
	// Service is the name under which the peer serves the feeds, if it has registered them with RegisterAs.
	Service string
}

// Dialer opens connections. Nil means TCP.
type Dialer func(ctx context.Context, address string) (net.Conn, error)

// Validator returns an error if a receiver can't use a live record. The record is stored and forwarded nevertheless.
// The error is reported to the sender and logged (rule 17).
type Validator func(id ID, r *Record) error

// Rejection reports a record that a receiver can't use.
type Rejection struct {
	Kind   string   `json:"kind"`
	Key    string   `json:"key"`
	At     Position `json:"at"`
	Reason string   `json:"reason"`
}

// PeerStatus is the state of a connection, for operators.
type PeerStatus struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	// Connected is true if a stream is open.
	Connected bool `json:"connected"`
	// Active is true if this peer is in use. A Publisher uses only one of its servers at a time.
	Active bool `json:"active"`
	// Error is why the last stream ended.
	Error string     `json:"error,omitempty"`
	Feeds []PeerFeed `json:"feeds,omitempty"`
}

// PeerFeed is the state of a feed on a connection.
type PeerFeed struct {
	ID ID `json:"id"`
	// Open is true if the feed has a sub-stream.
	Open bool `json:"open"`
	// Position is the position that the peer announced or acknowledged.
	Position Position `json:"position"`
	// Highest is the highest position that the peer has heard of (rule 4). It is unknown if the peer is the sender.
	Highest Position `json:"highest,omitzero"`
	// Home is true if the feed's writer is connected to the peer.
	Home bool `json:"home,omitempty"`
	// Refused is why the peer doesn't accept the feed, or doesn't send it.
	Refused string `json:"refused,omitempty"`
	// Rejections holds the latest records that the peer rejected. Rejected is the number of all rejected records.
	Rejections []Rejection `json:"rejections,omitempty"`
	Rejected   uint64      `json:"rejected,omitempty"`
}

const (
	defaultHeartbeat = time.Second
	defaultPatience  = 2 * time.Second
)

// same reports whether a stream to p can continue when the configuration changes to q.
func (p Peer) same(q Peer) bool { return p.Name == q.Name && p.Address == q.Address }

func compareIDs(a, b ID) int { return cmp.Compare(a, b) }

func validatePeers(field string, peers []Peer) error {
	names := map[string]bool{}
	for i, p := range peers {
		switch {
		case p.Name == "" || p.Address == "":
			return fmt.Errorf("%s[%d]: name %q, address %q: both are required", field, i, p.Name, p.Address)
		case names[p.Name]:
			return fmt.Errorf("%s[%d]: name %q: must be unique", field, i, p.Name)
		}
		names[p.Name] = true
	}
	return nil
}
