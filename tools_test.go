package pentad

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/process/suite"
)

// shell runs a script in a directory, and returns its output.
func shell(t *testing.T, dir, script string) string {
	t.Helper()
	suite.Need(t, suite.Command("bash", "bash"), suite.Command("git", "git"))
	if exec.Command("bash", "-c", "type mapfile").Run() != nil {
		t.Skip("the scripts in tools need bash 4 or later")
	}

	cmd := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	if dir == "." {
		cmd.Env = nil // git may need the user's safe.directory
	}

	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// repository returns a new repository. Its branch main has the scripts of tools and the files that setup writes.
func repository(t *testing.T, setup string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, "tools"), os.DirFS("tools")); err != nil {
		t.Fatal(err)
	}

	shell(t, dir, setup+`
		git init -q -b main; git config user.name test; git config user.email test@example.com
		git add .; git commit -qm base; git checkout -qb change`)
	return dir
}

func TestChangesSelectSuites(t *testing.T) {
	const setup = `mkdir -p one/parser two
		printf '%s\n' 'first one' 'first *.proto' 'second two' 'fuzz @Fuzz' >tools/suites.txt
		echo code >one/a.go; echo 'func FuzzIt' >one/parser/a_test.go`

	for _, c := range []struct{ name, change, want string }{
		{"nothing", "true", ""},
		{"an edit", "echo more >>one/a.go", "first"},
		{"a commit", "git rm -q one/a.go; git commit -qm change", "first"},
		{"an untracked file", "touch two/b.go", "second"},
		{"a pattern", "touch two/b.proto", "first second"},
		{"two lines of a suite", "touch one/b.proto", "first"},
		{"a move", "git mv one/a.go two", "first second"},
		{"a package with a fuzz target", "touch one/parser/b.go", "first fuzz"},
		{"a design page", "touch one/DESIGN.md", ""},
		{"a later commit on main", "git checkout -q main; git rm -q one/a.go; git commit -qm other; git checkout -q change", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := strings.Fields(shell(t, repository(t, setup), c.change+"; tools/suites.sh changed"))
			if !slices.Equal(got, strings.Fields(c.want)) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestAChangeSelectsTheSuiteThatTestsIt(t *testing.T) {
	dir := repository(t, "")

	for file, want := range map[string]string{
		"internal/foundation/reason/released.go":  "upgrades",
		"internal/foundation/audit/record.go":     "upgrades",
		"internal/control/changecontrol/kinds.go": "upgrades",
		"internal/foundation/deadpeer/dial.go":    "stores",
		"ops/charts/pentad-member/values.yaml":    "race-agents", // make test compares only some of its values with the manifest
	} {
		script := "file=" + file + `; mkdir -p "${file%/*}"; touch "$file"; tools/suites.sh changed; rm "$file"`
		if got := strings.Fields(shell(t, dir, script)); !slices.Contains(got, want) {
			t.Errorf("%s: got %q, want %s among them", file, got, want)
		}
	}
}

func TestAMissingBaseCommitIsExplained(t *testing.T) {
	dir := repository(t, "")
	for script, want := range map[string]string{
		"! tools/suites.sh changed missing": "BASE: missing is not a commit",
		"! tools/new-code.sh":               "git fetch --unshallow",
	} {
		if got := shell(t, dir, script); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}

func TestEachSuiteHasStepsAndIsDescribed(t *testing.T) {
	suites := strings.Fields(shell(t, ".", "tools/suites.sh"))
	steps := shell(t, ".", "cat tools/verify.sh")
	for _, name := range suites {
		if !strings.Contains(steps, "\n"+name+"() {") {
			t.Errorf("tools/verify.sh has no function for the suite %s", name)
		}
	}

	var described []string
	table := shell(t, ".", `sed -n '/^| suite |/,/^$/p' CONTRIBUTING.md`)
	for _, row := range regexp.MustCompile("(?m)^\\| `(.+?)`").FindAllStringSubmatch(table, -1) {
		described = append(described, row[1])
	}

	slices.Sort(suites)
	slices.Sort(described)
	if !slices.Equal(described, suites) {
		t.Errorf("CONTRIBUTING.md describes\n%v\nbut tools/suites.txt has\n%v", described, suites)
	}
}

func TestThePathsOfSuitesExist(t *testing.T) {
	shell(t, ".", `grep '^[a-z]' tools/suites.txt | cut -d ' ' -f 2- | tr -s ' ' '\n' | grep '^[^@]' | sort -u |
		xargs git ls-files --cached --others --exclude-standard --error-unmatch -- >/dev/null`)
}

func TestOnlyNewSleepsNeedAReason(t *testing.T) {
	const sleep = "sleep() { printf '\\ttime.%s(%s)%s\\n' Sleep \"$@\"; }\n"
	dir := repository(t, sleep+`sleep 1 >old_test.go; { seq 100; sleep inABlockThatIsMoved; } >split_test.go`)

	got := shell(t, dir, sleep+`
		mv old_test.go moved_test.go
		seq 100 >split_test.go
		sleep 2 >code.go
		{ sleep inABlockThatIsMoved; sleep 3 ' // the permit expires'; sleep 4; } >new_test.go
		PENTAD_LINT_BASE=main tools/new-code.sh >patch
		! awk -f tools/sleeps.awk patch`)
	if !strings.HasPrefix(got, "new_test.go:3: ") || strings.Count(got, "\n") != 1 {
		t.Errorf("got %q, want only new_test.go:3", got)
	}
}
