// Package service has the command pentad service.
package service

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/elide"
	"pentad.dev/pentad/internal/presentation/interpret"
)

const (
	// shownEndpoints is how many endpoints are listed without --all.
	shownEndpoints = 20
	// mostEndpoints is the size of a page of --all.
	mostEndpoints = 5000
	// shownTargets is how many clusters one tier of a route names.
	shownTargets = 5
)

// NewCommand returns pentad service.
func NewCommand() *cobra.Command {
	cmd := newServiceShowCommand()
	cmd.Use, cmd.Short = "service", "Say where services are, what is wrong with them, and where their callers are sent"
	cmd.Long = "A service has endpoints in any number of clusters. These commands need no leader. See docs/concepts/discovery.md."
	cmd.AddCommand(NewListCommand("list"), cli.ShowNamesake(newServiceShowCommand()))
	return cli.VerbOptional(cmd, "NAME")
}

func newServiceShowCommand() *cobra.Command {
	var whole bool
	cmd := &cobra.Command{
		Use:   "show NAME",
		Short: "Say where a service is, what is wrong with it, and where its callers are sent",
		Long: `Show one service, as the server that answers first knows it: problems, the clusters that export it, where callers in each
center are sent, how far a cutover has moved their calls, the calls that they report, and the endpoints, those that take no calls
first. It needs no leader.

A Kubernetes Service "orders" in the namespace "shop" is the service orders.shop.`,
		Args: cli.ExactArgs("NAME"),
	}
	cmd.Flags().BoolVar(&whole, "all", false, "list every endpoint")
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, args []string) (*answers.Service, error) {
		page := client.Page{}
		switch {
		case whole:
			page.Limit = mostEndpoints
		case cli.IsText(cmd):
			page.Limit = shownEndpoints
		}
		s, err := c.Service(cmd.Context(), args[0], page)
		if err != nil {
			return nil, badQuery(err)
		}
		for whole && s.Continue != "" {
			page.Continue = s.Continue
			more, err := c.Service(cmd.Context(), args[0], page)
			if err != nil {
				return nil, badQuery(err)
			}
			s.Endpoints, s.Continue = append(s.Endpoints, more.Endpoints...), more.Continue
		}
		return s, nil
	}, writeService)
}

func writeService(out io.Writer, s *answers.Service) error {
	writeUnknown(out, s.About)
	fmt.Fprintf(out, "%s: %d of %d endpoints are ready, in %d of %d clusters, as server %s knows\n", s.Name, s.Ready, s.Total,
		readyClusters(s.Exports), len(s.Exports), s.Server)
	if len(s.Problems) > 0 {
		fmt.Fprintln(out, "\nPROBLEMS")
		for _, p := range s.Problems {
			plain.Line(out, "  - %s", p.Message)
		}
	}
	for _, c := range s.Conflicts {
		fmt.Fprintf(out, "    %s\n", c)
	}
	fmt.Fprintln(out)
	for _, line := range [][2]string{
		{"ports", portsText(s.Ports)}, {"also called", plain.Few(s.Aliases, shownTargets)}, {"policy", policyText(s)},
		{"shift", steeringText(s)}, {"units", unitsText(s)},
	} {
		if line[1] != "" {
			fmt.Fprintf(out, "%-12s %s\n", line[0]+":", line[1])
		}
	}
	for _, write := range []func(io.Writer, *answers.Service) error{
		writeExports, writeSteering, writeRoutes, writeOwners, writeCutovers, writeLoad, writeEndpoints,
	} {
		if err := write(out, s); err != nil {
			return err
		}
	}
	return nil
}

func readyClusters(exports []answers.Export) (n int) {
	for _, e := range exports {
		if e.Ready > 0 {
			n++
		}
	}
	return n
}

func portsText(ports []answers.Port) string {
	var all []string
	for _, p := range ports {
		all = append(all, fmt.Sprintf("%s %d (%s)", p.Name, p.Number, p.Protocol))
	}
	return strings.Join(all, ", ")
}

func policyText(s *answers.Service) string {
	if s.Failover == "" {
		return s.Policy
	}
	text := cmp.Or(s.Policy, "none") + "; callers prefer " + strings.ReplaceAll(s.Failover, ">", ", then ")
	if s.Timeout != "" {
		text += "; a call may take " + s.Timeout
	}
	return text
}

