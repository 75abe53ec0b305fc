package main

import (
	"regexp"
	"strings"
	"testing"

	"pentad.dev/pentad/cmd/pentad/internal/exit"
)

func TestTheAuditTrailNamesPeopleAndHasNoSecrets(t *testing.T) {
	d := newSignOnDesk(t)
	exits := func(status int, line, pattern string) string {
		t.Helper()
		cmd := d.command(line)
		out, _ := cmd.CombinedOutput()
		found := regexp.MustCompile(pattern).Find(out)
		if t.Logf("%s\n%s", line, out); cmd.ProcessState.ExitCode() != status || found == nil {
			t.Fatalf("got %s, want status %d with %q", cmd.ProcessState, status, pattern)
		}
		return string(found)
	}
	d.grantRole()
	d.login("--kubeconfig pentad.yaml --ca certs/server/a/ca.pem --issuer-ca sso.pem --listen 127.0.0.1:0 --server " + d.api + " --issuer " + d.provider.Issuer)
	exits(0, "pentad audit export --file copy", "exported records 1 to 1")
	follow := d.command("pentad audit export --follow --file copy")
	d.check(follow.Start())
	t.Cleanup(func() { _ = follow.Wait() })

	token, err := d.command("pentad token create server").Output()
	d.check(err)
	d.secrets = append(d.secrets, regexp.MustCompile(`\S{32,}`).FindString(string(token)))
	exits(0, "pentad break-glass --reason INC-42", "For an hour")
	exits(0, "kubectl label estate estate by=alice", "labeled")
	exits(0, "pentad break-glass --end", "again")
	exits(0, "kubectl label estate estate by-", "labeled")
	exits(0, "pentad audit list", "(?s)INC-42 +end: true\n.*create +JoinToken/sha256:")
	exits(0, "pentad audit list --break-glass --match labels", `CHANGE\n4 .*alice.*INC-42 +metadata.labels.by: \(none\) -> "alice"\n$`)
	d.prints("pentad audit verify --copy copy", "up to record 6, the chain matches")
	head := exits(0, "pentad audit verify --copy copy", "6:[0-9a-f]{64}")
	exits(exit.Usage, "pentad audit export --file copy", "another export")
	exits(exit.Usage, "pentad audit export --file roles.yaml", "not an export")

	lines := strings.Split(d.read("copy"), "\n")
	d.write("short", "\ufeff"+strings.Join(lines[:5], "\r\n")+"\r\n")
	exits(0, "pentad audit verify --offline --copy short", "not proved +that record 5 is the last")
	exits(exit.Failed, "pentad audit verify --offline --copy short --head "+head, "missing: no source has record 6")
	exits(exit.Unknown, "pentad audit verify --offline", "no source has a record")
	d.hasNoSecret(d.read("copy"))

	d.write("run.yaml", `---
{apiVersion: pentad.dev/v1alpha1, kind: Center, metadata: {name: a}, spec: {region: a}}
---
{apiVersion: pentad.dev/v1alpha1, kind: RecoveryPlan, metadata: {name: a}, spec: {evacuate: {center: a}, stages: [{steps: [{name: ask, approval: {}}]}]}}
---
{apiVersion: pentad.dev/v1alpha1, kind: Recovery, metadata: {name: out}, spec: {plan: a, mode: Planned}}`)
	exits(0, "kubectl create -f run.yaml", "out created")
	head = exits(0, "pentad recovery report out -o json", "9:[0-9a-f]{64}")
	exits(0, "pentad audit verify --head "+head, "up to record 9, the chain matches")
	exits(0, "pentad recovery report out", "wrote out.html")
	if !strings.Contains(d.read("out.html"), "verify --head "+head) {
		t.Errorf("the report lacks the head %s", head)
	}
}

func (d *signOnDesk) hasNoSecret(text string) {
	key := strings.Split(d.read("certs/server/a/server.key"), "\n")[1]
	for _, secret := range append(d.secrets, "eyJ", "PRIVATE KEY", key) {
		if strings.Contains(text, secret) {
			d.Errorf("a log or a record has the secret %q", secret)
		}
	}
}
