package server

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/internal/foundation/signon/signontest"
)

const (
	unprocessable = http.StatusUnprocessableEntity
	saleFreeze    = `environments: [production], end: "2099-01-01T00:00:00Z", reason: the sale`
	twoApprovals  = `{"spec":{"approvals":{"production":2}}}`
	breakTheGlass = "POST estates/estate/break-glass"
)

// person issues a new certificate, and returns what selects it in a request.
func (e *tenantEstate) person(name string, groups ...string) string {
	key := fmt.Sprint(name, len(e.users))
	files := issue(e.t, e.authority, identity.ID{TrustDomain: trustDomain, Role: identity.RoleOperator, Name: name}, groups...)
	personal, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	check(e.t, err)
	config := e.source(identity.RoleOperator, "unused").Client(identity.RoleServer)
	config.GetClientCertificate, config.Certificates = nil, []tls.Certificate{personal}
	e.users[key] = &http.Transport{TLSClientConfig: config}
	e.t.Cleanup(e.users[key].CloseIdleConnections)
	return key
}

// planOf returns the body that approves the present plan of an object.
func (e *tenantEstate) planOf(path string) string {
	_, rest, _ := strings.Cut(e.do(asAdmin, "GET "+path, "").body, `"planHash":`)
	return "planHash: " + strings.FieldsFunc(rest, func(c rune) bool { return c == ',' || c == '}' })[0] + "\n"
}

func (e *tenantEstate) shows(path, text string) {
	e.t.Helper()
	eventually(e.t, path+" with "+text, patient, func() bool { return strings.Contains(e.do(asAdmin, "GET "+path, "").body, text) })
}

func (e *tenantEstate) changes() changecontrol.Summary {
	e.settle()
	return e.servers[e.at].status().Changes
}

func asDryRun(line string) string {
	if strings.Contains(line, "?") {
		return line + "&dryRun=All"
	}
	return line + "?dryRun=All"
}

// waits checks that an accepted decision has only added a first approval.
func (r reply) waits() {
	r.t.Helper()
	r.is(http.StatusCreated, `"waits":true`)
}

func (r reply) decidedBy(names string) {
	r.t.Helper()
	if r.is(http.StatusCreated, `y":"`+names+`"`); strings.Contains(r.body, `"waits":true`) {
		r.t.Errorf("%s, want no waiting approval", r)
	}
}

func TestOnePersonCannotApproveTwice(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 3)
	e.do(asAdmin, "PATCH estates/estate", twoApprovals).ok()
	alice, bob, leader := e.person("alice", asAdmin), e.person("bob", "team:all-operator"), e.leader()
	for path, command := range map[string]string{
		"switchovers/bank": "switchover approve bank", "trafficshifts/shop": "shift approve shop",
		"recoveries/shop": "recovery approve shop", "recoveryplans/shop": "recovery arm shop",
	} {
		line, plan := "POST "+path+"/approve", e.planOf(path)
		e.do(alice, line, "planHash: other").is(http.StatusConflict, "planHash")
		e.do(alice, line, plan).waits()
		for _, e.at = range []int{leader, (leader + 1) % 3} {
			e.do(e.person("alice", asAdmin), line, plan).is(unprocessable, "one person counts once")
			e.do(alice, line, plan, "Impersonate-User", "bob", "Impersonate-Group", asAdmin).is(unprocessable, "one person counts once")
			e.do(alice, "PATCH "+path+"/status", `{"status":{"approvals":null}}`).is(unprocessable, "only Pentad writes status")
			e.do(alice, "PATCH "+path, `{"status":{"approvals":null,"approvedBy":"bob"}}`)
			if got := e.changes().Waiting; len(got) != 1 || got[0].By != "alice" || got[0].Command() != "pentad "+command {
				t.Errorf("got %v, want alice's approval, and the command %q", got, command)
			}
		}
		if got := e.do(bob, "GET "+path, ""); strings.Contains(got.body, `"approvedBy"`) || strings.Contains(got.body, `"approval":{"`) {
			t.Errorf("%s, want it unapproved", got)
		}
		e.do(bob, line, plan).decidedBy("alice and bob")
		e.do(bob, line, plan).decidedBy("alice and bob") // as after a lost answer
	}
}

