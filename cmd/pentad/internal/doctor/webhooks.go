package doctor

import (
	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/internal/foundation/storehook"
)

// webhooks says who can call the webhooks of stores. level is the estate's.
func (r *report) webhooks(all []checkup.Webhook, level uint32) {
	if len(all) > 0 && level < storehook.Level {
		r.NotChecked = append(r.NotChecked, "who can call the webhooks of stores, until all servers are upgraded")
		return
	}

	for _, w := range all {
		r.webhook(w)
	}
}

func (r *report) webhook(w checkup.Webhook) {
	const guide = "see docs/guides/connect/stores/webhook.md"
	t := r.on("webhook", w.Store+" in "+w.Member)
	agent := "the agent of cluster " + w.Cluster
	file := "the storesFile of " + agent + "; " + guide

	found := w.Report
	if found == nil {
		t.add(unknown, agent+" doesn't report who can call it", "check that the agent is connected, and upgrade it")
		return
	}

	if found.Problem != "" {
		t.add(warning, found.Problem, "correct "+file)
	}
	if found.Credentials && found.Plaintext {
		t.add(warning, "the agent's credentials cross the network without TLS", "serve the webhook with https; "+guide)
	}

	switch {
	case found.Agent == storehook.Refused:
		t.add(failed, "it refuses its agent, so the member gets no orders: "+found.Error, "correct "+file)
	case found.Agent != storehook.Served:
		t.add(unknown, "its agent gets no status from it: "+found.Error, "check the webhook, and the ca in "+file)
	case found.Anonymous == storehook.Served:
		t.add(warning, "it answers a caller without credentials, so anybody who reaches it may be able to promote the member",
			"let the webhook require a client certificate or a token, and name that in "+file)
	case found.Anonymous == storehook.Refused:
		t.ok("it serves its agent, and refuses a caller without credentials")
	default:
		t.add(unknown, "a call without credentials failed, but was not clearly refused: "+found.Error,
			"let the webhook answer such calls with status 401 or 403")
	}
}
