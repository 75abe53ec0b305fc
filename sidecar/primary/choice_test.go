package primary

import (
	"testing"

	"pgregory.net/rapid"

	"pentad.dev/pentad/unitization/keeper/link"
)

func three() []member {
	return []member{{"a", "a:1", "a:2"}, {"b", "b:1", "b:2"}, {"c", "c:1", "c:2"}}
}

func open(token uint64) link.Role   { return link.Role{Open: true, Token: token} }
func closed(token uint64) link.Role { return link.Role{Token: token} }

func TestThePrimaryIsTheOpenMemberWithTheHighestToken(t *testing.T) {
	type roles = map[string]link.Role
	for _, c := range []struct {
		name   string
		token  uint64
		before string
		roles  roles
		want   string
	}{
		{"a new store", 0, "", roles{"a": closed(0), "b": open(0)}, "b"},
		{"two are open", 5, "a", roles{"a": open(5), "b": open(6)}, "b"},
		{"the primary has closed", 5, "a", roles{"a": closed(5)}, ""},
		{"the primary has missed a fence", 5, "a", roles{"a": open(5), "b": closed(6)}, ""},
		{"only the old primary answers", 6, "", roles{"a": open(5)}, ""},
		{"the old primary is back, and the new one is silent", 6, "b", roles{"a": open(5)}, "b"},
		{"no keeper answers", 5, "a", roles{}, "a"},
		{"the primary is silent, and the others are fenced", 5, "a", roles{"b": closed(6), "c": closed(6)}, ""},
		{"several are open with one token", 5, "b", roles{"a": open(5), "b": open(5)}, "b"},
		{"the primary is silent, and another is open", 5, "a", roles{"c": open(5)}, "c"},
		{"all keepers contradict the known token", 99, "", roles{"a": open(5), "b": closed(5), "c": closed(5)}, "a"},
		{"a former member is open", 5, "a", roles{"a": open(5), "d": open(6)}, "a"},
	} {
		if got := (choice{Members: three(), Token: c.token, Primary: c.before}).withRoles(c.roles); got.Primary != c.want {
			t.Errorf("%s: got the primary %q, want %q", c.name, got.Primary, c.want)
		}
	}
}

func TestAChangeOfTheMembersKeepsWhatIsStillTrue(t *testing.T) {
	before := choice{UID: "1", Members: three(), Token: 5, Primary: "a"}
	moved := three()
	moved[0].Address = "elsewhere:1"
	for name, c := range map[string]struct{ got, want choice }{
		"a standby leaves":            {before.withMembers("1", three()[:2]), choice{"1", three()[:2], 5, "a"}},
		"the primary moves":           {before.withMembers("1", moved), choice{"1", moved, 5, ""}},
		"the Store is declared again": {before.withMembers("2", three()), choice{"2", three(), 0, ""}},
	} {
		if !c.got.equal(c.want) {
			t.Errorf("%s: got %v, want %v", name, c.got, c.want)
		}
	}
}

func TestConnectionsNeverGoToAMemberWithAnOutdatedToken(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c, truth, heard := choice{Members: three()}, map[string]link.Role{}, map[string]link.Role{}
		var highest uint64
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			answering := map[string]link.Role{}
			for _, m := range c.Members {
				truth[m.Name] = link.Role{Open: rapid.Bool().Draw(t, "open"), Token: truth[m.Name].Token + rapid.Uint64Range(0, 1).Draw(t, "grows")}
				if rapid.Bool().Draw(t, "answers") {
					answering[m.Name], heard[m.Name], highest = truth[m.Name], truth[m.Name], max(highest, truth[m.Name].Token)
				}
			}
			c = c.withRoles(answering)
			if c.Primary != "" && heard[c.Primary] != open(highest) {
				t.Fatalf("the primary %s last reported %+v, and the highest token is %d", c.Primary, heard[c.Primary], highest)
			}
			for name, role := range answering {
				if role == open(highest) && c.Primary == "" {
					t.Fatalf("%s is open with the highest token, but there is no primary", name)
				}
			}
		}
	})
}
