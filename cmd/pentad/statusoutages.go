package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// shownOutages limits the lines under one heading.
const shownOutages = 10

// outagesOf returns the outages according to the best informed server. Its Unknown is a whole clause.
func outagesOf(pages []page) answers.Outages {
	found := answers.Outages{List: []answers.Outage{}}
	switch knows := bestInformed(pages); {
	case knows == nil:
		found.Unknown = "no server has answered"
	case knows.Outages == nil:
		found.Unknown = "server " + knows.Name + " is of an earlier version, which doesn't look for outages"
	default:
		if found = *knows.Outages; found.Unknown != "" {
			found.Unknown = "server " + knows.Name + " can't tell: " + found.Unknown
		}
	}
	return found
}

// writeOutages writes which users can't write and which services fail, since when, and what to do.
func writeOutages(out io.Writer, found answers.Outages, now time.Time) {
	var down, unknown, services []answers.Outage
	for _, o := range found.List {
		switch {
		case o.Kind == answers.KindService:
			services = append(services, o)
		case o.Unknown:
			unknown = append(unknown, o)
		default:
			down = append(down, o)
		}
	}
	services = slices.DeleteFunc(services, func(s answers.Outage) bool {
		return s.Unit != "" && slices.ContainsFunc(down, func(o answers.Outage) bool { return o.Unit == s.Unit })
	})
	unknown = slices.DeleteFunc(unknown, func(s answers.Outage) bool { // the line of its unit has the same cause, and is certain
		return s.Kind == v1alpha1.KindStore && slices.ContainsFunc(down, func(o answers.Outage) bool {
			return strings.HasSuffix(o.Message, s.Subject()+": "+s.Message)
		})
	})
	if found.Unknown != "" {
		plain.Line(out, "users: UNKNOWN, because %s", found.Unknown)
	} else if len(found.List) == 0 {
		plain.Line(out, "users: no outage%s", evidenceOf(found))
	}
	writeOutageGroup(out, "USERS CAN'T WRITE", down, now)
	writeOutageGroup(out, "UNKNOWN whether users can write", unknown, now)
	writeOutageGroup(out, "SERVICES IN TROUBLE", services, now)
	if len(found.Vacant) > 0 {
		plain.Line(out, "services without any instance: %s", plain.Few(found.Vacant, shownOutages))
	}
}

// evidenceOf says what the absence of outages rests on.
func evidenceOf(found answers.Outages) string {
	var parts []string
	if found.Unitizations > 0 {
		parts = append(parts, "all shards are open")
	}
	if found.Stores > 0 {
		parts = append(parts, "all primaries answer")
	}
	switch {
	case found.Services == 0:
		parts = append(parts, "no cluster exports a service")
	case len(found.Vacant) == 0:
		parts = append(parts, "all services have ready instances")
	default:
		parts = append(parts, "all deployed services have ready instances")
	}
	if found.Services > 0 && found.CallsUnknown != "" {
		return " is known: " + strings.Join(parts, ", ") + "; whether calls fail is unknown, because " + found.CallsUnknown
	}
	return ": " + strings.Join(parts, ", ")
}

// writeOutageGroup writes a heading, a line for each outage, and each remedy once.
func writeOutageGroup(out io.Writer, heading string, outages []answers.Outage, now time.Time) {
	if len(outages) == 0 {
		return
	}
	since := slices.MinFunc(outages, func(a, b answers.Outage) int { return a.Since.Compare(b.Since) }).Since
	plain.Line(out, "%s since %s (%s ago):", heading, since.UTC().Format(time.DateTime+" UTC"), max(0, now.Sub(since)).Round(time.Second))
	var remedies []string
	lines := 0
	for _, o := range outages {
		repeated := slices.Contains(remedies, o.Remedy)
		if repeated && o.Kind == v1alpha1.KindStore && outages[0].Kind != o.Kind { // its unit has a line
			continue
		}
		if lines++; lines > shownOutages {
			continue
		}
		if plain.Line(out, "  - %s: %s", o.Subject(), o.Message); !repeated {
			remedies = append(remedies, o.Remedy)
		}
	}
	if lines > shownOutages {
		fmt.Fprintf(out, "  - and %d more: -o json lists all\n", lines-shownOutages)
	}
	for _, remedy := range remedies {
		plain.Line(out, "  => %s", remedy)
	}
}
