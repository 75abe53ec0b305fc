// Package handlers answers the HTTP routes below /pentad/ and /v1/. Each group of handlers is a struct with what it needs from
// its server. No handler checks a role or a limit: package routes declares and applies them.
package handlers

import (
	"context"
	"io"
	"net/http"

	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/internal/control/overview"
)

// Config has all groups of handlers.
type Config struct {
	Members     *Members
	Tokens      *Tokens
	Identities  *Identities
	Switchovers *Switchovers
	Services    *Services
	Load        *Load
	Stores      *Stores
	Jobs        *Jobs
	Kinds       *Kinds
	Backup      *Backup
	Heartbeats  *Heartbeats
	// Trail serves the audit trail.
	Trail http.Handler

	Status func() overview.Status
	// Checkup and RecentLog are for pentad doctor. They need no leader.
	Checkup   func(context.Context) checkup.Server
	RecentLog func() string
	// Pending returns an error while the server belongs to no cluster.
	Pending func() error
}

// New returns the handler of all routes. It fails unless the handlers and the table of routes match.
func New(c Config) (http.Handler, error) {
	all := routes.Handlers{
		"GET /v1/services":                    c.Services.list,
		"GET /v1/services/{name}":             c.Services.show,
		"GET /v1/load":                        c.Load.loadPage,
		"GET /v1/stores":                      c.Stores.stores,
		"GET /v1/stores/{name}":               c.Stores.store,
		"GET /v1/jobs":                        c.Jobs.list,
		"GET /v1/audit":                       c.Trail.ServeHTTP,
		"POST /v1/loadtests/{name}/heartbeat": c.Heartbeats.ServeHTTP,

		"GET /pentad/status":             c.status,
		"GET /pentad/switchovers/{name}": c.Switchovers.explain,
		"GET /pentad/drain":              c.Services.drainPage,
		"GET /pentad/reconciliation":     c.Switchovers.reconciliationPage,
		"GET /pentad/backup":             c.Backup.backupPage,
		"POST /pentad/checkup":           c.checkup,
		"POST /pentad/log":               c.recentLog,

		"GET /pentad/leadership":       c.Members.leader,
		"POST /pentad/leadership":      c.Members.transfer,
		"GET /pentad/servers":          c.Members.listMembers,
		"POST /pentad/servers/{name}":  c.Members.orderMember,
		"GET /pentad/tokens":           c.Tokens.listTokens,
		"POST /pentad/tokens":          c.Tokens.createToken,
		"DELETE /pentad/tokens/{name}": c.Tokens.revokeToken,

		"GET /pentad/identities": c.Identities.listIdentities,
		"GET /pentad/joining":    c.Identities.describeJoining,

		"POST /pentad/invitations/{role}/{name...}":   c.Identities.createInvitation,
		"POST /pentad/revocations/{role}/{name...}":   c.Identities.revokeIdentity,
		"DELETE /pentad/revocations/{role}/{name...}": c.Identities.restoreIdentity,
	}
	c.Kinds.kindPages(all)

	return routes.All().Handler(all, c.Pending)
}

func (c Config) status(w http.ResponseWriter, _ *http.Request) { routes.Answer(w, c.Status()) }

func (c Config) checkup(w http.ResponseWriter, r *http.Request) {
	routes.Answer(w, c.Checkup(r.Context()))
}

func (c Config) recentLog(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, c.RecentLog())
}
