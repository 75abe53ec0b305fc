package setup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/process/backoff"
)

const (
	// lookEvery is the pause between two looks at the estate, and lookWithin the time limit of one.
	lookEvery, lookWithin = 500 * time.Millisecond, 15 * time.Second
	// quietFor is how long a step may wait before it says for what, and remindEvery how often it says so again.
	quietFor, remindEvery = 3 * time.Second, 15 * time.Second
)

// errHopeless marks an obstacle that waiting doesn't remove.
var errHopeless = errors.New("refused")

// estate is a connection to the estate of a setup.
type estate struct {
	*client.Client
	layout *setup.Layout
	dir    setup.Directory
	out    io.Writer
}

func connect(cmd *cobra.Command, dir setup.Directory) (*estate, error) {
	if err := cli.RefuseKubeconfig(cmd, "it uses the kubeconfig in --dir"); err != nil {
		return nil, err
	}
	layout, err := recorded(dir)
	if err != nil {
		return nil, err
	}

	client.PrintWarnings(io.Discard) // they name steps that setup takes next
	c, err := cli.Kubeconfig{File: dir.Kubeconfig()}.Open()
	return &estate{Client: c, layout: layout, dir: dir, out: cmd.OutOrStdout()}, err
}

// await repeats a step until it succeeds, and shows why it waits.
func (e *estate) await(ctx context.Context, title string, step func(context.Context) error) error {
	plain.Line(e.out, "%s ...", title)

	var obstacle error
	for next := time.Now().Add(quietFor); ctx.Err() == nil; backoff.Sleep(ctx, lookEvery) {
		attempt, cancel := context.WithTimeout(ctx, lookWithin)
		err := step(attempt)
		cancel()

		if err == nil || errors.Is(err, errHopeless) {
			return err
		}
		if ctx.Err() == nil {
			obstacle = err
		}
		if time.Now().After(next) && obstacle != nil {
			plain.Line(e.out, "  waiting: %v", obstacle)
			next = time.Now().Add(remindEvery)
		}
	}

	why := ""
	if obstacle != nil {
		why = fmt.Sprintf(" (%v)", obstacle)
	}
	return exit.Errorf(exit.Unknown, "stopped at %q%s: the machines go on by themselves; run the command again to finish", title, why)
}
