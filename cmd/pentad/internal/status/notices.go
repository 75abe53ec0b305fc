package status

import (
	"fmt"
	"io"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/internal/control/overview"
)

// serverPages returns the pages of the servers that answered.
func serverPages(pages []page) (all overview.Servers) {
	for _, p := range pages {
		if p.server != nil && p.err == nil {
			all = append(all, p.server)
		}
	}
	return all
}

// othersOf returns what the pages of agents and relays add to the notices.
func othersOf(pages []page) overview.Others {
	others := overview.Others{Undeclared: map[string]string{}}
	renews := func(who string, s *join.Status) {
		if s != nil && s.Error != "" {
			others.Certificates = append(others.Certificates,
				fmt.Sprintf("%s can't renew its certificate, which expires at %s: %s", who, plain.Date(s.Expires), s.Error))
		}
	}
	for _, p := range pages {
		switch {
		case p.err != nil:
		case p.agent != nil:
			others.Agents = true
			renews("the agent of "+p.agent.Cluster, p.agent.Certificate)
			if p.agent.Undeclared {
				others.Undeclared[p.agent.Cluster] = p.agent.Center
			}
		case p.relay != nil:
			renews("relay "+p.relay.Cluster+"/"+p.relay.Name, p.relay.Certificate)
		}
	}
	return others
}

// writeNotices writes each notice as a paragraph.
func writeNotices(out io.Writer, pages []page) {
	for _, n := range serverPages(pages).Notices(othersOf(pages)) {
		if len(n.Lines) > 0 {
			n.Title += ":"
		}
		plain.Paragraph(out, []string{n.Title})
		for _, line := range n.Lines {
			plain.Line(out, "  - %s", line)
		}
		if n.Remedy != "" {
			plain.Line(out, "  %s", n.Remedy)
		}
	}
}
