// Package status has the commands that read the status of processes: pentad status and pentad relay clients.
package status

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/process"
	relay "pentad.dev/pentad/xds-relay"
)

// NewCommand returns pentad status.
func NewCommand() *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "status [ADMIN-HOST:PORT ...]",
		Short: "Show whether users can write, and the state of servers, relays, agents and clusters",
		Long: `Show the state of servers, relays and agents. It begins with the users who can't write and the services that fail, since when, and what
to do. The line "control plane" says whether the servers accept changes, and how many more voters may be lost. The command needs no leader.

It reads the admin pages whose addresses you give. With --kubeconfig or --context, it asks each server in the kubeconfig. Otherwise it reads the
admin pages of the estate in --data, or, if there is none, asks the servers in $KUBECONFIG. It also lists the processes that
don't answer within two seconds; then the exit status is 1. That status says nothing about outages.

With -o json or -o yaml, "outages" lists what fails for users. "verdicts" has the line "control plane" for each Raft cluster whose servers
answered, with "writes": yes, no or unknown.
"servers", "relays" and "agents" have the status that each process reports, and "noAnswer" has the others.`,
		RunE: func(cmd *cobra.Command, addresses []string) error {
			if file := cli.KubeconfigOf(cmd).File; file != "" && len(addresses) > 0 {
				return process.Usagef("--kubeconfig: %q can't be combined with addresses: give one or the other", file)
			}
			if context := cli.KubeconfigOf(cmd).Context; context != "" && (len(addresses) > 0 || cmd.Flags().Changed("data")) {
				return process.Usagef("--context: %q can't be combined with addresses or --data: give one or the other", context)
			}
			pages, err := statusPages(cmd, addresses, data)
			if err != nil {
				return err
			}
			slices.SortFunc(pages, func(a, b page) int { return cmp.Compare(a.name, b.name) })
			answer := statusOf(pages)
			if err := cli.Print(cmd, answer, func(out io.Writer, _ estateStatus) error { return showStatus(out, pages) }); err != nil {
				return err
			}
			if silent := len(answer.NoAnswer); silent > 0 {
				return fmt.Errorf("%d of %d processes did not answer", silent, len(pages))
			}
			return nil
		},
	}
	cli.OutputFlag(cmd)
	cmd.Flags().StringVar(&data, "data", cli.DefaultData, "the data `folder` of an estate on this machine")
	return cmd
}

// estateStatus is the answer of pentad status.
type estateStatus struct {
	Outages  answers.Outages    `json:"outages"`
	Verdicts []overview.Verdict `json:"verdicts"`
	Servers  []*server.Status   `json:"servers"`
	Relays   []*relay.Status    `json:"relays"`
	Agents   []*agents.Status   `json:"agents"`
	NoAnswer []noAnswer         `json:"noAnswer"`
}

// noAnswer is a process whose status could not be read.
type noAnswer struct {
	Name  string `json:"name"`
	Error string `json:"error"`
}

// statusOf sorts the pages by their kind. No list is nil, so that scripts can loop over each.
func statusOf(pages []page) estateStatus {
	s := estateStatus{serverPages(pages).Outages(), serverPages(pages).Verdicts(), []*server.Status{}, []*relay.Status{}, []*agents.Status{}, []noAnswer{}}
	for _, p := range pages {
		switch {
		case p.err != nil:
			s.NoAnswer = append(s.NoAnswer, noAnswer{p.name, p.err.Error()})
		case p.server != nil:
			s.Servers = append(s.Servers, p.server)
		case p.relay != nil:
			s.Relays = append(s.Relays, p.relay)
		case p.agent != nil:
			s.Agents = append(s.Agents, p.agent)
		}
	}
	return s
}

func showStatus(out io.Writer, all []page) error {
	if bestInformed(all) != nil {
		writeOutages(out, serverPages(all).Outages(), time.Now())
	}
	writeVerdict(out, all)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	writeServers(table, all)
	writeMembership(table, all)
	writeClusters(table, all)
	writeRelays(table, all)
	writeAgents(table, all)
	writeStores(table, all)
	writeErrors(table, all)
	if err := table.Flush(); err != nil {
		return err
	}
	writeNotices(out, all)
	writeRejected(out, all)
	writeShifts(out, all)
	return nil
}

func writeServers(out io.Writer, pages []page) {
	if !slices.ContainsFunc(pages, func(p page) bool { return p.server != nil && p.err == nil }) {
		return
	}
	fmt.Fprintln(out, "SERVER\tREGION\tCENTER\tSTATE\tTERM\tLEADER\tCOMMIT\tREVISION\tLEVEL\tFEEDS\tSTALE\tPEERS")
	for _, p := range pages {
		s := p.server
		if s == nil || p.err != nil {
			continue
		}
		stale, connected := 0, 0
		for _, f := range s.Feeds {
			if f.Stale {
				stale++
			}
		}
		for _, peer := range s.Peers {
			if peer.Connected {
				connected++
			}
		}
		leader, state := cmp.Or(s.Raft.Leader, "none"), s.Raft.State
		switch {
		case s.Waits != "":
			state = "not enrolled"
		case s.Raft.DiskFull:
			state += ", DISK FULL"
		}
		fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%d\t%s\t%d\t%d\t%d/%d\t%d\t%d\t%d/%d\n",
			s.Name, s.Region, s.Center, state, s.Raft.Term, leader, s.Raft.Commit, s.Revision, s.Level, s.Knows, len(s.Feeds), stale, connected, len(s.Peers))
	}
}

