package agents

import (
	"path/filepath"
	"sync"

	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity/revocation"
	"pentad.dev/pentad/process"
)

// catalogFolder is the folder of the catalog's copy within the data folder.
const catalogFolder = "catalog"

// addMirror creates the copy of the catalog that all parts of the agent share.
func (p *Process) addMirror() {
	p.mirror = mirror.New(mirror.Config{
		Cluster: p.config.Cluster, Dir: filepath.Join(p.config.DataDir, catalogFolder), Servers: p.servers(process.Spread), Own: p.agent.Feeds(),
		Intent: p.revokeFromCopy, Dial: p.cut.Dialer(), Log: p.log,
	})
}

// revocations orders the two ways by which the agent learns of revoked certificates.
type revocations struct {
	mu sync.Mutex
	// heard says that a server has sent the intent.
	heard bool
}

// revoke applies the revocations in a step of the intent from a server.
func (p *Process) revoke(batch feed.Batch) {
	p.revoked.mu.Lock()
	defer p.revoked.mu.Unlock()
	p.revoked.heard = true
	revocation.Apply(batch, p.identity.Register(), p.log)
}

// revokeFromCopy applies the revocations in the catalog's copy of the intent, unless a server has sent the present ones. So a revoked
// certificate stays refused after a restart without servers.
func (p *Process) revokeFromCopy(whole feed.Batch) {
	p.revoked.mu.Lock()
	defer p.revoked.mu.Unlock()
	if !p.revoked.heard {
		revocation.Apply(whole, p.identity.Register(), p.log)
	}
}
