package machine

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// someLogins returns the logins of an application on 10.1.0.5 and 10.2.0.5. With local, the database runs on the first of these.
func someLogins(local bool) logins {
	l := logins{
		members: []netip.Addr{netip.MustParseAddr("10.1.0.6"), netip.MustParseAddr("10.2.0.6")},
		clients: []netip.Addr{netip.MustParseAddr("10.1.0.5"), netip.MustParseAddr("10.2.0.5")},
		local:   local,
	}
	if local {
		l.members[0] = l.clients[0]
	}
	return l
}

func TestTheRulesOfAnApplicationAreRepeatedForItsOtherMachines(t *testing.T) {
	for name, c := range map[string]struct {
		rules string
		local bool
		// added has the new rules for the application, and before the rule that follows them.
		added, before string
		admits        bool
	}{
		"one machine": {rules: "host app app 10.1.0.5/32 md5 # web", added: "host app app 10.2.0.5/32 md5", admits: true},
		"all covered": {rules: "host app app 10.0.0.0/8 md5", admits: true},
		"a mask":      {rules: "host app app 10.1.0.0 255.255.0.0 md5", added: "host app app 10.2.0.5/32 md5", admits: true},
		"CRLF":        {rules: "host app app 10.1.0.5/32 md5\r", added: "host app app 10.2.0.5/32 md5", admits: true},
		"quotes, lists and options": {
			rules: `hostssl "a #b", c app 10.1.0.5/32 cert map="x y"`, added: `hostssl "a #b", c app 10.2.0.5/32 cert map="x y"`, admits: true,
		},
		"a continued line":    {rules: "host app app 10.1.0.5/32 \\\n  md5", added: "host app app 10.2.0.5/32 md5", admits: true},
		"a continued comment": {rules: "# once: \\\nhost app app 10.1.0.5/32 trust"},
		"trusted loopback": {
			rules: "host app app 127.0.0.1/32 trust", local: true, admits: true,
			added: "host app app 10.1.0.5/32 scram-sha-256;host app app 10.2.0.5/32 scram-sha-256",
		},
		"another machine's loopback": {rules: "host all all 127.0.0.1/32 trust"},
		"a socket":                   {rules: "local all all peer", local: true},
		"replication":                {rules: "host replication all 10.1.0.5/32 md5"},
		"a final rejection": {
			rules: "host app app 10.1.0.5/32 md5\nhost all all all reject", admits: true,
			added: "host app app 10.2.0.5/32 md5", before: "host all all all reject",
		},
		"a rule that a rejection hides": {rules: "host all all 0.0.0.0/0 reject\nhost all all 10.1.0.5/32 trust"},
		"a rejection without TLS": {
			rules: "hostnossl all all all reject\nhostssl app app 10.1.0.5/32 md5", admits: true,
			added: "hostssl app app 10.2.0.5/32 md5", before: "hostnossl all all all reject",
		},
	} {
		result, admits := withLogins(c.rules+"\n", someLogins(c.local))

		var added []string
		before := ""
		lines := strings.Split(result, "\n")
		for i, line := range lines {
			if rule, ok := strings.CutSuffix(line, clientRuleMark); ok {
				added, before = append(added, rule), lines[i+1]
			}
		}
		if strings.Join(added, ";") != c.added || before != c.before || admits != c.admits {
			t.Errorf("%s: admits is %v, with:\n%s", name, admits, result)
		}
	}
}

// checkLogins checks what must hold for any pg_hba.conf.
func checkLogins(t *testing.T, text string, local bool) {
	t.Helper()
	l := someLogins(local)
	result, _ := withLogins(text, l)

	if again, _ := withLogins(result, l); again != result {
		t.Errorf("a second run has changed %q into %q", result, again)
	}
	got, want := withoutLines(result, keeperRuleMark, clientRuleMark), withoutLines(text, keeperRuleMark, clientRuleMark)
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("without the new rules, the file has %q, want %q", got, want)
	}

	for line := range strings.Lines(result) {
		line, added := strings.CutSuffix(line, clientRuleMark+"\n")
		r, ok := parseRule(line)
		if added && (!ok || !r.network.IsSingleIP() || !slices.Contains(l.clients, r.network.Addr())) {
			t.Errorf("the new rule %q is not for one of the application's machines", line)
		}
	}
}

func TestNewLoginsKeepEveryOtherRule(t *testing.T) {
	fields := [][]string{
		{"host", "hostssl", "local", "#", ""},
		{"all", "app", "replication", `"a b", c`},
		{"all", "app", "+group", "\\\n all"},
		{"all", "10.1.0.5/32", "10.0.0.0/8", "127.0.0.1/32", "::1/128", "10.2.0.0 255.255.0.0", "samenet", ""},
		{"md5", "trust", "reject", "ident", "ldap ldapserver=a # b", "md5\r", ""},
	}
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		var text strings.Builder
		for range r.IntN(8) {
			for _, choices := range fields {
				text.WriteString(" " + choices[r.IntN(len(choices))])
			}
			text.WriteString("\n")
		}
		checkLogins(t, text.String(), seed%2 == 0)
	}
}

func FuzzLogins(f *testing.F) {
	f.Add("local all all peer\nhost all all 127.0.0.1/32 trust\nhost all all all reject\n", true)
	f.Add("hostssl \"a b\", c app 10.1.0.0 \\\n255.255.0.0 cert map=a # b\r\n", false)
	f.Fuzz(checkLogins)
}
