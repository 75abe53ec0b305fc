package certs

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
)

// TestShowKnowsTheTime shows one certificate before, during and after its lifetime.
func TestShowKnowsTheTime(t *testing.T) {
	authority, err := ca.Create("pentad.test", 1000*day)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	files := identity.Files{Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
	id := identity.ID{TrustDomain: "pentad.test", Role: identity.RoleAgent, Name: "hz-a-vm"}
	if err := authority.Issue(ca.Request{ID: id, Validity: 100 * day}, files); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		after time.Duration
		says  string
		wrong bool
	}{
		{-day, "WRONG: it is not valid before", true},
		{0, "(99 days)", false},
		{75 * day, "SOON: it expires soon", false},
		{101 * day, "WRONG: it has expired", true},
	} {
		found, err := checkCertificates([]string{files.Cert, files.Key, files.CA}, time.Now().Add(test.after))
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		writeFindings(&out, found)
		err = problemsIn(found)
		if said := out.String(); (err != nil) != test.wrong || !strings.Contains(said, test.says) ||
			strings.Contains(said, "SOON") != strings.Contains(test.says, "SOON") {
			t.Errorf("after %s: %v, want %q in:\n%s", test.after, err, test.says, said)
		}
	}
}
