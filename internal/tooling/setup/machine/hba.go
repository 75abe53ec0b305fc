package machine

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// The ends of the lines that setup adds to pg_hba.conf.
const (
	keeperRuleMark = " # pentad setup: for the keepers"
	clientRuleMark = " # pentad setup: like another machine of the application"
)

// hbaWord matches a field of a rule. Quotes protect spaces and #, and a list may have spaces after its commas.
var hbaWord = regexp.MustCompile(`(?:"[^"]*"|,[ \t]*|[^\s"#])+|#.*`)

// continuation matches the end of a line that the next one continues, even in a comment.
var continuation = regexp.MustCompile(`\\\r*(\n|$)`)

// hbaRule is a line of pg_hba.conf for TCP. See https://www.postgresql.org/docs/15/auth-pg-hba-conf.html.
type hbaRule struct {
	// The field who holds the type, databases and users. The field how holds the method and its options.
	who, how []string
	// everywhere is true for the address all. network is invalid for that, and for a host's name.
	everywhere bool
	network    netip.Prefix
}

func parseRule(line string) (r hbaRule, ok bool) {
	words := hbaWord.FindAllString(continuation.ReplaceAllString(line, ""), -1)
	if n := len(words); n > 0 && strings.HasPrefix(words[n-1], "#") {
		words = words[:n-1]
	}
	if len(words) < 5 || !strings.HasPrefix(words[0], "host") {
		return r, false
	}

	r = hbaRule{who: words[:3], how: words[4:], everywhere: words[3] == "all"}
	r.network, _ = netip.ParsePrefix(words[3])

	ip, ipErr := netip.ParseAddr(words[3])
	if mask, err := netip.ParseAddr(words[4]); err == nil && ipErr == nil && len(words) > 5 {
		bits, _ := net.IPMask(mask.AsSlice()).Size()
		r.network, r.how = netip.PrefixFrom(ip, bits), words[5:]
	}
	return r, true
}

func (r hbaRule) covers(ip netip.Addr) bool { return r.everywhere || r.network.Contains(ip) }

// logins describes who must be able to log in.
type logins struct {
	members, clients []netip.Addr
	// local says that the application has run on the database's machine, so its rules may be for loopback.
	local bool
}

func loginsOf(d *database) (l logins) {
	parse := func(addresses []string) (all []netip.Addr) {
		for _, address := range addresses {
			if ip, err := netip.ParseAddr(address); err == nil {
				all = append(all, ip)
			}
		}
		return all
	}

	l.members, l.clients = parse(d.Addresses), parse(d.Clients)
	l.local = len(l.members) > 0 && slices.Contains(l.clients, l.members[0])
	return l
}

// sources returns the addresses from which the application may have logged in so far.
func (l logins) sources() []netip.Addr {
	if l.local {
		return append([]netip.Addr{netip.MustParseAddr("127.0.0.1")}, l.clients...)
	}
	return l.clients
}

// withLogins returns pg_hba.conf with rules for the keepers at its top. It repeats each rule that admits one of the application's machines
// for the others, after all rules that apply to them today. admits is false if it has found no such rule.
func withLogins(text string, l logins) (result string, admits bool) {
	lines := joinContinued(withoutLines(text, keeperRuleMark, clientRuleMark))

	var repeated []string
	end, sources := len(lines), slices.Clone(l.sources())
	for i, line := range lines {
		r, ok := parseRule(line)
		if !ok || r.who[1] == "replication" {
			continue
		}

		rejectsAll := r.how[0] == "reject" && r.who[1] == "all" && r.who[2] == "all"
		if rejectsAll && slices.ContainsFunc(l.clients, r.covers) {
			end = min(end, i)
		}
		if rejectsAll && r.who[0] == "host" {
			sources = slices.DeleteFunc(sources, r.covers) // no later rule admits these today
		}
		if slices.Contains([]string{"reject", "ident"}, r.how[0]) || !slices.ContainsFunc(sources, r.covers) {
			continue
		}

		admits = true
		if r.how[0] == "trust" && !slices.ContainsFunc(l.clients, r.covers) {
			r.how = []string{"scram-sha-256"} // trusting loopback says nothing about the network
		}
		for _, client := range l.clients {
			if !r.covers(client) {
				repeated = append(repeated, ruleFor(r.who, client, r.how)+clientRuleMark)
			}
		}
	}

	if end == len(lines) && end > 0 && isContinued(lines[end-1]) {
		end-- // the last rule would swallow a new one
	}

	var keepers []string
	for _, member := range append([]netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback()}, l.members...) {
		keepers = append(keepers, ruleFor([]string{"host", "postgres,replication", "pentad"}, member, []string{"scram-sha-256"})+keeperRuleMark)
	}
	return strings.Join(slices.Concat(keepers, lines[:end], repeated, lines[end:]), "\n") + "\n", admits
}

func isContinued(line string) bool { return strings.HasSuffix(strings.TrimRight(line, "\r"), `\`) }

// joinContinued returns one element for each rule, with its line breaks.
func joinContinued(lines []string) (rules []string) {
	for _, line := range lines {
		if last := len(rules) - 1; last >= 0 && isContinued(rules[last]) {
			rules[last] += "\n" + line
		} else {
			rules = append(rules, line)
		}
	}
	return rules
}

func ruleFor(who []string, ip netip.Addr, how []string) string {
	return fmt.Sprintf("%s %s/%d %s", strings.Join(who, " "), ip, ip.BitLen(), strings.Join(how, " "))
}

// withoutLines returns the lines of a text, except those that end with one of some marks.
func withoutLines(text string, marks ...string) []string {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	return slices.DeleteFunc(lines, func(line string) bool {
		return slices.ContainsFunc(marks, func(mark string) bool { return strings.HasSuffix(strings.TrimRight(line, "\r"), mark) })
	})
}
