package doctor

import (
	"testing"

	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/internal/foundation/storehook"
)

func TestAWebhookPassesOnlyIfItWasSeenToRefuseStrangers(t *testing.T) {
	const served, refused = storehook.Served, storehook.Refused
	for found, want := range map[*storehook.Report]result{
		{Credentials: true, Agent: served, Anonymous: refused}:                  passed,
		{Credentials: true, Agent: served, Anonymous: refused, Plaintext: true}: warning,
		{Credentials: true, Agent: served, Anonymous: refused, Problem: "cert"}: warning,
		{Credentials: true, Agent: served, Anonymous: served}:                   warning,
		{Credentials: true, Agent: served}:                                      unknown,
		{Credentials: true, Anonymous: refused}:                                 unknown,
		{Agent: served, Anonymous: served}:                                      warning,
		{Agent: refused, Anonymous: refused}:                                    failed,
		nil:                                                                     unknown,
	} {
		var r report
		r.webhooks([]checkup.Webhook{{Report: found}}, storehook.Level)
		if r.Result != want {
			t.Errorf("%+v: got %v, want %s", found, r.Findings, want)
		}
	}
}