func TestOnePersonCountsOnceByTokenAndByCertificate(t *testing.T) {
	t.Parallel()
	s := newSignOnEstate(t, 3)
	e := &tenantEstate{estate: s.estate, at: s.at, users: map[string]*http.Transport{}}
	e.do(asAdmin, "PATCH estates/estate", twoApprovals).ok()
	e.apply(asAdmin, "Center", "shop", "region: shop").ok()
	e.apply(asAdmin, "RecoveryPlan", "shop", "evacuate: {center: shop}, stages: [{steps: [{name: ask, approval: {}}]}]").ok()
	e.users["token"] = s.http.Transport.(*http.Transport)
	line, plan := "POST recoveryplans/shop/approve", e.planOf("recoveryplans/shop")
	e.do("token", line, plan, "Authorization", "Bearer "+s.provider.Token(nil)).waits()
	e.do(e.person(signontest.User, asAdmin), line, plan).is(unprocessable, "one person counts once")
	e.do(asAdmin, line, plan).decidedBy(signontest.User + " and mei")
}

// Servers know people only by name. SECURITY.md states this limit.
func TestTheHolderOfTheCAKeyCanApproveUnderTwoNames(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	e.do(asAdmin, "PATCH estates/estate", twoApprovals).ok()
	e.do(asAdmin, "POST /pentad/invitations/operator/mei2", "{}").is(unprocessable, "is not one of agent, relay")
	line, plan := "POST trafficshifts/shop/approve", e.planOf("trafficshifts/shop")
	e.do(asAdmin, line, plan).waits()
	e.do(e.person("mei2", asAdmin), line, plan).decidedBy("mei and mei2")
}

func TestTwoPeopleMustApproveTheSameThing(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 3)
	alice, bob := e.person("alice", asAdmin), e.person("bob", asAdmin)
	approve := func(who, path, more string) reply { return e.do(who, "POST "+path+"/approve", e.planOf(path)+more) }

	const plan = "recoveryplans/bank"
	approve(alice, plan, "").decidedBy("alice")
	e.do(asAdmin, "PATCH estates/estate", twoApprovals).ok()
	approve(alice, plan, "").waits() // the approval of one person has ended
	stale := e.planOf(plan)
	e.do(bob, "PATCH "+plan, `{"spec":{"failbackAfter":"7m"}}`).ok()
	e.do(bob, "POST "+plan+"/approve", stale).is(http.StatusConflict, "planHash")
	approve(bob, plan, "").waits()
	e.do(bob, "POST "+plan+"/revoke", "{}").ok()
	approve(alice, plan, "").waits()
	approve(bob, plan, "").decidedBy("alice and bob")

	approve(alice, "switchovers/bank", "").waits()
	e.do(bob, "DELETE switchovers/bank", "").ok()
	e.apply(bob, "Switchover", "bank", teamSpec("Switchover", "bank")).ok()
	for _, path := range []string{"switchovers/bank", "recoveries/shop"} {
		approve(bob, path, "").waits()
		approve(alice, path, "ignorePrecheck: true").waits()
		approve(bob, path, "ignorePrecheck: true").decidedBy("alice and bob")
		approve(bob, path, "ignorePrecheck: true").decidedBy("alice and bob")
	}

	const skip = "{step: ask, reason: late}"
	e.shows("recoveries/shop", `"phase":"Held"`)
	approve(alice, "recoveries/shop", "step: ask").waits()
	e.do(bob, "POST recoveries/shop/skip", skip).waits()
	e.stop(e.leader())
	e.at = e.leader()
	e.do(alice, "POST recoveries/shop/skip", skip).decidedBy("bob and alice")
	e.do(bob, "POST recoveries/shop/abort", "reason: enough").decidedBy("bob")
}

