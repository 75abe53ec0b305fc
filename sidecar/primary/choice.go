package primary

import (
	"slices"

	"pentad.dev/pentad/unitization/keeper/link"
)

// member is one copy of the store.
type member struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	Keeper  string `json:"keeper"`
}

// choice is what a Forwarder knows about its store. It is also the content of the store's file.
type choice struct {
	UID string `json:"uid"`
	// Members begins with the primary according to the intent, which may be out of date.
	Members []member `json:"members"`
	// Token is the highest token that a keeper has reported.
	Token uint64 `json:"token,string"`
	// Primary is the name of the member that gets the connections. It is empty while no member is open under Token.
	Primary string `json:"primary,omitempty"`
}

func (c choice) equal(d choice) bool {
	return c.UID == d.UID && c.Token == d.Token && c.Primary == d.Primary && slices.Equal(c.Members, d.Members)
}

// primary returns the zero member if there is no primary.
func (c choice) primary() member {
	if i := slices.IndexFunc(c.Members, func(m member) bool { return m.Name == c.Primary }); i >= 0 {
		return c.Members[i]
	}
	return member{}
}

// withMembers returns the choice after a relay has sent the members. A Store that was declared again begins with new tokens.
func (c choice) withMembers(uid string, members []member) choice {
	if uid != c.UID {
		return choice{UID: uid, Members: members}
	}
	before := c.primary()
	c.Members = members
	if !slices.Contains(members, before) {
		c.Primary = ""
	}
	return c
}

// withRoles returns the choice for the current reports of the keepers. A member without a role has a keeper that doesn't answer.
//
// The primary is an open member with the highest token. An open member with a lower token has missed a fence, and what it accepts may be lost.
// A primary whose keeper doesn't answer stays the primary until another keeper's report contradicts that.
func (c choice) withRoles(roles map[string]link.Role) choice {
	var highest uint64
	answers := 0
	for _, m := range c.Members {
		if role, ok := roles[m.Name]; ok {
			highest = max(highest, role.Token)
			answers++
		}
	}
	// If all keepers answer, no other token exists. So one wrong report doesn't block the store for ever.
	if highest > c.Token || answers == len(c.Members) && highest < c.Token {
		c.Token, c.Primary = highest, ""
	}
	open := link.Role{Open: true, Token: c.Token}
	role, answered := roles[c.Primary]
	if role == open {
		return c
	}
	if i := slices.IndexFunc(c.Members, func(m member) bool { return roles[m.Name] == open }); i >= 0 {
		c.Primary = c.Members[i].Name
	} else if answered {
		c.Primary = ""
	}
	return c
}
