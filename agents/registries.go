package agents

import (
	"path/filepath"

	"pentad.dev/pentad/agents/registries"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/process/outbound"
)

// maxSavedInSecret limits the saved Registries of a replica, in bytes. Its data folder must fit into a Secret.
const maxSavedInSecret = 256 << 10

// addRegistries creates the part that runs the Registries that name the cluster.
func (p *Process) addRegistries() (err error) {
	config := registries.Config{
		Estate: p.identity.ID().TrustDomain, Cluster: p.config.Cluster, From: tiers.From{Region: p.config.Region, Center: p.config.Center},
		File: filepath.Join(p.config.DataDir, "registries.json"), Settings: p.config.Registries, SettingsFile: p.config.RegistriesFile,
		Adapters: registries.Adapters(), Agent: p.agent, Intent: p.intent, Catalog: p.mirror, Network: outbound.System(), Log: p.log,
	}
	if lease := p.replica.holds(); lease != nil {
		config.Active, config.MaxSaved = lease.Confirmed, maxSavedInSecret
	}
	p.registries, err = registries.New(config)
	return err
}
