package recovery

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process/backoff"
)

const (
	// heldPatience is how long the command follows a Held run in which steps still work. They may finish, or a precheck may turn green.
	heldPatience = 10 * time.Second
	// advicePatience is how long a switchover shows only its phase. The rest of its message is advice for one that is stuck.
	advicePatience = 15 * time.Second
	// contactPatience is how long the command tries to reach a server with a leader.
	contactPatience = 5 * time.Minute
	// quietPatience is the longest time without a line in a pipe.
	quietPatience = 10 * time.Second

	followHelp = `

Ctrl-C doesn't stop the run. Exit status: 0 Done as planned, 1 aborted, superseded or an error, 2 refused or declined, 3 interrupted or
out of contact, 4 the run waits for a person, 5 Done, but something failed, was skipped or stayed behind.`
)

func newRecoveryWatchCommand() *cobra.Command {
	const short = "Follow a run until it ends or needs a person"
	return &cobra.Command{
		Use: "watch NAME", Short: short, Long: short + "." + followHelp, Args: cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			r, err := c.Recoveries().Get(cmd.Context(), args[0], metav1.GetOptions{})
			if err != nil {
				return refusedAsUsage(err)
			}
			return followRecovery(cmd, c, r)
		}),
	}
}

// followRecovery prints the progress of a run, and returns nil only if it is Done as planned. It polls with linearizable reads, because a watch
// at a server that is cut off would stay open and silent.
func followRecovery(cmd *cobra.Command, c *client.Client, r *v1alpha1.Recovery) error {
	ctx := klog.NewContext(cmd.Context(), klog.Logger{}) // client-go would log each answer that breaks off
	again := "`pentad recovery watch " + r.Name + "` follows it again"
	p := &runProgress{out: cmd.OutOrStdout(), shown: map[string]string{}, printed: time.Now()}
	if file, ok := p.out.(*os.File); ok {
		p.terminal = term.IsTerminal(int(file.Fd())) && system.EnableEscapes(file)
	}
	defer p.erase()
	cli.WriteWaiting(p.out, r)
	if r.Status.Phase == v1alpha1.RecoveryRunning {
		plain.Line(p.out, "%s is running. Ctrl-C doesn't stop it; %s.", r.Name, again)
	}
	for heard, goesOn := time.Now(), p.show(r, time.Now()); goesOn; {
		if !backoff.Sleep(ctx, 250*time.Millisecond) {
			return exit.Errorf(exit.Unknown, "interrupted, but %s goes on: %s", r.Name, again)
		}
		switch next, err := c.Recoveries().Get(ctx, r.Name, metav1.GetOptions{}); {
		case err == nil:
			r, heard = next, time.Now()
			goesOn = p.show(r, heard)
		case apierrors.IsNotFound(err) || apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) || time.Since(heard) > contactPatience:
			return exit.Errorf(exit.Unknown, "the state of %s is unknown: %v. %s", r.Name, err, again)
		case ctx.Err() == nil:
			p.line(time.Now(), "the state of the run is unknown, still trying (see `pentad status`): "+err.Error())
			_, _ = c.ChooseServer(ctx) // the next read reports the error
		}
	}
	p.erase()
	return concludeRecovery(p.out, r)
}

func concludeRecovery(out io.Writer, r *v1alpha1.Recovery) error {
	writeRecoveryFigures(out, r)
	switch {
	case !r.Status.Phase.Ended():
		return exit.Errorf(exit.Held, "%s", recoveryState(r))
	case r.Status.Phase != v1alpha1.RecoveryDone:
		return exit.Errorf(exit.Failed, "%s", recoveryState(r))
	}
	fmt.Fprintf(out, "\nFigures may still arrive. `pentad recovery report %s` writes the report.\n", r.Name)
	if !r.Spec.Failback {
		fmt.Fprintf(out, "`pentad recovery failback %s` returns to %s.\n", r.Spec.Plan, r.Status.Evacuate.Place())
	}
	if reason.OfStatus(r.Status.Message) != reason.AsPlanned {
		return exit.Errorf(exit.Flawed, "%s", recoveryState(r))
	}
	plain.Line(out, "%s", recoveryState(r))
	return nil
}

// runProgress prints a line for each change of a step. On a terminal, a last line with the time is redrawn in place.
type runProgress struct {
	out      io.Writer
	terminal bool
	// shown has the last line of each step.
	shown map[string]string
	// printed is the time of the last line, and held is since when the run has been Held.
	printed, held time.Time
}

// show prints what has changed, and reports whether there is more to wait for.
func (p *runProgress) show(r *v1alpha1.Recovery, now time.Time) bool {
	width, ended := 0, 0
	for _, s := range r.Status.Steps {
		width = max(width, len(s.Name))
	}
	for _, s := range r.Status.Steps {
		if s.Type() == v1alpha1.StepSwitchover && s.Phase == v1alpha1.StepRunning && s.Object != "" && now.Sub(s.StartedAt.Time).Abs() < advicePatience {
			s.Message, _, _ = strings.Cut(s.Message, ": ")
		}
		at, text := now, fmt.Sprintf("%-*s  %-7s  %s", width, s.Name, s.Phase, s.Message)
		if s.EndedAt != nil {
			at, ended = s.EndedAt.Time, ended+1
		}
		if s.Phase != v1alpha1.StepPending && p.shown[s.Name] != text {
			p.line(at, text)
			p.printed = now
		}
		p.shown[s.Name] = text
	}
	if ended > 0 && ended == len(r.Status.Steps) && r.Status.Phase == v1alpha1.RecoveryRunning {
		p.showPrograms(r, now)
	}
	if text := fmt.Sprintf("%s, %d of %d steps have ended", r.Status.Phase, ended, len(r.Status.Steps)); p.terminal {
		p.erase()
		fmt.Fprintf(p.out, "%s  %s", now.UTC().Format(runClock), text)
	} else if now.Sub(p.printed) >= quietPatience {
		p.line(now, text)
		p.printed = now
	}
	if r.Status.Phase != v1alpha1.RecoveryHeld {
		p.held = time.Time{}
		return r.Status.Phase == v1alpha1.RecoveryRunning
	}
	p.held = cmp.Or(p.held, now)
	return now.Sub(p.held) < heldPatience &&
		slices.ContainsFunc(r.Status.Steps, func(s v1alpha1.StepStatus) bool { return s.Phase == v1alpha1.StepRunning && s.Approval == nil })
}

// runClock is in UTC, like the times in the messages of steps.
const runClock = "15:04:05Z"

func (p *runProgress) line(at time.Time, text string) {
	p.erase()
	plain.Line(p.out, "%s  %s", at.UTC().Format(runClock), text)
}

func (p *runProgress) erase() {
	if p.terminal {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
}

// programsPatience is how long programs may start before their run's advice is shown.
const programsPatience = 15 * time.Second

// showPrograms prints what a run waits for after its last step.
func (p *runProgress) showPrograms(r *v1alpha1.Recovery, now time.Time) {
	text := r.Status.Message
	if last := r.Status.Steps[len(r.Status.Steps)-1]; now.Sub(last.EndedAt.Time).Abs() < programsPatience {
		text = "everything has moved; waiting for the programs to start"
	}

	const noStep = ""
	// A program that crashes again and again changes the message every second.
	if p.shown[noStep] == "" || p.shown[noStep] != text && now.Sub(p.printed) >= quietPatience {
		p.line(now, text)
		p.shown[noStep], p.printed = text, now
	}
}
