package server

import (
	"strings"
	"testing"
)

func TestTwoPeopleExtendARunningShiftDuringAFreeze(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	const path = "trafficshifts/shop"
	first := e.planOf(path)
	e.do(asAdmin, "POST "+path+"/approve", first).ok()
	e.shows(path, `"phase":"Preparing"`)
	e.do(asAdmin, "PATCH estates/estate", twoApprovals).ok()
	e.apply(asAdmin, "ChangeFreeze", "sale", saleFreeze).ok()
	alice, bob := e.person("alice", asAdmin), e.person("bob", "team:all-operator")
	proposed := e.do(alice, "POST "+path+"/extend", `end: "2099-02-01T00:00:00Z"`)
	proposed.ok()
	_, rest, _ := strings.Cut(proposed.body, `"proposal":{`)
	hash, _, _ := strings.Cut(rest, ",")
	plan := strings.Replace(hash, ":", ": ", 1)

	e.do(bob, "POST "+path+"/approve", first).ok() // this is no approval of the proposal
	e.do(alice, "POST "+path+"/approve", plan).waits()
	e.do(alice, "POST "+path+"/approve", plan).is(unprocessable, "one person counts once")
	if got := e.do(bob, "GET "+path, ""); strings.Contains(got.body, `"extension"`) {
		t.Errorf("%s, want no extension after one approval", got)
	}
	e.do(bob, "POST "+path+"/approve", plan).ok()
	e.shows(path, "extended by alice and bob: the end moves from 2099-01-01T00:00:00Z to 2099-02-01T00:00:00Z")
}
