package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/a-h/templ"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/interpret"
	"pentad.dev/pentad/unitization/route"
)

func servicesScreen() screen {
	return screen{path: "/services", title: msg("Services"), pages: map[string]page{
		"/services": listServices, "/services/{name}": showService, "/registries": listRegistries, "/key": showKey,
	}}
}

func listServices(v *view) (templ.Component, error) {
	all, err := readServices(v, client.ServiceQuery{}, "") // a search must not hide an outage from the verdict
	if err != nil {
		return nil, err
	}
	query := client.ServiceQuery{Name: strings.ToLower(strings.TrimSpace(v.Query("q"))), Problems: v.Query("show") == "problems"}
	found, err := readServices(v, query, v.Query("after"))
	if err != nil {
		return nil, err
	}
	return servicesPage(v, all, found), nil
}

func readServices(v *view, query client.ServiceQuery, after string) (*answers.Services, error) {
	query.ProblemsFirst = true
	return read(v, fmt.Sprintf("%#v %q", query, after), func(ctx context.Context, c *client.Client) (*answers.Services, error) {
		return c.Services(ctx, query, client.Page{Limit: pageSize, Continue: after})
	})
}

func showService(v *view) (templ.Component, error) {
	name, after := v.Param("name"), v.Query("after")
	found, err := read(v, fmt.Sprintf("%q %q", name, after), func(ctx context.Context, c *client.Client) (*answers.Service, error) {
		return c.Service(ctx, name, client.Page{Limit: pageSize, Continue: after})
	})
	if err != nil {
		return nil, err
	}
	return servicePage(v, found), nil
}

func servicesVerdict(v *view, all *answers.Services) (tone, string) {
	switch n := all.Counts; {
	case n == nil:
		return unknown, v.T("This server is too old to count problems. Choose Problems to list them.")
	case n.Failing > 0:
		return bad, v.T("Calls fail or may fail in %d of %d services", n.Failing, n.Total)
	case n.Troubled > 0:
		return warn, v.T("Problems in %d of %d services", n.Troubled, n.Total)
	case all.Leaderless || len(all.Unknown)+len(all.Relays) > 0:
		return unknown, v.T("No problem is known, but evidence is missing")
	case n.Total == 0:
		return neutral, v.T("No cluster exports a service")
	}
	return good, v.T("No problem is known")
}

func serviceState(v *view, s answers.Summary, about answers.About) (tone, string) {
	switch {
	case s.Severity() > 1:
		return bad, v.T("Calls may fail")
	case s.Vacant:
		return warn, v.T("No instances")
	case s.Severity() > 0:
		return warn, v.T("Needs a look")
	case about.Leaderless || len(about.Unknown) > 0:
		return neutral, v.T("No problem is known")
	}
	return good, v.T("No problem is known")
}

func endpointTone(e answers.Endpoint) tone {
	return cmp.Or(map[string]tone{
		answers.Ready: good, answers.InLane: neutral, answers.InCanary: busy, answers.Draining: busy,
		answers.Demoted: warn, answers.Unused: warn, answers.NotReady: bad,
	}[e.State], unknown)
}

func exportTone(e answers.Export) tone {
	return cmp.Or(map[string]tone{answers.Live: good, answers.Expired: bad}[e.Liveness], unknown)
}

func routeTone(r answers.Route) tone {
	switch {
	case len(r.Tiers) == 0:
		return bad
	case r.Problem != "":
		return warn
	}
	return neutral
}

// tierNames names the clusters of a tier. With shares, it adds their parts of the calls.
func tierNames(v *view, t answers.Tier, shares bool) string {
	var names []string
	for _, target := range t.Targets {
		name := target.Cluster
		if target.ThroughGateways {
			name = v.T("%s (gateways)", name)
		}
		if shares && len(t.Targets) > 1 {
			name += " " + percentage(target.Percent/100)
		}
		names = append(names, name)
	}
	return someNames(v, names)
}

// failingCallsFirst puts the ways on which calls are lost before the others.
func failingCallsFirst(all []answers.Calls) []answers.Calls {
	return sortedByTone(all, func(c answers.Calls) tone {
		if c.Failed+c.Shed+c.Dropped > 0 {
			return bad
		}
		return neutral
	})
}

func listRegistries(v *view) (templ.Component, error) {
	found, err := read(v, "", func(ctx context.Context, c *client.Client) (*answers.Registries, error) {
		return c.Registries().States(ctx)
	})
	if err != nil {
		return nil, err
	}
	var all []registryRow
	for _, r := range found.Registries {
		for _, i := range r.Imports {
			errs := interpret.RegistryErrors(answers.Registry{Name: r.Name, Imports: []answers.RegistryImport{i}})
			all = append(all, registryRow{
				name: r.Name, kind: r.Type, way: v.T("Import into %s", i.Cluster), state: i.State, notes: slices.Concat(errs, i.Collisions, i.Reasons),
				counts: v.T("services %d, instances %d, left out %d", i.Services, i.Instances, i.LeftOut),
			})
		}
		if e := r.Export; e != nil {
			all = append(all, registryRow{
				name: r.Name, kind: r.Type, way: v.T("Export from %s", e.Cluster), state: e.State,
				notes: interpret.RegistryErrors(answers.Registry{Name: r.Name, Export: e}), counts: v.T("entries %d, pending writes %d", e.Entries, e.Pending),
			})
		}
	}
	all = sortedByTone(all, registryRow.tone)
	rows := slices.DeleteFunc(slices.Clone(all), func(r registryRow) bool { return !v.Matches(r.name, r.kind, r.way) })
	return registriesPage(v, all, paginate(v, rows)), nil
}

// registryRow is one import or export.
type registryRow struct {
	name, kind, way, state, counts string
	notes                          []string
}

func (r registryRow) tone() tone {
	return cmp.Or(map[string]tone{
		answers.RegistrySynced: good, answers.RegistryPurged: neutral, answers.RegistryPurging: busy,
		answers.RegistryEmpty: warn, answers.RegistryHeld: warn, answers.RegistryLost: bad, answers.RegistryFailed: bad,
	}[r.state], unknown)
}

func showKey(v *view) (templ.Component, error) {
	watched, err := objects[*v1alpha1.Unitization](v)
	if err != nil {
		return nil, err
	}
	var keyed []v1alpha1.Unitization
	for _, u := range watched {
		if u.Spec.Key != nil {
			keyed = append(keyed, *u)
		}
	}
	owners, refused := interpret.Key(keyed, "", v.Query("q"))
	return keyPage(v, len(keyed) > 0, owners, refused), nil
}

// keyOutages returns the outages that concern the shard of a key.
func keyOutages(v *view, e route.Explanation) []answers.Outage {
	return slices.DeleteFunc(slices.Clone(v.Servers().Outages().List), func(o answers.Outage) bool {
		inside := slices.ContainsFunc(o.Shards, func(s answers.Shards) bool { return s.From <= e.Shard && e.Shard <= s.To })
		return o.Kind != v1alpha1.KindUnitization || o.Name != e.Unitization || len(o.Shards) > 0 && !inside
	})
}
