package app

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/internal/presentation/interpret"
)

// matrixWidth is the most clusters that get a column each in the list.
const matrixWidth = 8

const ready = string(application.Ready)

func newListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the applications, with release and ready pods in each cluster", Args: cli.ExactArgs()}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, _ []string) (*answers.Applications, error) {
		return c.Applications().States(cmd.Context())
	}, writeList)
}

func newShowCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "show NAME", Short: "Show the release, the pods and the failures of an application in each cluster", Args: cli.ExactArgs("NAME")}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, args []string) (*answers.OneApplication, error) {
		return c.Applications().State(cmd.Context(), args[0])
	}, writeOne)
}

func writeList(out io.Writer, all *answers.Applications) (err error) {
	used := map[string]bool{}
	for _, a := range all.Applications {
		for _, c := range a.Clusters {
			used[c.Cluster] = true
		}
	}
	var columns, notes []string
	if len(used) <= matrixWidth {
		columns = slices.Sorted(maps.Keys(used))
	}
	var rows [][]string
	for _, a := range all.Applications {
		cells, good := slices.Repeat([]string{"-"}, len(columns)), 0
		for _, c := range a.Clusters {
			if c.State == ready {
				good++
			}
			if i, ok := slices.BinarySearch(columns, c.Cluster); ok {
				cells[i] = cell(c)
			}
		}
		rows = append(rows, append([]string{a.Name, a.Phase, number(a.Release), fmt.Sprintf("%d/%d", good, len(a.Clusters))}, cells...))
		if a.Message != "" {
			notes = append(notes, a.Name+": "+a.Message)
		}
	}
	if len(rows) == 0 {
		plain.Line(out, "There are no Applications. docs/guides/applications/declare.md shows how to declare one.")
	} else {
		err = plain.Table(out, append([]string{"APPLICATION", "PHASE", "RELEASE", "READY"}, columns...), rows)
	}
	plain.Paragraph(out, append(notes, all.Removals...))
	return err
}

// cell sums a cluster up. It shows no numbers without a current report.
func cell(c answers.ApplicationCluster) string {
	if !interpret.HasNumbers(c) {
		return c.State
	}
	return strings.TrimSuffix(fmt.Sprintf("%s %d/%d %s", number(c.Release), c.Ready, c.Wanted, c.State), " "+ready)
}

func number(release int64) string {
	if release == 0 {
		return "-"
	}
	return fmt.Sprint("#", release)
}

func writeOne(out io.Writer, a *answers.OneApplication) error {
	plain.Line(out, "%s: %s, release %s, last good %s", a.Name, a.Phase, number(a.Release), number(a.LastGood))
	plain.Line(out, "%s", a.Message)
	var rows [][]string
	var notes []string
	for _, c := range a.Clusters {
		step, release, canary := "", number(c.Release), ""
		if c.Step > 0 {
			step = fmt.Sprint(c.Step)
		}
		if c.Ordered != c.Release {
			release += " -> " + number(c.Ordered)
		}
		if c.Canary > 0 {
			canary = fmt.Sprintf("%s at %d %%", number(c.Canary), c.Weight)
		}
		row := []string{c.Cluster, c.Center, step, c.State, release, canary}
		if len(c.Workloads) == 0 {
			rows = append(rows, row)
		}
		for _, w := range c.Workloads {
			if w.Canary {
				w.Name += " (canary)"
			}
			rows = append(rows, append(row, pods(w, c.State != answers.ApplicationUnknown), w.Name))
			row = make([]string, len(row))
		}
		for _, problem := range c.Problems {
			notes = append(notes, c.Cluster+": "+problem)
		}
	}
	err := plain.Section(out, []string{"CLUSTER", "CENTER", "STEP", "STATE", "RELEASE", "CANARY", "READY PODS", "WORKLOAD"}, rows)
	plain.Paragraph(out, notes)
	return err
}

// pods draws a bar that is full only if all pods are known to be ready.
func pods(w answers.ApplicationWorkload, known bool) string {
	const width = 10
	if !known {
		return fmt.Sprintf("was %d/%d", w.Ready, w.Wanted)
	}
	full := min(width, max(0, int(w.Ready))*width/max(1, int(w.Wanted)))
	return fmt.Sprintf("%s%s %d/%d", strings.Repeat("█", full), strings.Repeat("░", width-full), w.Ready, w.Wanted)
}
