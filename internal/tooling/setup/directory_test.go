package setup

import (
	"bytes"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/federation/identity"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run does what pentad setup does, and returns the machines whose bundles have changed.
func run(t testing.TB, d Directory, text string, renew ...string) string {
	t.Helper()
	history, err := d.History()
	check(t, err)
	changed, err := d.Write(mustParse(t, text, history), renew)
	check(t, err)

	slices.Sort(changed)
	return strings.Join(changed, " ")
}

func written(t testing.TB, d Directory, machine string) (*Bundle, []byte) {
	t.Helper()
	data, err := os.ReadFile(d.Bundle(machine))
	check(t, err)
	b, err := DecodeBundle(data)
	check(t, err)
	return b, data
}

func TestASecondRunChangesNoBundle(t *testing.T) {
	d := Directory(t.TempDir())
	if got := run(t, d, example); got != "e1 e2 n1 w1 w2" {
		t.Errorf("the first run has written %q, want all machines", got)
	}
	_, first := written(t, d, "e2")

	if got := run(t, d, example); got != "" {
		t.Errorf("the second run has changed %q", got)
	}
	if got := run(t, d, example, "w1"); got != "w1" {
		t.Errorf("new certificates for w1 have changed %q", got)
	}

	check(t, os.RemoveAll(d.at("bundles"))) // as if the run had been interrupted
	run(t, d, example)
	if _, again := written(t, d, "e2"); !bytes.Equal(again, first) {
		t.Error("a bundle that was written again differs from the first")
	}
}

func TestAnAdditionChangesOnlyTheBundlesThatMustChange(t *testing.T) {
	// The new names sort first, so they would take over servers and ports if the order were not remembered.
	machine := []string{"{e1:", "{a1: 10.1.0.7, e1:"}
	for name, c := range map[string]struct {
		edits []string
		want  string
	}{
		"an idle machine": {machine, "a1"},
		// The databases must admit it, and the gateways must reach it.
		"a machine of the application": {append(machine, "[e1, w1]", "[a1, e1, w1]"), "a1 e1 e2 w1 w2"},
		"a worker":                     {[]string{"  gitea:", "  cron: {machines: [e1, w1], unit: c.service, database: db}\n  gitea:"}, "e1 w1"},
		"another health check":         {[]string{"/api/healthz", "/ready"}, "e1 w1"},
	} {
		d := Directory(t.TempDir())
		run(t, d, example)
		history, err := d.History()
		check(t, err)
		history.Applied = true
		check(t, d.Record(history))
		before, _ := written(t, d, "e1")

		if got := run(t, d, edited(t, c.edits...)); got != c.want {
			t.Errorf("%s: has changed %q, want %q", name, got, c.want)
		}

		after, _ := written(t, d, "e1")
		for _, dir := range []string{ServerDir, RelayDir, AgentDir, GatewayDir} {
			if !reflect.DeepEqual(after.FilesIn(dir), before.FilesIn(dir)) {
				t.Errorf("%s: has changed the files in %s", name, dir)
			}
		}
		if got, want := after.Instances[0], before.Instances[0]; !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the application has become %+v, want %+v", name, got, want)
		}
	}
}

