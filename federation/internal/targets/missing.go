package targets

import (
	"cmp"
	"fmt"
	"slices"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/placement"
)

// missing says that a target cluster lacks an object that the pods of an Application need.
type missing struct {
	application string
	cells       []string
	services    []string
	text        string
}

// missingIn returns what a cluster lacks for the release that a move runs there, or an empty string.
func missingIn(app *v1alpha1.Application, report application.Report) string {
	found := report.Run.Worst()
	if found.Kind != application.Missing || report.Run.Digest != app.Status.LastGood.Digest {
		return ""
	}
	return found.String()
}

// noteMissing records what a target cluster has last reported as missing, or a right that its pods lack.
func (w *Workloads) noteMissing(in placement.Input, need placement.Need, report application.Report) {
	app := in.Application
	if text := cmp.Or(missingIn(app, report), placement.Ungranted(in, need.Cluster)); text != "" {
		w.missing = append(w.missing, missing{
			application: app.Name,
			cells:       need.Cells,
			services:    report.Services,
			text:        fmt.Sprintf("application %s can't start pods in cluster %s: %s", app.Name, need.Cluster, text),
		})
	}
}

// Missing describes the objects that Applications need in the target clusters, and that aren't there.
func (w Workloads) Missing() (all []string) {
	for _, m := range w.missing {
		all = append(all, m.text)
	}
	return all
}

// markMissing makes the rows of an Application's services red where it lacks an object. Without such a row, it adds one.
func (w Workloads) markMissing(rows []answers.TargetCell) []answers.TargetCell {
	for _, m := range w.missing {
		for _, cell := range m.cells {
			affected := func(row answers.TargetCell) bool { return row.Cell == cell && slices.Contains(m.services, row.Service) }
			i := slices.IndexFunc(rows, affected)
			if i < 0 {
				i = len(rows)
				rows = append(rows, answers.TargetCell{Cell: cell, Service: m.application})
			}

			rows[i].Light = answers.Red
			rows[i].Problems = slices.Insert(rows[i].Problems, 0, m.text)
		}
	}
	return rows
}
