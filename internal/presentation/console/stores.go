package console

import (
	"cmp"
	"context"
	"slices"

	"github.com/a-h/templ"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/storestate"
)

func storesScreen() screen {
	return screen{path: "/stores", title: msg("Stores"), pages: map[string]page{"/stores": listStores, "/stores/{name}": showStore}}
}

func listStores(v *view) (templ.Component, error) {
	_, _ = objects[*v1alpha1.Store](v) // a change of one renews the read below at once
	found, err := read(v, "", func(ctx context.Context, c *client.Client) (*answers.Stores, error) { return c.StoreStates(ctx) })
	if err != nil {
		return nil, err
	}
	rows := slices.DeleteFunc(slices.Clone(found.Stores), func(s answers.Store) bool {
		problem, _ := storeProblem(s)
		return !v.Matches(s.Name, s.Primary, s.Driver) || v.Query("show") == "problems" && problem == ""
	})
	slices.SortStableFunc(rows, func(a, b answers.Store) int {
		toneA, _ := storeWrites(a)
		toneB, _ := storeWrites(b)
		return cmp.Or(worstFirst(toneA, toneB), worstFirst(lightTone(a.Light), lightTone(b.Light)))
	})
	return storesPage(v, found.Stores, paginate(v, rows)), nil
}

func showStore(v *view) (templ.Component, error) {
	name := v.Param("name")
	if _, err := object[*v1alpha1.Store](v, name); err != nil {
		return nil, err
	}
	found, err := read(v, name, func(ctx context.Context, c *client.Client) (*answers.OneStore, error) { return c.StoreState(ctx, name) })
	if err != nil {
		return nil, err
	}
	return storePage(v, found.Store), nil
}

// storeWrites says whether a store takes writes. It is good only if the primary's keeper reports that.
func storeWrites(s answers.Store) (tone, string) {
	switch o := s.Outage; {
	case hasTwoWriters(s):
		return bad, msg("Data at risk")
	case o != nil && o.Unknown:
		return unknown, msg("Unknown")
	case o != nil && o.Reason != answers.OutageMoving, storestate.FailingPrimary(s) != "":
		return bad, msg("No writes")
	case o != nil, s.State != string(v1alpha1.StoreOpen):
		return busy, s.State
	case s.Driver == v1alpha1.DriverWebhook:
		return neutral, msg("Open")
	case slices.ContainsFunc(s.Members, func(m answers.StoreMember) bool { return m.Center == s.Primary && m.State == answers.MemberOpen }):
		return good, msg("Open")
	}
	return unknown, msg("Unknown")
}

func hasTwoWriters(s answers.Store) bool {
	return s.Outage != nil && s.Outage.Reason == answers.OutageTwoWriters
}

// storeProblem returns the worst thing that the server says about a store.
func storeProblem(s answers.Store) (finding, remedy string) {
	switch {
	case s.Outage != nil:
		return s.Outage.Message, s.Outage.Remedy
	case len(s.Checks) > 0 && s.Checks[0].Light != answers.Green:
		return cmp.Or(s.Checks[0].Member, s.Name) + ": " + s.Checks[0].Finding, s.Checks[0].Remedy
	}
	return s.Degraded, ""
}

func storesVerdict(v *view, all []answers.Store) (tone, string) {
	count, red := map[tone]int{}, 0
	for _, s := range all {
		t, _ := storeWrites(s)
		count[t]++
		if s.Light == answers.Red {
			red++
		}
	}
	switch {
	case slices.ContainsFunc(all, hasTwoWriters):
		return bad, v.T("Data at risk")
	case count[bad]+count[busy] > 0:
		return bad, v.T("No writes in %d of %d stores", count[bad]+count[busy], len(all))
	case count[unknown] > 0:
		return unknown, v.T("The state of %d of %d stores is unknown", count[unknown], len(all))
	case v.contact.leaderless():
		return unknown, v.T("Without a quorum, it is unknown whether the stores take writes")
	case red > 0:
		return warn, v.T("All stores are open, but the precheck is red for %d", red)
	case count[neutral] > 0:
		return neutral, v.T("All stores are open, but no keeper checks %d of them", count[neutral])
	}
	return good, v.T("All stores take writes")
}

func storeMemberTone(m answers.StoreMember) tone {
	switch {
	case m.State == answers.MemberDown:
		return bad
	case !storestate.IsUp(m):
		return unknown
	case (m.Role == answers.RolePrimary) != (m.State == answers.MemberOpen):
		return warn
	}
	return good
}
