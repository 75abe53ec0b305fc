// Package packages has the tests of what is installed: see package.sh.
package packages

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/process/suite"
)

const root = "../.."

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// pack makes the packages of a program that only says its version, and returns their folder.
func pack(t *testing.T) string {
	t.Helper()
	out := t.TempDir()
	program := filepath.Join(t.TempDir(), "pentad")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho pentad 1.2.3-rc1 go1.26 linux/amd64\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	if said, err := exec.Command("./package.sh", program, "1.2.3-rc1", "linux/amd64", out).CombinedOutput(); err != nil {
		t.Fatalf("package.sh: %v\n%s", err, said)
	}
	return out
}

func TestPackages(t *testing.T) {
	suite.Need(t, suite.Command("dpkg-deb", "dpkg"), suite.Command("git", "git"))
	folder := pack(t)
	archive, deb := filepath.Join(folder, "pentad-1.2.3-rc1-linux-amd64.tar.gz"), filepath.Join(folder, "pentad_1.2.3~rc1_amd64.deb")
	archived, installed := t.TempDir(), t.TempDir()
	for _, command := range [][]string{
		{"tar", "-xzf", archive, "-C", archived, "--strip-components=1"}, {"dpkg-deb", "-R", deb, installed},
	} {
		if said, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", command, err, said)
		}
	}

	t.Run("equal sources give equal packages", func(t *testing.T) {
		again := pack(t)
		for _, file := range []string{archive, deb, filepath.Join(folder, "pentad-1.2.3~rc1-1.x86_64.rpm")} {
			if sha256.Sum256([]byte(read(t, file))) != sha256.Sum256([]byte(read(t, filepath.Join(again, filepath.Base(file))))) {
				t.Errorf("%s differs", filepath.Base(file))
			}
		}
	})
	t.Run("both have the same files", func(t *testing.T) {
		if a, b := files(t, archived), files(t, filepath.Join(installed, "usr")); a != b || !strings.Contains(a, "bin/pentad\n") {
			t.Errorf("the archive has\n%s\nand the package\n%s", a, b)
		}
	})
	t.Run("units find what they start", func(t *testing.T) {
		units, err := filepath.Glob(filepath.Join(installed, "usr/lib/systemd/system/*[^@].service"))
		if err != nil || len(units) != 3 {
			t.Fatalf("units: %v %v", units, err)
		}
		for _, unit := range units {
			text, name := read(t, unit), strings.TrimSuffix(strings.TrimPrefix(filepath.Base(unit), "pentad-"), ".service")
			for _, want := range []string{
				fmt.Sprintf("ExecStart=/usr/bin/pentad %s --config %s.yaml\n", name, name), "WorkingDirectory=/etc/pentad/" + name + "\n",
			} {
				if !strings.Contains(text, want) {
					t.Errorf("%s lacks %q", filepath.Base(unit), want)
				}
			}
			for _, path := range []string{"usr/bin/pentad", "etc/pentad/" + name} {
				if _, err := os.Stat(filepath.Join(installed, path)); err != nil {
					t.Error(err)
				}
			}
		}
	})
	t.Run("an upgrade restarts no database", func(t *testing.T) {
		control := installed + "/DEBIAN/"
		text := read(t, control+"preinst") + read(t, control+"postinst") + read(t, control+"prerm")
		if regexp.MustCompile(`systemctl.*(restart|keeper|\*)`).MatchString(text) {
			t.Errorf("the scripts must leave keepers alone:\n%s", text)
		}
		for file, want := range map[string]string{
			"usr/lib/systemd/system/pentad-keeper@.service": "\nExecReload=",
			strings.TrimSpace(read(t, control+"conffiles")): "^pentad-keeper",
		} {
			if !strings.Contains(read(t, filepath.Join(installed, file)), want) {
				t.Errorf("%s lacks %q", file, want)
			}
		}
	})
	t.Run("only the fuse gets the signal that stops its unit", func(t *testing.T) {
		text := read(t, filepath.Join(installed, "usr/lib/systemd/system/pentad-keeper@.service"))
		if !strings.Contains(text, "\nKillMode=mixed\n") || regexp.MustCompile(`(?m)^\w+=.*pentad-agent`).MatchString(text) {
			t.Errorf("the unit must have KillMode=mixed, and must not depend on the agent:\n%s", text)
		}
	})
}

