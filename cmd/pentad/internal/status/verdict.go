package status

import (
	"fmt"
	"io"
	"strings"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
)

// writeVerdict writes whether the servers accept writes, which voters are missing, and how many more may be lost.
func writeVerdict(out io.Writer, pages []page) {
	clusters := serverPages(pages).Verdicts()
	for _, v := range clusters {
		of := ""
		if len(clusters) > 1 {
			of = fmt.Sprintf("cluster %s (%s): ", v.Cluster, strings.Join(v.Servers, ", "))
		}
		fmt.Fprintf(out, "control plane: %s%s\n", of, v.Message)
	}
	if len(clusters) > 1 {
		fmt.Fprintln(out, "These servers are not of one estate: one of the clusters is from before a restore, or is a copy. Stop its servers.")
	}
	if len(clusters) > 0 {
		writeStoresVerdict(out, pages)
		writeApplicationsVerdict(out, pages)
		writeRecoveries(out, pages)
		writeActiveLoadTest(out, pages)
		writeChangeControl(out, pages)
		fmt.Fprintln(out)
	}
}

// writeApplicationsVerdict names the Applications that are stalled, or not ready after their rollout.
func writeApplicationsVerdict(out io.Writer, pages []page) {
	knows := bestInformed(pages)
	if knows == nil || len(knows.Applications) == 0 {
		return
	}
	var all []string
	for _, a := range knows.Applications {
		all = append(all, a.Name+" ("+a.Reason+")")
	}
	plain.Line(out, "applications: %d NOT READY: %s: see pentad app list", len(all), plain.Few(all, shownLeft))
}

// writeActiveLoadTest tells responders that some of the load is a test.
func writeActiveLoadTest(out io.Writer, pages []page) {
	if knows := bestInformed(pages); knows != nil && knows.LoadTest != nil {
		t := knows.LoadTest
		plain.Line(out, "load test %s is %s for %s, approved by %s: to stop it, run pentad load-test stop %[1]s",
			t.Name, t.Phase, plain.Few(t.Chain, shownLeft), t.ApprovedBy)
	}
}
