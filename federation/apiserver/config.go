package apiserver

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/registry"
	"pentad.dev/pentad/federation/apiserver/storage"
	"pentad.dev/pentad/federation/events"
)

// Backend gives this server access to the replicated intent.
type Backend = storage.Backend

var (
	// ErrNotWritten is returned by a Backend's Propose if the command was not applied, and never will be.
	ErrNotWritten = storage.ErrNotWritten
	// ErrNoQuorum is an ErrNotWritten whose cause is that no leader has a majority.
	ErrNoQuorum = storage.ErrNoQuorum
)

// Config configures one API server. Several may run in one process.
type Config struct {
	// Name is the name of the federation server.
	Name string
	// Listener accepts the connections. Run closes it before it returns.
	Listener net.Listener
	// Certificates returns the certificates to use. New calls it once, and the running server every few seconds. So
	// renewed certificates and authorities take effect without a restart. After an error, the previous ones stay in
	// use.
	Certificates func() (Certificates, error)
	// Admit decides whether a verified client certificate is refused nevertheless. It may be nil.
	Admit Admission
	// Issuers sign the tokens that are accepted instead of a certificate.
	Issuers []TrustedIssuer
	// AdmitUser is like Admit, for the username in a verified token. It may be nil.
	AdmitUser func(name string, end func()) (done func(), err error)
	Backend   Backend
	// Events holds the events that are served read-only at /api/v1/events. If it is nil, there are none.
	Events *events.Store
	// Permits is the shortest permit that a Unitization may declare.
	Permits registry.PermitBound
	// Services returns the names of the services that clusters export. A policy whose service differs from one of these
	// by only a letter or two is stored with a warning. It may be nil.
	Services func() []string
	// Exported reports whether a cluster exports a service. If one does, Services isn't called. It may be nil.
	Exported func(service string) bool
	// DataPlanes refuses the policies that data planes would reject, and warns of what they can't do.
	DataPlanes v1alpha1.DataPlanes
	// Precheck stops approvals while a check of a store is red.
	Precheck registry.Precheck
	// Ready is part of /readyz. It returns nil if the server may get traffic. It may be nil.
	Ready func() error
	// Pages serves the paths below /pentad/ and /v1/, beside the objects. The routes in docs/reference/http.md have their
	// own roles. On other paths, users who may read objects may use GET, and admins every method. It may be nil.
	Pages http.Handler
	// Streams holds the paths of Pages whose responses have no time limit, because their handlers limit them. All other
	// requests except watches end within a minute.
	Streams []string
	// Proxy serves clusters/NAME/proxy, without a time limit. The request has the path at the member's API server. It may be nil.
	Proxy func(cluster string, w http.ResponseWriter, r *http.Request)
	// Audit receives a line of JSON for every audited request. If it is nil, nothing is audited.
	Audit io.Writer
	// Version is the version of Pentad, such as 0.1.0.
	Version string
	Logger  *slog.Logger

	planted registry.Planted
}

// Validate returns an error for every missing field.
func (c Config) Validate() error {
	var errs []error
	for _, part := range []struct {
		name string
		ok   bool
	}{
		{"name", c.Name != ""},
		{"listener", c.Listener != nil},
		{"certificates", c.Certificates != nil},
		{"backend", c.Backend != nil},
		{"version", c.Version != ""},
		{"logger", c.Logger != nil},
	} {
		if !part.ok {
			errs = append(errs, fmt.Errorf("%s: must be set", part.name))
		}
	}
	return errors.Join(errs...)
}
