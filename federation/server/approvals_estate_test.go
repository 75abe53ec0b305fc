package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/internal/control/changecontrol"
)

func TestARevocationEndsFirstApprovalsAndBreakGlass(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 3)
	e.do(asAdmin, "PATCH estates/estate", twoApprovals).ok()
	eve, bob := e.person("eve", asAdmin), e.person("bob", asAdmin)
	approve := func(who, path string) reply { return e.do(who, "POST "+path+"/approve", e.planOf(path)) }
	paths := []string{"switchovers/bank", "trafficshifts/shop", "recoveries/shop", "recoveryplans/shop"}
	for _, path := range paths {
		approve(eve, path).waits()
	}
	approve(bob, "recoveryplans/bank").waits()
	e.do(eve, breakTheGlass, "reason: none").ok()
	e.do(asAdmin, "POST /pentad/revocations/operator/eve", `{"reason":"stolen"}`).ok()
	got := e.changes()
	if len(got.Waiting) != 1 || got.Waiting[0].By != "bob" || len(got.BreakGlass) != 1 || changecontrol.Glass(e.declared(), "eve", time.Now()) != nil {
		t.Errorf("got %+v, want only bob's approval, and an ended break-glass", got)
	}
	for _, path := range paths {
		approve(bob, path).waits()
		approve(asAdmin, path).decidedBy("bob and mei")
	}
	eventually(t, "the refusal", patient, func() bool { return e.do(eve, "GET centers", "").code == http.StatusUnauthorized })
}

func TestOnePersonCannotEditAnApprovalStepAway(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	const ask = `{"in":{},"approval":true}`
	edit := func(steps string) reply {
		return e.do(asAdmin, "PATCH applications/shop", `{"spec":{"rollout":{"steps":[`+steps+`]}}}`)
	}
	edit(ask).ok()
	edit("").ok()
	e.do(asAdmin, "PATCH estates/estate", twoApprovals).ok()
	edit(ask).ok()
	edit("").is(unprocessable, "remove an approval step")
	edit(`{"in":{}}`).is(unprocessable, "remove an approval step")
	edit(`{"in":{"names":["shop"]}},`+ask).is(unprocessable, "cluster shop skip an approval step")
	edit(`{"in":{"names":["shop"]},"approval":true,"soak":"1m"},{"in":{}}`).ok()
	e.do(asAdmin, breakTheGlass, "reason: CHG-7").ok()
	edit("").ok()
}

func TestALoneOperatorLearnsHowToApproveADisaster(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	e.do(asAdmin, "PATCH estates/estate", twoApprovals).ok()
	e.apply(asAdmin, "ChangeFreeze", "sale", saleFreeze).ok()
	line, plan := "POST recoveries/shop/approve", e.planOf("recoveries/shop")
	e.do(asAdmin, line, plan).waits()
	e.do(asAdmin, line, plan).is(unprocessable, "If nobody else is there, a responder runs `pentad break-glass")
	e.do(asAdmin, breakTheGlass, "reason: INC-42").ok()
	e.do(asAdmin, line, plan).decidedBy("mei (break-glass)")
}

func TestDisarmedPlansAndRulesWithoutEffectAreReported(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	e.do(asAdmin, "PATCH recoveryplans/shop", `{"spec":{"trigger":{"silentFor":"1h","action":"Propose"}}}`).ok()
	const arm = "POST recoveryplans/shop/approve"
	plan, bob := e.planOf("recoveryplans/shop"), e.person("bob", asAdmin)
	for _, step := range []struct{ who, line, body, warning, problem string }{
		{asAdmin, arm, plan, "[]", "[]"},
		{asAdmin, asDryRun("PATCH estates/estate"), twoApprovals, "DISARMS recovery plan shop", "[]"},
		{asAdmin, "PATCH estates/estate", twoApprovals, "DISARMS recovery plan shop", "shop is NOT ARMED"},
		{asAdmin, arm, plan, "[]", "shop is NOT ARMED"},
		{bob, arm, plan, "[]", "[]"},
		{asAdmin, "PATCH estates/estate", twoApprovals, "[]", "[]"},
		{asAdmin, "POST changefreezes", manifestOf("ChangeFreeze", "old", strings.Replace(saleFreeze, "2099", "2020", 1)), "it ended at 2020", "[]"},
		{asAdmin, "PATCH changefreezes/shop", `{"spec":{"environments":["production","prod"]}}`, "NO EFFECT in prod,", "shop has NO EFFECT in prod,"},
		{asAdmin, "PATCH estates/estate", `{"spec":{"approvals":{"prod":2}}}`, "NO EFFECT in prod,", "spec.approvals has NO EFFECT"},
		{asAdmin, "POST tenants", manifestOf("Tenant", "lab", "environment: prod, namespaces: [lab]"), "", "[]"},
	} {
		response := e.open(step.who, step.line, step.body)
		check(t, response.Body.Close())
		warnings, problems := fmt.Sprint(response.Header["Warning"]), fmt.Sprint(e.changes().Problems())
		if response.StatusCode >= 300 || !strings.Contains(warnings, step.warning) || !strings.Contains(problems, step.problem) {
			t.Errorf("got %s, %s and %s, want %+v", response.Status, warnings, problems, step)
		}
	}
}
