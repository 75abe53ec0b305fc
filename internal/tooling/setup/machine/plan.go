// Package machine installs a bundle of pentad setup on this machine, and removes it again. It needs root and systemd. See ../DESIGN.md.
package machine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// Plan is what an installation or a removal would do. Making one changes nothing.
type Plan struct {
	// Changes are in the order in which they are made. Notes say what else the operator should know.
	Changes []Change
	Notes   []string
	// problems refuse the plan as a whole.
	problems []error
}

// Change is one step. It may be repeated after an interruption.
type Change struct {
	Text string
	// Interrupts says that users will notice it.
	Interrupts bool
	do         func(context.Context) error
}

func (p *Plan) add(text string, do func(context.Context) error) {
	p.Changes = append(p.Changes, Change{Text: text, do: do})
}

func (p *Plan) addInterrupting(text string, do func(context.Context) error) {
	p.Changes = append(p.Changes, Change{Text: text, Interrupts: true, do: do})
}

func (p *Plan) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *Plan) refuse(format string, args ...any) {
	p.problems = append(p.problems, fmt.Errorf(format, args...))
}

// checked returns the plan, or all reasons against it.
func (p *Plan) checked() (*Plan, error) {
	if len(p.problems) > 0 {
		return nil, process.Usagef("nothing was changed, because:\n%w", errors.Join(p.problems...))
	}
	return p, nil
}

// Apply makes the changes, and shows each one. When ctx ends, it finishes the present change first.
func (p *Plan) Apply(ctx context.Context, progress io.Writer) error {
	if err := os.MkdirAll(stateDir, 0o700); err != nil {
		return err
	}
	lock, err := system.OpenDirectoryLock(stateDir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if system.TryLock(lock) != nil {
		return process.Usagef("another pentad setup is changing this machine: wait until it has ended")
	}

	for i, c := range p.Changes {
		if ctx.Err() != nil {
			return errors.New("interrupted: run the command again to finish")
		}

		fmt.Fprintf(progress, "[%d/%d] %s\n", i+1, len(p.Changes), c.Text)
		if err := c.do(context.WithoutCancel(ctx)); err != nil {
			return fmt.Errorf("%s: %w\nCorrect that and run the command again, or undo everything with `pentad setup remove`", c.Text, err)
		}
	}
	return nil
}

// checkMachine returns an error unless this process can manage this machine.
func checkMachine() error {
	if err := system.NeedLinux("this command"); err != nil {
		return &process.UsageError{Err: err}
	}
	if os.Geteuid() != 0 {
		return process.Usagef("this command changes system services: run it with sudo")
	}
	if !exists("/run/systemd/system") {
		return process.Usagef("this machine doesn't run systemd: unpack the bundle with tar, and start its processes as " +
			"docs/guides/run/install.md says")
	}
	return nil
}