func TestLoweringTheRulesNeedsBreakGlass(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 3)
	e.apply(asAdmin, "Tenant", "lab", "namespaces: [lab]").ok()
	e.apply(asAdmin, "Estate", "estate", "approvals: {production: 2}").ok()
	e.apply(asAdmin, "ChangeFreeze", "sale", strings.Replace(saleFreeze, "production", "staging", 1)).ok()
	e.apply(asAdmin, "ChangeFreeze", "kept", strings.Replace(saleFreeze, "production", "staging", 1)).ok()
	e.do(asAdmin, "PATCH changefreezes/kept", `{"metadata":{"finalizers":["example.com/a"]},"spec":{"end":"2099-02-01T00:00:00Z"}}`).ok()
	ways := [][2]string{
		{"PATCH tenants/lab", `{"spec":{"environment":"test"}}`},
		{"POST tenants", manifestOf("Tenant", "new", "environment: test, namespaces: [unlisted]")},
		{"PATCH estates/estate?dryRun=All", `{"spec":{"approvals":null}}`},
		{"PATCH estates/estate", `{"spec":{"approvals":{"production":1}}}`},
		{"PATCH estates/estate?fieldManager=test", manifestOf("Estate", "estate", "withdrawals: {maxPercent: 50}")},
		{"PATCH changefreezes/sale", `{"spec":{"end":"2098-01-01T00:00:00Z"}}`},
		{"PATCH changefreezes/sale", `{"spec":{"environments":["test"]}}`},
		{"PATCH changefreezes/sale", `{"spec":{"start":"2097-01-01T00:00:00Z"}}`},
		{"DELETE changefreezes/sale", ""},
		{"DELETE changefreezes/kept", ""},
		{"DELETE changefreezes", ""},
	}
	for _, e.at = range []int{e.leader(), (e.leader() + 1) % 3} {
		e.settle()
		for _, way := range append(ways, [2]string{"DELETE estates/estate", ""}) {
			e.do(asAdmin, way[0], way[1]).is(unprocessable, "pentad break-glass")
			e.do(asAdmin, asDryRun(way[0]), way[1]).is(unprocessable, "pentad break-glass")
		}
	}
	e.do(asAdmin, breakTheGlass, "reason: INC-42").ok()
	for _, way := range ways {
		e.settle()
		e.do(asAdmin, way[0], way[1]).ok()
	}
	e.do(asAdmin, "DELETE estates/estate", "").is(unprocessable, "records a break-glass")
}

func TestAFreezeRefusesChangesButNoWayOut(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 3)
	e.apply(asAdmin, "Tenant", "lab", "environment: test, namespaces: [lab]").ok()
	for _, path := range []string{"trafficshifts/bank", "recoveryplans/bank", "switchovers/bank"} {
		e.do(asAdmin, "POST "+path+"/approve", e.planOf(path)).ok()
	}
	e.apply(asAdmin, "ChangeFreeze", "sale", saleFreeze).ok()
	e.apply(asAdmin, "ChangeFreeze", "earlier", strings.Replace(saleFreeze, "2099", "2098", 1)).ok() // refusals name the later end
	e.apply(asAdmin, "Recovery", "drill", "plan: shop, mode: Drill").ok()
	for _, e.at = range []int{e.leader(), (e.leader() + 1) % 3} {
		e.settle()
		for _, way := range [][2]string{
			{"POST servicepolicies", manifestOf("ServicePolicy", "new", "service: new.shop")},
			{"PATCH servicepolicies/shop", `{"spec":{"capacity":{"callsPerInstance":5}}}`},
			{"PATCH servicepolicies/shop?fieldManager=test", manifestOf("ServicePolicy", "shop", "service: web.shop, capacity: {callsPerInstance: 5}")},
			{"DELETE applications/shop", ""},
			{"PATCH clusters/shop", `{"metadata":{"labels":{"tier":"a"}}}`},
			{"PATCH tenants/lab", `{"spec":{"namespaces":["lab","unlisted"]}}`},
			{"PATCH tenants/shop", `{"spec":{"members":[{"group":"team:new","roles":["editor"]}]}}`},
			{"POST switchovers/shop/approve", e.planOf("switchovers/shop")},
			{"POST trafficshifts/shop/approve", e.planOf("trafficshifts/shop")},
			{"POST recoveries/drill/approve", e.planOf("recoveries/drill")},
			{"POST recoveryplans/shop/approve", e.planOf("recoveryplans/shop")},
		} {
			e.do(asAdmin, way[0], way[1]).is(unprocessable, "change freeze sale holds production until 2099-01-01T00:00:00Z (the sale)")
			e.do(asAdmin, asDryRun(way[0]), way[1]).is(unprocessable, "change freeze sale")
		}
	}
	for kind := range teamSpecs {
		e.apply(asAdmin, kind, e.nameOf(kind, "shop"), teamSpec(kind, "shop")).ok()
	}
	for _, way := range [][2]string{
		{"POST servicepolicies", manifestOf("ServicePolicy", "lab", "service: web.lab")},
		{asDryRun(breakTheGlass), "reason: INC-42"},
		{asDryRun("DELETE switchovers/shop"), ""},
		{asDryRun("POST recoveries/shop/approve"), e.planOf("recoveries/shop")},
		{asDryRun("POST switchovers/bank/abort"), "{}"},
		{"POST switchovers/bank/abort", "{}"},
		{"POST trafficshifts/bank/rollback", "{}"},
		{"POST trafficshifts/bank/end", "{}"},
		{"POST recoveryplans/bank/revoke", "{}"},
		{"POST recoveries/drill/abort", "reason: frozen"},
		{"POST applications/shop/pause", "{}"},
		{"POST applications/shop/rollback", "{}"},
		{"PATCH centers/shop", `{"metadata":{"annotations":{"pentad.dev/drained":"yes"}}}`},
		{"PATCH estates/estate", `{"metadata":{"annotations":{"pentad.dev/controllers-paused":"yes"}},"spec":{"members":null,"withdrawals":{"stopped":true}}}`},
		{"PATCH tenants/shop", `{"spec":{"members":[{"group":"team:shop-editor","roles":["viewer"]}]}}`},
		{"POST /pentad/revocations/operator/eve", `{"reason":"left"}`},
	} {
		e.do(asAdmin, way[0], way[1]).ok()
	}
}

