package main

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/identity/join"
)

// writeCertificates writes which certificates are refused or can't be renewed, each once.
func writeCertificates(out io.Writer, pages []page) {
	lines := map[string]bool{}
	renews := func(who string, s *join.Status) {
		if s != nil && s.Error != "" {
			lines[fmt.Sprintf("%s can't renew its certificate, which expires at %s: %s", who, plain.Date(s.Expires), s.Error)] = true
		}
	}
	for _, p := range pages {
		switch {
		case p.err != nil:
		case p.server != nil:
			for _, problem := range p.server.Certificates {
				lines[problem] = true
			}
		case p.agent != nil:
			renews("the agent of "+p.agent.Cluster, p.agent.Certificate)
		case p.relay != nil:
			renews("relay "+p.relay.Cluster+"/"+p.relay.Name, p.relay.Certificate)
		}
	}
	if len(lines) == 0 {
		return
	}
	fmt.Fprintln(out, "\ncertificates of agents and relays:")
	for _, line := range slices.Sorted(maps.Keys(lines)) {
		fmt.Fprintf(out, "  - %s\n", line)
	}
}