// writeMembership writes what the leader knows about all servers, including those that did not answer this command. Then it lists
// the servers that belong to no cluster yet, and what they wait for.
func writeMembership(out io.Writer, pages []page) {
	titled := false
	for _, p := range pages {
		if p.server == nil || p.err != nil || len(p.server.Members) == 0 || p.server.Raft.State != "leader" {
			continue
		}
		fmt.Fprintln(out, "\nMEMBER\tROLE\tWANTED\tHEARD\tBEHIND\tLEVEL\tVERSION")
		for _, m := range p.server.Members {
			fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s\t%d\t%s\n",
				m.Name, m.Role, m.Wanted, overview.Heard(m.Heard), overview.Behind(m), m.Level, m.Version)
		}
		break
	}
	for _, p := range pages {
		if p.server == nil || p.err != nil || p.server.Waits == "" {
			continue
		}
		if !titled {
			fmt.Fprintln(out, "\nNOT ENROLLED\tWHY")
			titled = true
		}
		fmt.Fprintf(out, "%s\t%s\n", p.server.Name, p.server.Waits)
	}
}

func writeRelays(out io.Writer, pages []page) {
	if !slices.ContainsFunc(pages, func(p page) bool { return p.relay != nil && p.err == nil }) {
		return
	}
	fmt.Fprintln(out, "\nRELAY\tREGION\tCENTER\tFEEDS\tSTALE\tSILENT CLUSTERS\tWITHDRAWN\tRESOURCES\tSTREAMS\tNACKS\tPERMIT\tGUARDS\tPROBLEMS")
	for _, p := range pages {
		r := p.relay
		if r == nil || p.err != nil {
			continue
		}
		stale, nacks := 0, uint64(0)
		for _, f := range r.Feeds {
			if f.Stale {
				stale++
			}
		}
		for _, stream := range r.Streams {
			for _, t := range stream.Types {
				nacks += t.Nacks
			}
		}
		silent, withdrawn := cmp.Or(strings.Join(r.Silent, ","), "none"), cmp.Or(strings.Join(r.Withdrawn, ","), "none")
		fmt.Fprintf(out, "%s\t%s\t%s\t%d\t%d\t%s\t%s\t%d\t%d\t%d\t%s\t%d\t%d\n",
			r.Name, r.Region, r.Center, len(r.Feeds), stale, silent, withdrawn, r.Resources.Records, len(r.Streams), nacks,
			left(r.Guards.Left), r.Guards.Holders, len(r.Problems))
	}
}

func writeAgents(out io.Writer, pages []page) {
	if !slices.ContainsFunc(pages, func(p page) bool { return p.agent != nil && p.err == nil }) {
		return
	}
	fmt.Fprintln(out, "\nAGENT OF\tREGION\tCENTER\tSOURCE\tANSWERED\tSERVICES\tENDPOINTS\tERROR")
	for _, p := range pages {
		a := p.agent
		if a == nil || p.err != nil {
			continue
		}
		if a.Standby != "" {
			fmt.Fprintf(out, "%s\t%s\t%s\tnone\tfalse\t0\t0\tstands by: %s\n", a.Cluster, a.Region, a.Center, a.Standby)
		}
		for _, s := range a.Sources {
			fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%t\t%d\t%d\t%s\n",
				a.Cluster, a.Region, a.Center, s.Name, s.Answered, s.Services, s.Endpoints, cmp.Or(s.Error, "none"))
		}
	}
}

// writeStores writes the members of stores that agents drive.
func writeStores(out io.Writer, pages []page) {
	titled := false
	for _, p := range pages {
		if p.agent == nil || p.err != nil || p.agent.Stores == nil {
			continue
		}
		for _, m := range p.agent.Stores.Members {
			if !titled {
				fmt.Fprintln(out, "\nSTORE\tMEMBER\tPERMIT OF ITS AGENT\tORDER\tTOKEN\tPOSITION\tERROR")
				titled = true
			}
			fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%d\t%s\t%s\n", m.Store, m.Member, left(p.agent.Permits.Hop.Left),
				cmp.Or(m.Order, "none"), m.Report.Token, m.Report.Position, cmp.Or(m.Report.Error, "none"))
		}
	}
}

// left formats the remaining time of a permit.
func left(d time.Duration) string {
	if d <= 0 {
		return "none"
	}
	return d.Round(100 * time.Millisecond).String()
}

func writeErrors(out io.Writer, pages []page) {
	silent := 0
	for _, p := range pages {
		if p.err == nil {
			continue
		}
		if silent == 0 {
			fmt.Fprintln(out, "\nNO ANSWER\tERROR")
		}
		silent++
		err := p.err
		var request *url.Error // its text repeats the address
		if errors.As(err, &request) {
			err = request.Err
		}
		fmt.Fprintf(out, "%s\t%v\n", p.name, err)
	}
}
