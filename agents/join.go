package agents

import (
	"context"
	"errors"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
)

// Enrol gets the agent's certificate from the servers, if the configuration has Join and the agent has no certificate yet. It sets
// Certificates to the files of the certificate. It waits until a server answers or ctx ends. Call it before New.
//
// In a Kubernetes cluster, the active Replica does this.
func (c *Config) Enrol(ctx context.Context, log *slog.Logger) (err error) {
	if c.Renew {
		c.Certificates, err = join.Adopt(c.Certificates, c.DataDir)
	}
	if c.Join != nil && c.Kubernetes == nil {
		c.Certificates, err = c.Join.Obtain(ctx, c.DataDir, string(identity.RoleAgent)+"/"+c.Cluster, c.joinAddresses(), log)
	}
	return err
}

// newRenewal returns what renews a certificate that the servers signed, or nil for any other certificate.
func (p *Process) newRenewal(metrics prometheus.Registerer) (*join.Renewal, error) {
	if p.config.Join == nil && !p.config.Renew {
		return nil, nil
	}
	return join.NewRenewal(p.config.DataDir, p.identity, p.joinServers(), p.cut.Dialer(), p.log, metrics)
}

// joinServers are the servers that may sign certificates, nearest first.
func (p *Process) joinServers() (servers []join.Server) {
	for _, s := range p.servers(process.Nearest) {
		servers = append(servers, join.Server{Name: s.Name, Address: s.Address})
	}
	return servers
}

// joinAddresses returns the field Join of each server.
func (c *Config) joinAddresses() (addresses []string) {
	for _, s := range c.Servers {
		addresses = append(addresses, s.Join)
	}
	return addresses
}

func (c *Config) validateRenew() error {
	if c.Renew && c.Kubernetes != nil {
		return errors.New("renew: doesn't work in Kubernetes, where replicas share the certificate: use join instead")
	}
	return c.Join.ValidateRenew(c.Renew)
}
