package console

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/a-h/templ"
	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/rollout"
)

// matrixWidth limits the columns of clusters or centers on one page.
const matrixWidth = 10

func applicationsScreen() screen {
	s := screen{path: "/applications", title: msg("Applications"), actions: map[string]action{}}
	s.pages = map[string]page{"/applications": listApplications, "/applications/{name}": showApplication}
	for _, d := range appDecisions() {
		s.actions["/applications/{name}/"+d.action] = action{verb: "create", resource: "applications/" + d.action, prepare: d.prepare}
	}
	return s
}

// appRow is an application with its state. ready counts the clusters that report Ready.
type appRow struct {
	answers.Application
	tone  tone
	word  string
	ready int
}

func (r appRow) toneOf() tone { return r.tone }

func listApplications(v *view) (templ.Component, error) {
	declared, err := objects[*v1alpha1.Application](v)
	if err != nil {
		return nil, err
	}
	found, err := read(v, "", func(ctx context.Context, c *client.Client) (*answers.Applications, error) {
		return c.Applications().States(ctx)
	})
	if err != nil {
		return nil, err
	}
	var all []appRow
	for _, a := range found.Applications {
		o := &v1alpha1.Application{}
		if i, ok := findNamed(declared, a.Name); ok {
			o = declared[i]
		}
		all = append(all, newAppRow(o, a))
	}
	center, show := v.Query("center"), v.Query("show")
	rows := slices.DeleteFunc(sortedByTone(all, appRow.toneOf), func(r appRow) bool {
		return !v.Matches(r.Name) || show == "unready" && r.tone == good || show == "rollouts" && r.Phase == string(v1alpha1.ApplicationRolledOut) ||
			center != "" && !slices.ContainsFunc(r.Clusters, func(c answers.ApplicationCluster) bool { return c.Center == center })
	})
	p := paginate(v, rows)
	first, _ := strconv.Atoi(v.Query("column"))
	return applicationsPage(v, found, all, p, newAppMatrix(p.rows, center, first)), nil
}

// newAppRow calls an application good only if the leader has judged its present spec Ready, and all its clusters report that now.
func newAppRow(o *v1alpha1.Application, a answers.Application) appRow {
	s, clusters := &o.Status, sumClusters(a.Clusters)
	r := appRow{Application: a, ready: clusters.ready, word: cmp.Or(string(s.Phase), msg("Pending"))}
	switch {
	case clusters.tone == bad:
		r.tone, r.word = bad, clusters.worst.State
	case s.Failure != "", s.Phase == v1alpha1.ApplicationPaused:
		r.tone = warn
	case meta.IsStatusConditionTrue(s.Conditions, rollout.Stalled):
		r.tone, r.word = bad, msg("Stalled")
	case s.Rollout != nil && appAfter(o, v1alpha1.ApplicationApprove) != nil:
		r.tone, r.word = warn, msg("Waits for approval")
	case clusters.tone == unknown:
		r.tone, r.word = unknown, msg("Unknown")
	case s.ObservedGeneration != o.Generation:
		r.tone, r.word = busy, msg("Pending")
	case s.Phase != v1alpha1.ApplicationRolledOut:
		r.tone = busy
	case clusters.tone == good && meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionReady):
		r.tone, r.word = good, msg("Ready")
	default:
		r.tone, r.word = warn, msg("Not ready")
	}
	return r
}

func appClusterTone(c answers.ApplicationCluster) tone {
	switch application.Health(c.State) {
	case application.Ready:
		return good
	case application.Failed, application.Refused:
		return bad
	case application.Progressing, answers.ApplicationWaiting, answers.ApplicationRemoving:
		return busy
	case application.Health(application.Missing), application.Health(application.Failing):
		return warn
	}
	return unknown
}

func applicationsVerdict(v *view, all []appRow) (tone, string) {
	switch n := countTones(all, appRow.toneOf); {
	case n[bad] > 0:
		return bad, v.T("Failing or stalled: %d of %d applications", n[bad], len(all))
	case n[unknown] > 0:
		return unknown, v.T("The state of %d of %d applications is unknown", n[unknown], len(all))
	case n[warn] > 0:
		return warn, v.T("An operator should look at %d of %d applications", n[warn], len(all))
	case n[busy] > 0:
		return busy, v.T("Rolling out %d of %d applications", n[busy], len(all))
	}
	return good, v.T("All applications are ready")
}

// appCell sums up an application in some clusters.
type appCell struct {
	worst        answers.ApplicationCluster
	tone         tone
	ready, total int
}

func (cell *appCell) add(c answers.ApplicationCluster) {
	t := appClusterTone(c)
	if cell.total == 0 || t != cell.tone && worstFirst(t, cell.tone) < 0 {
		cell.worst, cell.tone = c, t
	}
	cell.total++
	if t == good {
		cell.ready++
	}
}

func sumClusters(all []answers.ApplicationCluster) (cell appCell) {
	for _, c := range all {
		cell.add(c)
	}
	return cell
}

// appMatrix has a column for each cluster, or for each center if the clusters don't fit.
type appMatrix struct {
	byCenter bool
	// columns are the ones on this page. They begin at the index first, of total.
	columns      []string
	first, total int
}

// newAppMatrix chooses the columns for some rows. If center is set, they are its clusters.
func newAppMatrix(rows []appRow, center string, first int) appMatrix {
	centerOf := map[string]string{}
	for _, r := range rows {
		for _, c := range r.Clusters {
			if center == "" || c.Center == center {
				centerOf[c.Cluster] = c.Center
			}
		}
	}
	m := appMatrix{columns: slices.Sorted(maps.Keys(centerOf)), byCenter: center == "" && len(centerOf) > matrixWidth}
	if m.byCenter {
		m.columns = slices.Compact(slices.Sorted(maps.Values(centerOf)))
	}
	m.total = len(m.columns)
	m.first = max(0, min(first, m.total-1)) / matrixWidth * matrixWidth
	m.columns = firstOf(m.columns[m.first:], matrixWidth)
	return m
}

func (m appMatrix) cells(r appRow) []appCell {
	cells := make([]appCell, len(m.columns))
	for _, c := range r.Clusters {
		name := c.Cluster
		if m.byCenter {
			name = c.Center
		}
		if i, ok := slices.BinarySearch(m.columns, name); ok {
			cells[i].add(c)
		}
	}
	return cells
}

func releaseNumber(n int64) string {
	if n == 0 {
		return "–"
	}
	return "#" + strconv.FormatInt(n, 10)
}