func TestBreakGlassLiftsTheRulesOnlyForItsResponder(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 3)
	e.do(asAdmin, "DELETE estates/estate", "").ok()
	e.apply(asAdmin, "ChangeFreeze", "sale", saleFreeze).ok()
	alice := e.person("alice", "team:shop-responder", "team:shop-operator", "team:bank-operator")
	approve := func(who, path string, header ...string) reply {
		return e.do(who, "POST "+path+"/approve", e.planOf(path), header...)
	}
	e.do(alice, breakTheGlass, "{}").is(unprocessable, "must name the incident")
	e.do(alice, breakTheGlass, "reason: INC-42").ok()
	e.do(asAdmin, "PATCH estates/estate", twoApprovals).ok()
	e.do(alice, "DELETE servicepolicies/shop", "").is(http.StatusForbidden, "")
	approve(alice, "trafficshifts/bank").is(unprocessable, "change freeze sale")
	approve(asAdmin, "trafficshifts/shop", "Impersonate-User", "alice", "Impersonate-Group", asAdmin).is(unprocessable, "change freeze sale")
	approve(alice, "trafficshifts/shop").decidedBy("alice (break-glass)")
	approve(alice, "recoveryplans/shop").waits()
	e.do(alice, "POST applications/shop/resume", "{}").is(http.StatusCreated, `"action":"unfreeze"`)
	e.do(alice, breakTheGlass, "end: true").ok()
	approve(alice, "switchovers/shop").is(unprocessable, "change freeze sale")
	if got := e.changes(); len(got.Freezes) != 1 || len(got.BreakGlass) != 1 || got.BreakGlass[0].Reason != "INC-42" {
		t.Errorf("got %+v, want the freeze, and the ended break-glass for its alert", got)
	}
}

func TestADisasterOfTwoPeopleBeginsEveryStepDuringAFreeze(t *testing.T) {
	t.Parallel()
	u := newUnits(t, 1, unitsOptions{})
	u.awaitRecoveries()
	e := &tenantEstate{estate: u.estate, users: map[string]*http.Transport{}}
	e.apply(asAdmin, "ServicePolicy", "catalog", "service: catalog, capacity: {callsPerInstance: 100}").ok()
	e.apply(asAdmin, "Estate", "estate", "approvals: {production: 2}").ok()
	e.apply(asAdmin, "ChangeFreeze", "sale", saleFreeze).ok()
	e.apply(asAdmin, "RecoveryPlan", "hangzhou", `evacuate: {region: hangzhou}, stages: [{steps: [{name: scale, scale: [{name: catalog, peak: 100}]}]},
		{steps: [{name: users, switchover: [users]}]}, {steps: [{name: traffic, drain: {}}, {name: load, shift: {services: [{name: catalog, peak: 100}]}}]}]`).ok()
	w := u.write()
	w.flows(0, "rz01.hz-a")
	e.apply(asAdmin, "Recovery", "out", "plan: hangzhou, mode: Disaster").ok()
	e.do(asAdmin, "POST recoveries/out/approve", e.planOf("recoveries/out")).waits()
	e.do(e.person("bob", asAdmin), "POST recoveries/out/approve", e.planOf("recoveries/out")).decidedBy("mei and bob")
	out := u.awaitRun("out", v1alpha1.RecoveryRunning, "out-load-1 is Preparing") // no relay reports load here, so the shift gets no further
	w.flows(0, "rz01.sh-a")
	w.stop()
	u.wantDrainBy("hz-a", "recovery/out")
	e.shows("trafficshifts", `"approvedBy":"mei and bob (recovery out)"`)
	if step := out.Step("scale"); !step.InForce {
		t.Errorf("got %+v, want the scaling in force", step)
	}
}
