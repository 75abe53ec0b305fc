package console

import (
	"context"
	"net/url"
	"slices"
	"strconv"

	"github.com/a-h/templ"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/internal/foundation/audit"
)

// waitingPaths has the page of each kind that takes approvals.
var waitingPaths = map[string]string{
	v1alpha1.KindSwitchover: switchoversPath, v1alpha1.KindRecovery: runsPath, v1alpha1.KindRecoveryPlan: plansPath,
	v1alpha1.KindTrafficShift: "/sale/", v1alpha1.KindApplication: "/applications/",
}

func changesScreen() screen {
	return screen{path: "/changes", title: msg("Changes"), pages: map[string]page{"/changes": showChanges}}
}

// trailPart is one page of the audit trail. next is the cursor of the following page, or empty.
type trailPart struct {
	*answers.Audit
	records []audit.Record
	next    string
}

func showChanges(v *view) (templ.Component, error) {
	status := v.contact.status()
	if status == nil {
		return nil, v.contact.err
	}
	query := url.Values{"last": {strconv.Itoa(pageSize)}, "before": {v.Query("after")}, "match": {v.Query("q")}, "only": {v.Query("show")}}
	trail, err := read(v, query.Encode(), func(ctx context.Context, c *client.Client) (t trailPart, err error) {
		if t.Audit, err = c.Audit(ctx, query); err != nil {
			return t, err
		}
		if t.records, err = audit.ParseAll(t.Lines); t.More && len(t.records) > 0 {
			t.next = strconv.FormatUint(t.records[len(t.records)-1].Sequence, 10)
		}
		return t, err
	})
	return changesPage(v, status.Changes, trailCard(v, trail, err)), nil
}

func changesVerdict(v *view, s changecontrol.Summary) (tone, string) {
	switch {
	case slices.ContainsFunc(s.BreakGlass, func(g v1alpha1.BrokenGlass) bool { return v.Now.Before(g.Until.Time) }):
		return bad, v.T("Somebody has broken the glass.")
	case len(s.Waiting) > 0:
		return warn, v.T("An approval waits for a second person.")
	case len(s.Freezes) > 0:
		return warn, v.T("A change freeze is active.")
	}
	return neutral, v.T("No change freeze or break-glass is active, and nothing waits for a second person.")
}
