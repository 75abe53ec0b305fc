package store

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/storestate"
)

func newStoreListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the stores, with their primaries and the results of their prechecks",
		Long:  "List the stores, with the last reports of their keepers. The command needs no quorum. See docs/guides/connect/stores/precheck.md.",
		Args:  cli.ExactArgs(),
	}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, _ []string) (*answers.Stores, error) {
		return c.StoreStates(cmd.Context())
	}, cli.Buffered(writeStoreList))
}

func newStoreShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show NAME",
		Short: "Show the members of a store, its precheck, and what its last switchovers cost",
		Long:  "Show the last reports of a store's keepers. The command needs no quorum. See docs/guides/connect/stores/precheck.md.",
		Args:  cli.ExactArgs("NAME"),
	}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, args []string) (*answers.OneStore, error) {
		return c.StoreState(cmd.Context(), args[0])
	}, cli.Buffered(writeStore))
}

func writeStoreList(b *bytes.Buffer, found *answers.Stores) {
	if len(found.Stores) == 0 {
		fmt.Fprintln(b, "There are no Stores. docs/concepts/stores.md shows how to connect a database.")
		return
	}
	var rows [][]string
	var red []string
	for _, s := range found.Stores {
		up, lag := "", ""
		if s.Driver != v1alpha1.DriverWebhook {
			up = fmt.Sprintf("%d/%d", storestate.CountUp(s), len(s.Members))
			if worst, ok := storestate.Lag(s); ok {
				lag = brief(worst)
			}
		}
		replication := s.Replication
		if s.Degraded != "" {
			replication += ",Degraded"
		}
		state := s.State
		if o := s.Outage; o != nil && o.Reason != answers.OutageMoving {
			state, red = outageWord(o), append(red, s.Name+": "+o.Message+": "+o.Remedy)
		}
		rows = append(rows, []string{s.Name, driverOf(s), replication, s.Primary, state, up, lag, cmp.Or(s.Light, "none"), s.Switchover})
		for _, line := range maintenanceLines(s) {
			red = append(red, s.Name+": "+line)
		}
		if s.Light == answers.Red {
			c := s.Checks[0]
			red = append(red, fmt.Sprintf("%s, %s: %s. See `pentad store show %[1]s`", s.Name, strings.TrimSpace(c.Member+" "+c.Name), c.Finding))
		}
	}
	// Writes to a Buffer don't fail.
	_ = plain.Table(b, []string{"STORE", "DRIVER", "REPLICATION", "PRIMARY", "STATE", "UP", "LAG", "PRECHECK", "SWITCHOVER"}, rows)
	plain.Paragraph(b, red)
}

func outageWord(o *answers.Outage) string {
	switch {
	case o.Reason == answers.OutageTwoWriters:
		return "DATA AT RISK"
	case o.Unknown:
		return "UNKNOWN"
	}
	return "NO WRITES"
}

func writeStore(b *bytes.Buffer, s *answers.OneStore) {
	plain.Line(b, "%s: %s, %s, %s, primary %s, token %s", s.Name, driverOf(s.Store), s.Replication, s.State, s.Primary, cmp.Or(s.Token, "0"))
	if o := s.Outage; o != nil {
		plain.Line(b, "%s since %s: %s.", outageWord(o), plain.Date(o.Since), o.Message)
	}
	if state := storestate.FailingPrimary(s.Store); state != "" {
		plain.Line(b, "NO WRITES: the primary should be open, but it is %s. Its checks say why.", state)
	}
	if s.Degraded != "" {
		plain.Line(b, "DEGRADED: a Disaster may lose acknowledged writes, because %s.", s.Degraded)
	}
	if s.Switchover != "" {
		plain.Line(b, "A switchover moves it now: see `pentad switchover explain %s`.", s.Switchover)
	}
	for _, line := range maintenanceLines(s.Store) {
		plain.Line(b, "%s", line)
	}
	var rows [][]string
	for _, m := range s.Members {
		lag := ""
		if m.Role == answers.RoleStandby && storestate.IsUp(m) {
			lag = fmt.Sprintf("%s (%d bytes)", brief(m.Lag), m.LagBytes)
		}
		rows = append(rows, []string{m.Center, m.Cluster, m.Address, m.Role, m.State, m.Version, lag, m.Light, m.Doing})
	}
	fmt.Fprintln(b)
	_ = plain.Table(b, []string{"MEMBER", "CLUSTER", "ADDRESS", "ROLE", "STATE", "VERSION", "LAG", "PRECHECK", "DOING"}, rows)
	if s.Driver == v1alpha1.DriverWebhook {
		fmt.Fprintln(b, "\nThe driver webhook has no precheck. Any measurements come from the webhook itself.")
	} else {
		fmt.Fprintln(b)
		plain.Line(b, "precheck: %s", s.Light)
		writeChecks(b, s.Checks)
	}
	for _, m := range s.Moves {
		title := m.Switchover + " (deleted)"
		if m.Mode != "" {
			title = fmt.Sprintf("%s (%s, %s), %s -> %s", m.Switchover, m.Mode, m.Phase, m.From, m.To)
		}
		fmt.Fprintln(b)
		plain.Line(b, "switchover %s, %s", title, m.Time.Format(time.RFC3339))
		writeMove(b, m)
	}
}

// writeChecks writes a line for each check, and one for its remedy.
func writeChecks(out io.Writer, checks []answers.StoreCheck) {
	members, names := len("store"), 0
	for _, c := range checks {
		members, names = max(members, len(c.Member)), max(names, len(c.Name))
	}
	for _, c := range checks {
		plain.Line(out, "  %-6s  %-*s  %-*s  %s", c.Light, members, cmp.Or(c.Member, "store"), names, c.Name, c.Finding)
		if c.Remedy != "" {
			plain.Line(out, "  %-6s  %*s  -> %s", "", members+names+2, "", c.Remedy)
		}
	}
}

func driverOf(s answers.Store) string {
	if s.Driver == v1alpha1.DriverPatroni {
		return s.Driver + " (no fence)"
	}
	return s.Driver
}

func brief(d time.Duration) string { return storestate.Brief(d) }
