package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/server"
)

// shownLeft is the length of lists of units, services and policies.
const shownLeft = 10

// bestInformed returns the status of the leader, or else of the server with the newest state. Nil: no server answered.
func bestInformed(all []page) (knows *server.Status) {
	for _, p := range all {
		if p.server == nil || p.err != nil {
			continue
		}
		if knows == nil || slices.Compare(standing(p.server), standing(knows)) > 0 {
			knows = p.server
		}
	}
	return knows
}

// standing orders servers: first those that know a leader, by its term, and the leader before its followers; then by revision.
func standing(s *server.Status) []uint64 {
	switch {
	case s.Raft.State == "leader":
		return []uint64{s.Raft.Term, 2, s.Revision}
	case s.Raft.Leader != "":
		return []uint64{s.Raft.Term, 1, s.Revision}
	}
	return []uint64{0, 0, s.Revision}
}

// writeDrains writes which centers are drained, and what is left there.
func writeDrains(out io.Writer, all []page) {
	knows := bestInformed(all)
	if knows == nil {
		return
	}
	for _, d := range knows.Drains {
		fmt.Fprintf(out, "\ncenter %s is drained by %s since %s; ", d.Center, d.By, d.Since.Format(time.RFC3339))
		left := append(slices.Clone(d.Left.Units), d.Left.Services...)
		if len(left) == 0 {
			fmt.Fprintln(out, "nothing is left there")
			continue
		}
		fmt.Fprintln(out, "left there:")
		for _, line := range left[:min(len(left), shownLeft)] {
			fmt.Fprintf(out, "  - %s\n", line)
		}
		if more := len(left) - shownLeft; more > 0 {
			fmt.Fprintf(out, "  - and %d more\n", more)
		}
		if len(d.Left.Units) > 0 {
			fmt.Fprintf(out, "  to create the Switchover that moves units and stores, run: pentad center drain %s\n", d.Center)
		}
	}
}

// writeShifts writes the traffic shifts that are approved and have not ended.
func writeShifts(out io.Writer, all []page) {
	knows := bestInformed(all)
	if knows == nil || len(knows.Shifts) == 0 {
		return
	}
	fmt.Fprintln(out, "\ntraffic shifts (see pentad shift explain NAME):")
	for _, s := range knows.Shifts {
		phase := string(s.Phase)
		if s.Drops {
			phase += ", drops calls"
		}
		fmt.Fprintf(out, "  - %s (%s): %s\n", s.Name, phase, strings.Map(plain.Printed, s.Message))
	}
}

// writeUnreachable writes which policies leave callers without a healthy endpoint.
func writeUnreachable(out io.Writer, all []page) {
	knows := bestInformed(all)
	if knows == nil || len(knows.Unreachable) == 0 {
		return
	}
	fmt.Fprintln(out, "\nservice policies that leave callers without a healthy endpoint:")
	for _, u := range knows.Unreachable[:min(len(knows.Unreachable), shownLeft)] {
		fmt.Fprintf(out, "  - policy %s, service %s: %s\n", u.Policy, u.Service, u.Message)
	}
	if more := len(knows.Unreachable) - shownLeft; more > 0 {
		fmt.Fprintf(out, "  - and %d more\n", more)
	}
}

// writeUndeclared writes which clusters have an agent, but no Cluster object, as servers and agents report.
func writeUndeclared(out io.Writer, all []page) {
	centers := map[string]string{}
	for _, p := range all {
		switch {
		case p.err != nil:
		case p.server != nil:
			for _, name := range p.server.Undeclared {
				if centers[name] == "" {
					centers[name] = "CENTER"
				}
			}
		case p.agent != nil && p.agent.Undeclared:
			centers[p.agent.Cluster] = p.agent.Center
		}
	}
	if len(centers) == 0 {
		return
	}
	fmt.Fprintln(out, "\nthese clusters have an agent, but are not declared. To use their endpoints, declare them:")
	for _, name := range slices.Sorted(maps.Keys(centers)) {
		fmt.Fprintf(out, "  - cluster %s: %s\n", name, v1alpha1.DeclareClusterCommand(name, centers[name]))
	}
}