func unitsText(s *answers.Service) string {
	if s.Unitization == "" {
		return ""
	}
	return fmt.Sprintf("%s: pentad route explain --unitization %s --key KEY shows where one user's calls go", s.Unitization, s.Unitization)
}

func writeExports(out io.Writer, s *answers.Service) error {
	var rows [][]string
	for _, e := range s.Exports {
		since := ""
		if !e.Since.IsZero() {
			since = e.Since.UTC().Format("2006-01-02 15:04")
		}
		state := strings.ToLower(e.Liveness)
		if e.Drained {
			state += ", drained"
		}
		rows = append(rows, []string{e.Cluster, e.Center, e.Region, fmt.Sprintf("%d/%d", e.Ready, e.Total), state, since, e.Why})
	}
	return plain.Section(out, []string{"EXPORTED BY", "CENTER", "REGION", "READY", "STATE", "SINCE (UTC)", "WHY"}, rows)
}

func writeRoutes(out io.Writer, s *answers.Service) error {
	var rows [][]string
	for _, r := range s.Routes {
		ports := ""
		if len(r.Ports) < len(s.Ports) {
			ports = strings.Join(r.Ports, ", ")
		}
		now, then := "nowhere", ""
		if len(r.Tiers) > 0 {
			now = tierText(r.Tiers[0], len(r.Tiers[0].Targets) > 1)
			var rest []string
			for _, t := range r.Tiers[1:] {
				rest = append(rest, tierText(t, false))
			}
			then = strings.Join(rest, "; then ")
		}
		rows = append(rows, []string{r.Center, r.Network, ports, now, then, plain.Few(r.OtherNetworks, shownTargets), r.Problem})
	}
	return plain.Section(out, []string{"CALLERS IN", "NETWORK", "PORTS", "ARE SENT TO", "IF THAT FAILS", "DON'T REACH", "PROBLEM"}, rows)
}

// tierText names the clusters of a tier, with their parts of the calls if these are of interest.
func tierText(t answers.Tier, parts bool) string {
	var names []string
	for _, target := range t.Targets {
		name := target.Cluster
		if target.ThroughGateways {
			name += " (gateways)"
		}
		if parts {
			name += " " + strconv.FormatFloat(target.Percent, 'f', -1, 64) + "%"
		}
		names = append(names, name)
	}
	return plain.Few(names, shownTargets)
}

func writeOwners(out io.Writer, s *answers.Service) error {
	var rows [][]string
	for _, o := range s.Owners {
		var cells []string
		for _, c := range o.Cells {
			cells = append(cells, fmt.Sprintf("%s (%d ready)", c.Name, c.Ready))
		}
		state := "open"
		if o.Frozen {
			state = "frozen: a switchover moves them, and writes are refused meanwhile"
		}
		rows = append(rows, []string{o.Unit, strconv.Itoa(o.Shards), cmp.Or(plain.Few(cells, shownTargets), "nowhere"), state})
	}
	return plain.Section(out, []string{"UNIT", "SHARDS", "CALLS GO TO", "STATE"}, rows)
}

func writeEndpoints(out io.Writer, s *answers.Service) error {
	var rows [][]string
	for _, e := range s.Endpoints {
		rows = append(rows, []string{interpret.Address(e), e.Cluster, e.Zone, e.Node, e.Unit,
			cmp.Or(e.Labels[v1alpha1.LabelVersion], e.Labels[v1alpha1.LabelAppVersion]), e.Inside, stateText(e.State), e.Why})
	}
	if err := plain.Section(out, []string{"ENDPOINT", "CLUSTER", "ZONE", "NODE", "UNIT", "VERSION", "INSIDE", "STATE", "WHY"}, rows); err != nil {
		return err
	}
	if more := s.Total - len(s.Endpoints); more > 0 {
		fmt.Fprintf(out, "… %s endpoints: pentad service show %s --all\n", elide.More(more), s.Name)
	}
	return nil
}

func stateText(state string) string {
	switch state {
	case answers.NotReady:
		return "not ready"
	case answers.InLane:
		return "in a lane"
	}
	return strings.ToLower(state)
}
