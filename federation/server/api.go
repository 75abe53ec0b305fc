package server

import (
	"crypto/x509"
	"maps"
	"os"
	"slices"

	"pentad.dev/pentad/federation/apiserver"
	"pentad.dev/pentad/federation/apiserver/registry"
	"pentad.dev/pentad/federation/identity"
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
func (s *Server) openAPI(b *backend) (err error) {
	s.api, err = apiserver.New(apiserver.Config{
		Name: s.config.Name, Listener: s.listeners["api"], Backend: b, Permits: s.config.permits(), Ready: s.ready,
		Events:       s.events.Store,
		Services:     s.exportedServices,
		Exported:     func(service string) bool { return survey.IsExported(s.feeds, service) },
		DataPlanes:   s.config.DataPlanes,
		Precheck:     registry.Precheck{Red: s.redChecks, RedTargets: s.redTargets, Unready: s.unready, Warnings: s.targetWarnings, Ignored: s.recordIgnoredChecks},
		Certificates: s.config.apiCertificates, Admit: s.identity.Register().Admit,
		Issuers: s.issuers, AdmitUser: s.identity.Register().AdmitUser,
		Pages: s.withCheckup(s.trail.with((&operators{s.Core}).pages())), Streams: []string{backupPath}, Proxy: s.proxy,
		Audit: s.audit, Version: process.Version(), Logger: s.log,
	})
	return err
}

// exportedServices returns the names of the services in the last census, in any order.
func (s *Core) exportedServices() []string {
	s.outageWatch.mu.Lock()
	defer s.outageWatch.mu.Unlock()
	return slices.AppendSeq(make([]string, 0, len(s.outageWatch.services)), maps.Keys(s.outageWatch.services))
}
