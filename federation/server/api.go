package server

import (
	"crypto/x509"
	"net/http"
	"os"

	"pentad.dev/pentad/federation/apiserver"
	"pentad.dev/pentad/federation/apiserver/registry"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/server/internal/handlers"
	"pentad.dev/pentad/federation/survey"
	"pentad.dev/pentad/process"
)

// checkAPIClientCA refuses a file without authorities, before anything is created on disk.
func (c *Config) checkAPIClientCA() error {
	content, err := os.ReadFile(c.APIClientCA)
	if err != nil {
		return process.Usagef("apiClientCA: %w", err)
	}
	if x509.NewCertPool().AppendCertsFromPEM(identity.PlainPEM(content)) {
		return nil // one certificate that Go can't read doesn't exclude the others
	}
	_, err = identity.ParseCertificates(content)
	return process.Usagef("apiClientCA: %s: %w", c.APIClientCA, err)
}

// apiCertificates reads the API's files. The API uses the server's own certificate.
func (c *Config) apiCertificates() (apiserver.Certificates, error) {
	contents, err := c.Certificates.Read()
	if err != nil {
		return apiserver.Certificates{}, err
	}
	users, err := os.ReadFile(c.APIClientCA)
	return apiserver.Certificates{Cert: contents.Cert, Key: contents.Key, ClientCA: identity.PlainPEM(users)}, err
}

// openAPI creates the API server.
func (s *Server) openAPI(b *backend) error {
	pages, err := s.openHandlers()
	if err != nil {
		return err
	}
	proxy := &handlers.Proxy{Replica: s.replica, Link: s.link}

	s.api, err = apiserver.New(apiserver.Config{
		Name: s.config.Name, Listener: s.listeners["api"], Backend: b, Permits: s.config.permits(), Ready: s.ready,
		Events:     s.events.Store,
		Services:   s.observer.ExportedServices,
		Exported:   func(service string) bool { return survey.IsExported(s.feeds, service) },
		DataPlanes: s.config.DataPlanes,
		Precheck: registry.Precheck{
			Red: s.observer.RedChecks, RedTargets: s.observer.RedTargets, Unready: s.observer.Unready,
			Warnings: s.observer.TargetWarnings, Ignored: s.recordIgnoredChecks,
		},
		Certificates: s.config.apiCertificates, Admit: s.identity.Register().Admit,
		Issuers: s.issuers, AdmitUser: s.identity.Register().AdmitUser,
		Pages: pages, Streams: routes.All().Streams(), Proxy: proxy.Serve,
		Audit: s.audit, Version: process.Version(), Logger: s.log,
	})
	return err
}

// openHandlers gives each group of HTTP handlers the parts that it needs.
func (s *Server) openHandlers() (http.Handler, error) {
	s.loadHistory = &handlers.Load{Machine: s.machine, Loads: s.Load(), Controllers: s.controllers, About: s.observer.About}

	return handlers.New(handlers.Config{
		Members: &handlers.Members{
			Replica:  s.replica,
			Node:     s.node,
			List:     s.Members,
			Change:   s.Change,
			Transfer: s.transfer,
			Refused:  refusedOrder,
		},
		Identities: &handlers.Identities{
			Replica:      s.replica,
			Identity:     s.identity,
			Certificates: s.config.Certificates,
			Hearings:     s.askHearings,
		},
		Switchovers: &handlers.Switchovers{
			Replica:  s.replica,
			Feeds:    s.feeds,
			Targets:  s.observer.Targets,
			Observer: s.observer,
			Progress: s.allProgress,
			Ready:    s.Core.ready,
		},
		Services: &handlers.Services{
			Replica:  s.replica,
			Feeds:    s.feeds,
			Loads:    s.Load(),
			List:     &s.serviceList,
			Observer: s.observer,
		},
		Tokens:     &handlers.Tokens{Replica: s.replica},
		Stores:     &handlers.Stores{Replica: s.replica, Observer: s.observer},
		Jobs:       &handlers.Jobs{Replica: s.replica, About: s.observer.About},
		Kinds:      &handlers.Kinds{Replica: s.replica, Controllers: s.controllers, About: s.observer.About},
		Backup:     &handlers.Backup{Take: s.backUp, Sent: &s.backedUp, Log: s.log},
		Load:       s.loadHistory,
		Heartbeats: s.heartbeats(),
		Trail:      s.trail,
		Status:     s.status,
		Checkup:    s.checkup,
		RecentLog:  s.recent.String,
		Pending:    s.enrolment.pending,
	})
}
