//go:build linux && e2e

package browser

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

func (e *estate) prints(args, want string) {
	e.Helper()
	if got := e.pentad(args); !strings.Contains(got, want) {
		e.Fatalf("pentad %s printed %q, want %q", args, got, want)
	}
}

func TestChangesFollowARolloutThroughTwoApprovalsAndAFreeze(t *testing.T) {
	e := startEstate(t, oneCenter)
	asEve, asBob := " --kubeconfig "+e.addOperator("eve", v1alpha1.AdminGroup), " --kubeconfig "+e.addOperator("bob", v1alpha1.AdminGroup)
	e.addCluster("first", "hz-a", nil)
	e.apply(&v1alpha1.Cluster{}, "second", "{type: Kubernetes, center: hz-a}") // its step lasts until it gets an agent
	e.addCluster("third", "hz-a", nil)
	e.apply(&v1alpha1.Estate{}, v1alpha1.EstateName, "{approvals: {production: 2}}")
	e.release("shop", "one", "steps: [{in: {names: [first]}, approval: true}, {in: {names: [second]}}, {in: {}, approval: true}]")
	p := openBrowser(t, e.link)
	p.open("/applications/shop")
	p.see("#verdict", "Waits for approval")
	p.follow(to("/changes"))
	e.prints("app approve shop"+asEve, "WAITS FOR A SECOND PERSON")
	p.see(".notice", "eve has approved")
	e.pentad("certs revoke operator eve --reason left")
	p.see("#verdict", "nothing waits for a second person")
	e.prints("app approve shop"+asBob, "WAITS FOR A SECOND PERSON")
	p.see(".notice", "bob has approved")
	p.audit()
	p.follow(to("/applications/shop"), to("/approve"), "#confirm")
	p.see("main", "step 2 of 3")

	e.apply(&v1alpha1.ChangeFreeze{}, "sale", `{environments: [production, prod], end: "2099-01-01T08:00:00+08:00"}`)
	e.addCluster("second", "hz-a", nil)
	p.see("main", "the next step waits, because change freeze sale")
	_, err := e.api.Act(t.Context(), v1alpha1.KindEstate, v1alpha1.EstateName, v1alpha1.EstateBreakGlass, &v1alpha1.BreakGlassRequest{Reason: markup})
	must(t, err)
	p.follow(to("/changes"))
	p.see("#verdict.bad", "broken the glass")
	p.see(".notice", "until 2099-01-01 00:00:00 UTC")
	p.see(".notice", "NO EFFECT in prod")
	p.seeAsText(markup)
	p.audit()
	must(t, e.api.ChangeFreezes().Delete(t.Context(), "sale", metav1.DeleteOptions{}))
	e.pentad("break-glass --end")
	p.follow(to("show=break-glass"))
	p.see("#trail", "delete ChangeFreeze/sale")
	p.wait(`!document.querySelector("#trail").textContent.includes("Application/shop")`)

	p.open("/applications/shop")
	p.follow(to("/approve"), "#confirm")
	p.see(".notice", "dev has approved")
	e.pentad("app approve shop --release 1" + asBob)
	p.see("#verdict.good", "Ready")
}
