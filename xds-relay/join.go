package relay

import (
	"context"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
)

// Enrol gets the relay's certificate from the servers if the configuration has a token and there is no certificate yet, and sets
// Certificates to its files. It returns when a server has answered, or ctx ends. Call it before New.
func (c *Config) Enrol(ctx context.Context, log *slog.Logger) (err error) {
	if c.Renew {
		c.Certificates, err = join.Adopt(c.Certificates, c.DataDir)
	}
	if c.Join != nil {
		c.Certificates, err = c.Join.Obtain(ctx, c.DataDir, string(identity.RoleRelay)+"/"+c.Cluster+"/"+c.Name, c.joinAddresses(), log)
	}
	return err
}

// newRenewal renews the certificate if the configuration asks for that. Otherwise it returns nil.
func (r *Relay) newRenewal(metrics prometheus.Registerer) (*join.Renewal, error) {
	if r.config.Join == nil && !r.config.Renew {
		return nil, nil
	}
	var servers []join.Server
	for _, s := range r.servers(process.Nearest) {
		servers = append(servers, join.Server{Name: s.Name, Address: s.Address})
	}
	return join.NewRenewal(r.config.DataDir, r.identity, servers, r.cut.Dialer(), r.log, metrics)
}

// joinAddresses returns the field Join of each server.
func (c *Config) joinAddresses() (addresses []string) {
	for _, s := range c.Servers {
		addresses = append(addresses, s.Join)
	}
	return addresses
}