func TestABundleHasNoSecretOfAnotherMachine(t *testing.T) {
	d := Directory(t.TempDir())
	run(t, d, example)
	password, err := d.password("db")
	check(t, err)

	// keys has the owner of each private key.
	keys := map[string]string{}
	entries, err := os.ReadDir(d.at("authorities"))
	check(t, err)
	for _, entry := range entries {
		if data, _ := os.ReadFile(d.at("authorities", entry.Name())); bytes.Contains(data, []byte("PRIVATE KEY")) {
			keys[string(data[bytes.LastIndex(data, []byte("-----BEGIN PRIVATE")):])] = "a CA"
		}
	}
	if len(keys) != 3 {
		t.Fatalf("found the keys of %d CAs, want 3", len(keys))
	}

	machines := []string{"e1", "e2", "w1", "w2", "n1"}
	for _, machine := range machines {
		b, _ := written(t, d, machine)
		for name, content := range b.Files {
			if bytes.Contains(content, []byte("PRIVATE KEY")) != (path.Ext(name) == ".key") {
				t.Errorf("%s of %s: only files that end with .key must have a key", name, machine)
			} else if _, known := keys[string(content)]; !known && path.Ext(name) == ".key" {
				keys[string(content)] = machine
			}
		}
	}

	for _, machine := range machines {
		b, data := written(t, d, machine)
		for key, owner := range keys {
			if owner != machine && bytes.Contains(data, []byte(key)) {
				t.Errorf("the bundle of %s has a key of %s", machine, owner)
			}
		}
		if has := bytes.Contains(data, password); has != (len(b.Members) > 0) {
			t.Errorf("the bundle of %s has %d members; it has the database's password: %v", machine, len(b.Members), has)
		}
		if _, signs := b.Files[signerFiles().Key]; signs != strings.HasSuffix(machine, "1") {
			t.Errorf("only servers may sign; %s can: %v", machine, signs)
		}
	}
}

func TestCertificatesFollowACorrectionOfTheFile(t *testing.T) {
	d := Directory(t.TempDir())
	run(t, d, example)
	run(t, d, edited(t, "10.1.0.5", "10.1.0.9", "  east:", "  south:"))
	b, _ := written(t, d, "e1")

	server, err := identity.ParseCertificates(b.Files[CertificateIn(ServerDir).Cert])
	check(t, err)
	if err := server[0].VerifyHostname("10.1.0.9"); err != nil {
		t.Error(err)
	}

	workload, err := identity.ParseCertificates(b.Files[CertificateIn(RunDir("gitea")).Cert])
	check(t, err)
	if id, err := identity.FromCertificate(workload[0]); err != nil || id.Name != "cell/db.south" {
		t.Errorf("the application's certificate is for %s (%v), want cell/db.south", id, err)
	}
}

func TestADamagedBundleIsRefused(t *testing.T) {
	l := mustParse(t, example, History{})
	for want, damage := range map[string]func(*Bundle){
		`the entry "etc/passwd"`:                  func(b *Bundle) { b.Files["/etc/passwd"] = nil },
		`the entry "etc/pentad/agent/../../cron"`: func(b *Bundle) { b.Files["/etc/pentad/agent/../../cron"] = nil },
		"use the version of Pentad that wrote it": func(b *Bundle) { b.Format++ },
		"a wrong name":                            func(b *Bundle) { b.Instances[0].Unit = "../a.service" },
	} {
		b, err := l.Bundle("e1")
		check(t, err)
		damage(b)
		data, err := b.Encode()
		check(t, err)

		_, err = DecodeBundle(data)
		demand(t, err, want)
	}

	b, err := l.Bundle("e1")
	check(t, err)
	data, err := b.Encode()
	check(t, err)
	for size := range len(bytes.TrimRight(data, "\x00")) / 61 {
		if _, err := DecodeBundle(data[:61*size]); err == nil {
			t.Fatalf("the first %d of %d bytes are accepted", 61*size, len(data))
		}
	}
}

func FuzzDecodeBundle(f *testing.F) {
	l := mustParse(f, example, History{})
	for _, machine := range []string{"n1", "w2"} {
		b, err := l.Bundle(machine)
		check(f, err)
		data, err := b.Encode()
		check(f, err)
		f.Add(data)
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		b, err := DecodeBundle(data)
		if err != nil {
			return
		}
		for name := range b.Files {
			if path.Clean(name) != name || !strings.HasPrefix(name, "/etc/pentad") {
				t.Errorf("the file %q is outside Pentad's directories", name)
			}
		}

		again, err := b.Encode()
		if err != nil {
			return // JSON can't write every time that it reads
		}
		if decoded, err := DecodeBundle(again); err != nil || !reflect.DeepEqual(decoded.Files, b.Files) {
			t.Errorf("the bundle has changed by being written again: %v", err)
		}
	})
}
