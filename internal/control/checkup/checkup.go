// Package checkup has the measurements that servers and pentad doctor share. It doesn't judge them.
package checkup

import (
	"crypto/x509"
	"net/netip"
	"slices"
	"time"

	"pentad.dev/pentad/internal/foundation/storehook"
)

// Path answers with a Server, and LogPath with the server's recent log. Both take POST, which only admins may send.
const Path, LogPath = "/pentad/checkup", "/pentad/log"

// Patience limits each measurement. A server ends if its disk hangs for this long.
const Patience = 5 * time.Second

// Server is what one server measures.
type Server struct {
	Routes []Route `json:"routes"`
	// RoundTrip is the longest round trip that the configuration expects.
	RoundTrip    time.Duration `json:"roundTrip"`
	Disk         Disk          `json:"disk"`
	Certificates []Certificate `json:"certificates"`
	// Unproven is sorted by store.
	Unproven []Unproven `json:"unproven,omitempty"`
	// FilesError says why the server would not start again with the certificates that are now on its disk.
	FilesError string `json:"filesError,omitempty"`
	// GRPC and Join are the advertised addresses. Join is empty if no agent can join through this server.
	GRPC string `json:"grpc"`
	Join string `json:"join,omitempty"`
	// Versions has the version of each connected agent and relay.
	Versions map[string]string `json:"versions"`
	// Clusters are those of Kubernetes.
	Clusters []Cluster `json:"clusters"`
	Issuers  []Issuer  `json:"issuers,omitempty"`
	// ConsoleError is set if the provider refuses the console's client.
	ConsoleError string `json:"consoleError,omitempty"`
	// Webhooks are those of all Stores.
	Webhooks []Webhook `json:"webhooks,omitempty"`
}

// Webhook is the webhook of a store's member.
type Webhook struct {
	Store   string `json:"store"`
	Member  string `json:"member"`
	Cluster string `json:"cluster"`
	// Report is nil if the cluster's agent is silent, or has sent none.
	Report *storehook.Report `json:"report,omitempty"`
}

// Issuer is the result of fetching and saving the keys of an OpenID Connect provider.
type Issuer struct {
	URL string `json:"url"`
	// Keys counts the keys in use. After an Error, they may be old.
	Keys  int           `json:"keys"`
	Age   time.Duration `json:"age"`
	Error string        `json:"error,omitempty"`
	// Rules is equal at servers that accept the same tokens under the same names.
	Rules string `json:"rules"`
}

// Route is the result of a new connection to a port of another process.
type Route struct {
	To      string `json:"to"`
	Port    string `json:"port"`
	Address string `json:"address"`
	// RoundTrip is 0 if it was not measured.
	RoundTrip time.Duration `json:"roundTrip,omitempty"`
	Error     string        `json:"error,omitempty"`
	// Early means that Error is expected while the first servers of an estate start.
	Early bool `json:"early,omitempty"`
}

// Cluster has the addresses of a cluster's pods.
type Cluster struct {
	Name    string `json:"name"`
	Network string `json:"network,omitempty"`
	// Pods are the ranges of its Nodes, and Allowed those of spec.allow. Both may be empty.
	Pods    []netip.Prefix `json:"pods"`
	Allowed []netip.Prefix `json:"allowed,omitempty"`
}

// Ranges parses ranges that an API server has validated.
func Ranges(texts []string) (all []netip.Prefix) {
	for _, text := range texts {
		if r, err := netip.ParsePrefix(text); err == nil {
			all = append(all, r)
		}
	}
	return all
}

// Certificate is the validity of a certificate, or the reason why it can't be read.
type Certificate struct {
	Name      string    `json:"name"`
	NotBefore time.Time `json:"notBefore"`
	NotAfter  time.Time `json:"notAfter"`
	Error     string    `json:"error,omitempty"`
}

// Chain describes the certificate that expires first in a chain, which begins with its leaf.
func Chain(name string, chain ...*x509.Certificate) Certificate {
	first := slices.MinFunc(chain, byExpiry)
	if first != chain[0] {
		name = "the CA of " + name
	}
	return Certificate{Name: name, NotBefore: first.NotBefore, NotAfter: first.NotAfter}
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// Text returns the message of an error, or "" for nil.
func Text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
