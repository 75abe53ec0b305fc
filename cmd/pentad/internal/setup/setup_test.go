package setup

import (
	"os"
	"strings"
	"testing"

	"pentad.dev/pentad/cmd/pentad/internal/clitest"
	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/process"
)

const home, standby, arbiter = "east: e1=10.1.0.5 e2=10.1.0.6", "west: w1=10.2.0.5, w2=10.2.0.6", "north: n1=10.3.0.5"

// execute runs pentad setup in the working directory, and returns its output.
func execute(t *testing.T, typed string, args ...string) (string, error) {
	var out strings.Builder
	cmd := NewCommand()
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	cmd.SetIn(strings.NewReader(typed))
	cmd.SetOut(&out)
	cmd.SetArgs(append([]string{}, args...))

	err := cmd.ExecuteContext(t.Context())
	return out.String(), err
}

func mustExecute(t *testing.T, typed string, args ...string) string {
	t.Helper()
	out, err := execute(t, typed, args...)
	if err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return out
}

func mustRefuse(t *testing.T, args []string, want ...string) {
	t.Helper()
	_, err := execute(t, "", args...)
	if err == nil || exit.Status(err) != exit.Usage {
		t.Fatalf("%q: got %v, want a usage error", args, err)
	}
	clitest.Demand(t, err.Error(), want...)
}

// initWith returns the arguments of an init that asks nothing. Later flags replace earlier ones.
func initWith(more ...string) []string {
	return append([]string{
		"init", "--yes", "--domain", "example.com", "--home", home, "--standby", standby, "--arbiter", arbiter,
		"--application", "gitea", "--port", "3000", "--state", "repositories; uploads: large",
	}, more...)
}

func TestFlagsAndQuestionsGiveTheSameFile(t *testing.T) {
	t.Chdir(t.TempDir())
	if out := mustExecute(t, "", initWith()...); strings.Contains(out, "> ") {
		t.Errorf("with --yes, it has asked:\n%s", out)
	}

	// An empty line takes the usual answer. Where there is none, the question comes again.
	typed := []string{
		"\ufeffexample.com", "", home, standby, arbiter, "gitea", "", "", "3000", "", "", "repositories; uploads: large", "", "", "",
	}
	out := mustExecute(t, strings.Join(typed, "\r\n")+"\r\n", "init", "--file", "asked.yaml")
	clitest.Demand(t, out, "[e1 w1]", "[gitea.service]", "[gitea.example.com]", "[e2]", "Now run `pentad setup`")

	want, _ := os.ReadFile(defaultFile)
	if got, err := os.ReadFile("asked.yaml"); err != nil || string(got) != string(want) {
		t.Errorf("got %v and:\n%s\nwant:\n%s", err, got, want)
	}
}

func TestInitWritesAnswersAsTheyWereTyped(t *testing.T) {
	t.Chdir(t.TempDir())
	states := []string{"no", `"a" #b`, "Anhänge", "- {a}, [b]"}
	mustExecute(t, "", initWith("--arbiter", "no: y=fd00::1", "--state", strings.Join(states, ";"))...)

	var file setup.File
	if err := process.LoadConfig(defaultFile, &file); err != nil {
		t.Fatal(err)
	}
	if got := file.Regions["no"]; !got.Arbiter || got.Machines["y"] != "fd00::1" {
		t.Errorf("got the regions %+v", file.Regions)
	}
	for i, got := range *file.Applications["gitea"].State {
		if got.Name != states[i] {
			t.Errorf("got the state %q, want %q", got.Name, states[i])
		}
	}
}

func TestInitNamesWhatIsMissingOrWrong(t *testing.T) {
	t.Chdir(t.TempDir())
	mustRefuse(t, []string{"init"}, "--domain is required")
	mustRefuse(t, initWith("--state", ""), "--state is required", "or answer none")
	mustRefuse(t, initWith("--replica", "e1"), "wrote "+defaultFile, "databases.gitea.standbys: e1 is in region east")
	mustRefuse(t, initWith(), defaultFile+" exists")
}

func TestSetupWritesBundlesOnceAndOnlyForAValidFile(t *testing.T) {
	t.Chdir(t.TempDir())
	mustRefuse(t, nil, "`pentad setup init` writes one")
	mustRefuse(t, []string{"instal"}, `no command "instal"`, "install")

	mustExecute(t, "", initWith()...)
	mustRefuse(t, []string{"--renew", "e9"}, `"e9" must be one of the machines`)
	if _, err := os.Stat(defaultDir); err == nil {
		t.Error("a refused run has created the directory")
	}

	clitest.Demand(t, mustExecute(t, ""), "the death of e1 alone", setup.Directory(defaultDir).Bundle("n1"), "gitea: repositories")
	clitest.Demand(t, mustExecute(t, ""), "No bundle has changed.")
}