// files lists a folder's.
func files(t *testing.T, folder string) string {
	t.Helper()
	var all strings.Builder
	err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			path, err = filepath.Rel(folder, path)
			fmt.Fprintln(&all, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}

// rules is a file of alert rules.
type rules struct {
	Groups []struct {
		Name  string `json:"name"`
		Rules []struct {
			Alert       string            `json:"alert"`
			Expr        string            `json:"expr"`
			For         string            `json:"for"`
			Labels      map[string]string `json:"labels"`
			Annotations map[string]string `json:"annotations"`
		} `json:"rules"`
	} `json:"groups"`
}

func TestAlertsNameMetricsThatExistAndAreExplained(t *testing.T) {
	var all rules
	if err := yaml.UnmarshalStrict([]byte(read(t, "alerts.yaml")), &all); err != nil {
		t.Fatal(err)
	}
	page, exists := read(t, filepath.Join(root, "docs/reference/alerts.md")), metrics(t)
	entries := troubleshootingEntries(t)
	alerts := 0
	for _, group := range all.Groups {
		for _, rule := range group.Rules {
			alerts++
			url := rule.Annotations["runbook_url"]
			entry, ok := strings.CutPrefix(url, "file:///usr/share/doc/pentad/docs/troubleshooting.md#")
			if !ok || !entries[entry] {
				t.Errorf("%s: runbook_url %q must name a heading in the installed docs/troubleshooting.md", rule.Alert, url)
			}
			row := fmt.Sprintf(`\n\| %s \| %s \|[^|]+\| ?%s \| .*/troubleshooting\.md#%s\) \|\n`, rule.Alert, rule.Labels["severity"], rule.For, regexp.QuoteMeta(entry))
			if !regexp.MustCompile(row).MatchString(page) {
				t.Errorf("docs/reference/alerts.md has no row for %s with the rule's severity, duration and entry", rule.Alert)
			}
			if rule.Labels["severity"] == "" || rule.Annotations["summary"] == "" {
				t.Errorf("%s has no severity or no summary", rule.Alert)
			}
			for _, metric := range regexp.MustCompile(`\bpentad_\w+`).FindAllString(rule.Expr, -1) {
				if !exists(strings.TrimSuffix(metric, "_bucket")) {
					t.Errorf("%s: no process has the metric %s", rule.Alert, metric)
				}
			}
		}
	}
	if explained := strings.Count(page, "\n| Pentad"); explained != alerts {
		t.Errorf("docs/reference/alerts.md lists %d alerts, alerts.yaml has %d", explained, alerts)
	}
}

// troubleshootingEntries returns the anchors of the entries in docs/troubleshooting.md.
func troubleshootingEntries(t *testing.T) map[string]bool {
	t.Helper()
	entries := map[string]bool{}
	for line := range strings.Lines(read(t, filepath.Join(root, "docs/troubleshooting.md"))) {
		if heading, ok := strings.CutPrefix(line, "### "); ok {
			words := regexp.MustCompile(`[^\w -]`).ReplaceAllString(strings.ToLower(heading), "")
			entries[strings.ReplaceAll(words, " ", "-")] = true
		}
	}
	return entries
}

// metrics says whether the source code has a metric: its name as one literal, or as two of one file that are joined.
func metrics(t *testing.T) func(name string) bool {
	t.Helper()
	literal := regexp.MustCompile(`"[a-z_]+"`)
	var sources []map[string]bool
	for _, room := range []string{"agents", "federation", "process", "unitization", "xds-relay"} {
		err := filepath.WalkDir(filepath.Join(root, room), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			if text := read(t, path); strings.Contains(text, `"pentad_`) {
				literals := map[string]bool{}
				for _, quoted := range literal.FindAllString(text, -1) {
					literals[strings.Trim(quoted, `"`)] = true
				}
				sources = append(sources, literals)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return func(name string) bool {
		for _, literals := range sources {
			for prefix := range literals {
				if rest, ok := strings.CutPrefix(name, prefix); ok && strings.HasPrefix(prefix, "pentad_") && (rest == "" || literals[rest]) {
					return true
				}
			}
		}
		return false
	}
}
