package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/process"
)

// testdata/released.txt has every command of the release, and below it each flag with its type and default. Never remove a line.
func TestEveryReleasedSpellingIsAccepted(t *testing.T) {
	released, err := os.ReadFile("testdata/released.txt")
	if err != nil {
		t.Fatal(err)
	}
	var cmd *cobra.Command
	for line := range strings.Lines(string(released)) {
		words := strings.Fields(line)
		if line[0] != '\t' {
			var rest []string
			if cmd, rest, err = newRoot().Find(words); err != nil || len(rest) > 0 || !cmd.Runnable() {
				t.Fatalf("the command %q is gone: %v", words, err)
			}
			continue
		}
		name, short, _ := strings.Cut(strings.TrimPrefix(words[0], "--"), ",-")
		f := cmd.Flag(name)
		if f == nil {
			t.Errorf("%s: the flag --%s is gone", cmd.CommandPath(), name)
		} else if got, want := fmt.Sprintf("%s %q", f.Value.Type(), f.DefValue), strings.Join(words[1:], " "); got != want || short != "" && f.Shorthand != short {
			t.Errorf("%s --%s: got -%s %s, want -%s %s", cmd.CommandPath(), name, f.Shorthand, got, short, want)
		}
	}
}

func allCommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, below := range cmd.Commands() {
		all = append(all, allCommands(below)...)
	}
	return all
}

func TestEveryReadPrintsJSONAndYAML(t *testing.T) {
	reads := []string{"list", "show", "explain", "status", "clients", "dsn", "verify", "import", "version", "services", "tokens"}
	for _, cmd := range allCommands(newRoot()) {
		f := cmd.Flags().ShorthandLookup("o")
		switch {
		case f == nil && slices.Contains(reads, cmd.Name()):
			t.Errorf("%s lacks -o: use cli.Read or cli.OutputFlag", cmd.CommandPath())
		case f == nil || f.Hidden:
		case f.Value.Set("json") != nil || f.Value.Set("yaml") != nil || f.Value.Set("xml") == nil:
			t.Errorf("%s: -o must be the format: name a file with --file, and a directory with --out-dir", cmd.CommandPath())
		}
	}
}

func TestAMistypedCommandIsAUsageError(t *testing.T) {
	for _, cmd := range allCommands(newRoot()) {
		if !cmd.HasSubCommands() {
			continue
		}
		typo := append(strings.Fields(cmd.CommandPath())[1:], "lsit")
		lines := [][]string{slices.Concat(typo, []string{"orders"})}
		if cmd.Annotations[cli.ShortAnnotation] == "" { // otherwise a single word is a name
			lines = append(lines, typo, slices.Concat(typo, []string{"--help"}), slices.Concat([]string{"help"}, typo))
		}
		for _, args := range lines {
			var usage *process.UsageError
			if err := cli.Execute(t.Context(), newRoot(), args); !errors.As(err, &usage) || !strings.Contains(err.Error(), "lsit") {
				t.Errorf("pentad %q: got %v, want a usage error that names the word", args, err)
			}
		}
	}
}

func TestNounsAreListedAndShownByARealServer(t *testing.T) {
	a := newAdmin(t)
	_, _, pages := a.startEstate()
	settleInParallel(t, pages)

	a.pentad("certs", "issue", "operator", "bob", "--group", "pentad:admins", "--out-dir", "bob")
	kubeconfig := filepath.Join(a.dir, "bob", "kubeconfig")
	a.declare(kubeconfig)
	args := func(line string) []string {
		return append([]string{"--kubeconfig", kubeconfig}, strings.Fields(line)...)
	}
	run := func(line string) string { return a.pentad(args(line)...) }

	a.invite("agent", "hz-a-vm")
	run("token create server")
	run("token create agent hz-a-vm")
	var tokens []struct{ Name string }
	if err := yaml.Unmarshal([]byte(run("token list -o json")), &tokens); err != nil || len(tokens) != 2 {
		t.Fatalf("got the tokens %v, %v, want two", tokens, err)
	}
	run("token revoke " + tokens[0].Name)
	run("backup --file new.backup")
	run("backup -o old.backup")
	for line, want := range map[string]string{
		"cluster list": "hz-a-vm", "cluster show hz-a-vm": "hz-a-vm", "center list": "hangzhou", "center show hz-a": "hangzhou",
		"region list": "hz-a", "region show hangzhou": "hz-a", "raft list": "voter", "raft show hz-a": "voter",
		"switchover list": "Switchover", "shift list": "TrafficShift", "token list": "agent/hz-a-vm", "token show " + tokens[0].Name: "revoked",
		"status": "writes go on", "backup verify new.backup": "new.backup", "backup verify old.backup": "old.backup",
		"certs show bob": "operator bob", "version": "go1",
	} {
		demand(t, run(line), want)
		for _, format := range []string{"json", "yaml"} {
			out := run(line + " -o " + format)
			var value any
			if err := yaml.UnmarshalStrict([]byte(out), &value); err != nil || strings.ContainsAny(out[:1], "{[") != (format == "json") {
				t.Errorf("%s -o %s: %v in\n%s", line, format, err, out)
			}
			demand(t, out, want)
		}
	}
	demand(t, run("status -o json"), `"writes": "yes"`)
	for older, now := range map[string]string{"services": "service list", "registry": "registry list", "registries": "registry list", "stores list": "store list"} {
		if got, want := run(older), run(now); got != want {
			t.Errorf("%s: got %q, want %q", older, got, want)
		}
	}
	for older, now := range map[string]string{"service none": "service show none", "registry none": "registry show none", "member promote none": "raft promote none"} {
		if got, want := a.fails(args(older)...), a.fails(args(now)...); got != want {
			t.Errorf("%s: got %q, want %q", older, got, want)
		}
	}
	demand(t, run("member tokens"), "none (revoked)")
	demand(t, a.fails(args("token revoke agent/hz-a-vm")...), "pentad certs revoke agent hz-a-vm")
	demand(t, a.fails(args("agent --config agent.yaml")...), "--kubeconfig doesn't apply")
}

func TestEveryCommandThatAsksTakesYes(t *testing.T) {
	asking := []string{
		"load-test approve", "recovery approve", "recovery arm", "recovery failback", "recovery start", "registry confirm", "registry purge",
		"setup apply", "setup init", "setup install", "setup remove", "shift approve", "store arm", "switchover approve",
	}
	for _, path := range asking {
		if cmd, rest, err := newRoot().Find(strings.Fields(path)); err != nil || len(rest) > 0 || cmd.Flag("yes") == nil {
			t.Errorf("pentad %s lacks --yes: %v", path, err)
		}
	}

	// This finds a new question whose file doesn't add the flag.
	files, err := filepath.Glob("internal/*/*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("got %d files: %v", len(files), err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Count(string(text), "cli.Confirm(") > strings.Count(string(text), "cli.YesFlag(") {
			t.Errorf("%s asks more questions than it has calls of cli.YesFlag", file)
		}
	}
}
