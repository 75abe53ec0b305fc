//go:build linux && e2e

package tutorials

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/transcript"
	"pentad.dev/pentad/process/suite"
)

const (
	docs         = "../../docs"
	adoptPage    = "protect.md" // it needs machines, which the package adopt has
	builtProgram = ".bin/pentad"
	// patience limits each step. It is long because the machine may be busy.
	patience = 4 * time.Minute
)

type step = transcript.Step

// reading matches the commands that may be repeated: those that change nothing, and requests to the sample.
var reading = regexp.MustCompile(`^((kind|kubectl|pentad)( \S+){0,4} (get|logs|list|show|explain|check|status)|curl)( |$)`)

// fails reports whether the page shows an error of the command.
func fails(s step) bool {
	return slices.ContainsFunc(s.Want, func(line string) bool { return strings.HasPrefix(line, "pentad: ") })
}

func TestTutorials(t *testing.T) {
	pages, err := filepath.Glob(filepath.Join(docs, "tutorials", "*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("found no tutorial (error: %v)", err)
	}
	for _, page := range pages {
		if name := filepath.Base(page); name != kindPage && name != adoptPage {
			t.Run(name, func(t *testing.T) { newTerminal(t, t.TempDir()).follow(page) })
		}
	}
}

// follow runs the commands of a page, after replacing pairs of old and new text.
func (term *terminal) follow(page string, replacements ...string) {
	for _, s := range term.read(page, replacements...) {
		term.run(s)
	}
}

func (term *terminal) read(page string, replacements ...string) []step {
	text, err := os.ReadFile(page)
	if err != nil {
		term.t.Fatal(err)
	}
	steps, err := transcript.Parse(strings.NewReplacer(replacements...).Replace(string(text)))
	if err != nil {
		term.t.Fatal(err)
	}
	return steps
}

func TestTheCommandsThatPentadPrintsWorkWhenPasted(t *testing.T) {
	term := newTerminal(t, filepath.Join(t.TempDir(), "Ann's clone"))
	_, advice, _ := strings.Cut(term.startDev(step{Want: []string{"Ctrl-C stops everything..."}}), "Try, in another terminal:")
	term.exports = "export EDITOR=cat\n"
	// A command is indented by two spaces, and its further lines by four.
	for _, command := range regexp.MustCompile(`(?m)^  \S.*(\n    .*)*`).FindAllString(advice, -1) {
		term.run(step{Command: strings.TrimSpace(command)})
	}
	term.run(step{Command: "kubectl get switchovers", Want: []string{"leave ... Done ..."}})
	term.run(step{Command: v1alpha1.DeclareClusterCommand("new", "hz-a"), Want: []string{"cluster.pentad.dev/new created"}})
}

// terminal runs commands in a directory that looks like a clone after its build.
type terminal struct {
	t        *testing.T
	dir      string
	exports  string
	patience time.Duration
	// program runs the estate, with kindFlags for make kind.
	program   string
	kindFlags []string
	// stop sends a signal to the estate that was started last, and waits for its end.
	stop func(os.Signal)
}

func newTerminal(t *testing.T, dir string) *terminal {
	binary := os.Getenv("PENTAD_BINARY")
	if binary == "" {
		suite.Need(t, errors.New("PENTAD_BINARY is not set: run make build, and set it to the absolute path of .bin/pentad"))
	}
	if _, err := exec.LookPath("kubectl"); err != nil {
		suite.Need(t, err)
	}
	pages, err := filepath.Abs(docs)
	if err := errors.Join(err, os.MkdirAll(filepath.Join(dir, ".bin"), 0o755),
		os.Symlink(binary, filepath.Join(dir, ".bin", "pentad")), os.Symlink(pages, filepath.Join(dir, "docs"))); err != nil {
		t.Fatal(err)
	}
	return &terminal{t: t, dir: dir, patience: patience, program: builtProgram}
}

func (term *terminal) do(command string, want ...string) {
	term.t.Helper()
	term.run(step{Command: command, Want: want})
}

func (term *terminal) run(s step) {
	term.t.Helper()
	switch {
	case s.Command == "make dev":
		term.startDev(s)
	case s.Command == "make kind":
		term.startDev(s, term.kindFlags...)
	case strings.HasPrefix(s.Command, "export "):
		term.exports += s.Command + "\n"
	default:
		term.shell(s, reading.MatchString(s.Command))
	}
}

// await repeats a command until its output has the lines.
func (term *terminal) await(command string, want ...string) {
	term.t.Helper()
	term.shell(step{Command: command, Want: want}, true)
}

func (term *terminal) shell(s step, repeat bool) {
	term.t.Helper()
	term.until(s, repeat, func(ctx context.Context) ([]byte, error) {
		cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", term.exports+s.Command)
		cmd.Dir, cmd.Stdin, cmd.WaitDelay = term.dir, strings.NewReader("yes\n"), time.Second
		// The user's own kubeconfig stays out of reach, also if a page forgets its export.
		cmd.Env = append(cmd.Environ(), "KUBECONFIG="+os.DevNull, "KUBECACHEDIR="+filepath.Join(term.dir, "cache"))
		output, err := cmd.CombinedOutput()
		if fails(s) {
			return output, nil // pentad prints the promised line only when it fails
		}
		return output, err
	})
}

// until returns the output of a step. With repeat, it tries again until the step succeeds.
func (term *terminal) until(s step, repeat bool, try func(context.Context) ([]byte, error)) string {
	term.t.Helper()
	for end := time.Now().Add(term.patience); ; time.Sleep(500 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(term.t.Context(), term.patience)
		output, err := try(ctx)
		cancel()
		if err = errors.Join(err, s.Check(string(output))); err == nil {
			term.t.Logf("$ %s\n%s", s.Command, output)
			return string(output)
		}
		if !repeat || errors.Is(err, errEnded) || time.Now().After(end) {
			term.t.Fatalf("$ %s\n%s\n%v", s.Command, output, err)
		}
	}
}

var errEnded = errors.New("pentad dev has ended")

// startDev runs an estate until the test ends. It returns the output when that has the lines of the step.
func (term *terminal) startDev(s step, flags ...string) string {
	t := term.t
	t.Helper()
	out, err := os.Create(filepath.Join(term.dir, "dev.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd := exec.Command(term.program, append([]string{"dev", "--data", "data"}, flags...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = term.dir, out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	var exit error
	go func() { exit = cmd.Wait(); close(ended) }()
	stop := func(signal os.Signal) {
		_ = cmd.Process.Signal(signal) // an error means that it has ended
		if <-ended; exit != nil && signal != os.Kill {
			t.Errorf("pentad dev: %v", exit)
		}
		exit = nil
	}
	term.stop = stop
	t.Cleanup(func() { stop(os.Interrupt) })
	return term.until(s, true, func(context.Context) ([]byte, error) {
		select {
		case <-ended:
			output, _ := os.ReadFile(out.Name())
			return output, errEnded
		default:
			return os.ReadFile(out.Name())
		}
	})
}
