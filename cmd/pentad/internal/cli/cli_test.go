package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/cmd/pentad/internal/exit"
)

func TestKubeconfigsAreReadAsKubectlReadsThem(t *testing.T) {
	dir := t.TempDir()
	config := func(name, cluster string) string {
		path := filepath.Join(dir, name)
		text := fmt.Sprintf("apiVersion: v1\nkind: Config\ncurrent-context: %[1]s\n"+
			"clusters: [{name: %[1]s, cluster: {server: 'https://%[1]s.example'}}]\n"+
			"users: [{name: %[1]s, user: {}}]\ncontexts: [{name: %[1]s, context: {cluster: %[1]s, user: %[1]s}}]\n", cluster)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	member, estate, separator := config("member", "member"), config("estate", "estate"), string(filepath.ListSeparator)
	t.Setenv("KUBECONFIG", strings.Join([]string{"", filepath.Join(dir, "none"), member, estate}, separator))
	for name, flags := range map[string]Kubeconfig{
		"the first that exists": {}, "another context": {Context: "estate"}, "a flag": {File: estate},
	} {
		c, err := flags.Open()
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		c.Close()
	}
	for want, flags := range map[string]Kubeconfig{
		`there is no context "elsewhere", only estate, member`:       {Context: "elsewhere"},
		"no such file or directory: give the file with --kubeconfig": {File: filepath.Join(dir, "none")},
	} {
		if _, err := flags.Open(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestYAMLHasAnyTextThatJSONHas(t *testing.T) {
	const want = "a\x7f\u0085\u009b\x1b\ufffe\nb"
	data, err := YAML(want)
	var got string
	if err := errors.Join(err, yaml.Unmarshal(data, &got)); err != nil || got != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestAnObjectMayHaveTheNameOfAVerb(t *testing.T) {
	for line, want := range map[string]string{"noun show": "show", "noun show list": "list", "noun -- list": "list", "noun orders": "orders"} {
		got := ""
		show := func(use string) *cobra.Command {
			return &cobra.Command{Use: use, Args: ExactArgs("NAME"), RunE: func(_ *cobra.Command, args []string) error { got = args[0]; return nil }}
		}
		noun := VerbOptional(show("noun"), "NAME")
		noun.AddCommand(ShowNamesake(show("show")), &cobra.Command{Use: "list", Run: func(*cobra.Command, []string) {}})
		root := Assemble(&cobra.Command{Use: "pentad"}, Group{Title: "All", Commands: []*cobra.Command{noun}})
		if err := Execute(t.Context(), root, strings.Fields(line)); err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %q", line, got, err, want)
		}
	}
}

func TestAnInterruptEndsAQuestion(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	silent, keyboard := io.Pipe()
	defer keyboard.Close()
	cmd := &cobra.Command{}
	cmd.SetContext(ctx)
	cmd.SetIn(silent)
	cmd.SetOut(io.Discard)
	if err := Confirm(cmd, "Go?"); exit.Status(err) != exit.Usage {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestYesAnswersAQuestionBeforeItIsAsked(t *testing.T) {
	for _, c := range []struct {
		flag, typed     string
		asked, approved bool
	}{
		{"--yes", "no\n", false, true},
		{"--yes=false", "yes\r\n", true, true},
		{"--yes=false", "y\n", true, false},
		{"--yes=false", "", true, false},
	} {
		var out strings.Builder
		cmd := &cobra.Command{SilenceUsage: true, SilenceErrors: true}
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return Confirm(cmd, "Go?") }
		YesFlag(cmd)
		cmd.SetIn(strings.NewReader(c.typed))
		cmd.SetOut(&out)
		cmd.SetArgs([]string{c.flag})

		if err := cmd.ExecuteContext(t.Context()); (err == nil) != c.approved || strings.Contains(out.String(), "Go?") != c.asked {
			t.Errorf("%+v: got %v and the output %q", c, err, &out)
		}
	}
}
