package server

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var updateRoutes = flag.Bool("update-routes", false, "write testdata/routes.txt")

// pinnedPaths has the paths of the released routes, and then paths that only resemble them.
const pinnedPaths = `/pentad/leadership /pentad/status /pentad/switchovers/shop /pentad/drain?center=shop /pentad/backup
	/pentad/reconciliation /pentad/servers /pentad/servers/none /pentad/tokens /pentad/tokens/none /pentad/identities
	/pentad/joining /pentad/invitations/none/a/b /pentad/revocations/none/a/b /pentad/checkup /pentad/log
	/v1/audit /v1/services /v1/services/web.shop /v1/load /v1/stores /v1/stores/shop /v1/shifts/shop /v1/trafficshifts/shop
	/v1/recoveries/shop /v1/recoveryplans /v1/recoveryplans/shop /v1/removals/none /v1/registries /v1/registries/shop
	/v1/entries/shop /v1/applications /v1/applications/shop /v1/loadtests/shop /v1/loadtests/none/heartbeat

	/v1/none /pentad/none /v1/recoveries /pentad/status/ /pentad/backups /pentad/backup/a /pentad//backup /v1/%61udit
	/v1/load/../audit /v1/audit/../load /v1/stores/..%2Faudit /v1/loadtests/a%2Fb/heartbeat /v1/loadtests/../heartbeat
	/v1/loadtests//heartbeat /v1/loadtests/none/heartbeat/`

const (
	pinnedMethods = "GET HEAD POST PUT DELETE"
	pinnedCallers = "team:stranger team:shop-viewer team:shop-editor team:shop-operator pentad:owners:web.shop " +
		"pentad:viewers team:all-operator team:all-admin"
)

// testdata/routes.txt has a column for each of pinnedCallers. A cell has the status, a letter for the text of a refusal,
// and a star if audit.log has the request.
func TestEachCallerGetsThePinnedAnswerFromEachRoute(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	refusal := regexp.MustCompile(`(this|reading) requires [^.]+`)

	var table strings.Builder
	var refusals []string
	for path := range strings.FieldsSeq(pinnedPaths) {
		for method := range strings.FieldsSeq(pinnedMethods) {
			fmt.Fprintf(&table, "%-6s %-30s", method, path)

			for caller := range strings.FieldsSeq(pinnedCallers) {
				id := fmt.Sprintf("pin-%d", table.Len())
				r := e.do(caller, method+" "+path, "?", "Audit-ID", id) // the body is invalid, so nothing changes
				fmt.Fprintf(&table, " %d", r.code)

				if text := refusal.FindString(r.body); r.code == http.StatusForbidden && text != "" {
					if !slices.Contains(refusals, text) {
						refusals = append(refusals, text)
					}
					fmt.Fprintf(&table, "%c", 'a'+slices.Index(refusals, text))
				}
				table.WriteString(id)
			}
			table.WriteString("\n")
		}
	}
	for i, text := range refusals {
		fmt.Fprintf(&table, "%c: %s\n", 'a'+i, text)
	}

	e.stop(0)
	audit, err := os.ReadFile(filepath.Join(e.configs[0].DataDir, auditFile))
	check(t, err)

	ids := regexp.MustCompile(`pin-\d+`)
	stars := map[string]string{}
	for _, id := range ids.FindAllString(string(audit), -1) {
		stars[id] = "*"
	}
	got := ids.ReplaceAllStringFunc(table.String(), func(id string) string { return stars[id] })

	if *updateRoutes {
		check(t, os.WriteFile("testdata/routes.txt", []byte(got), 0o644))
	}
	want, err := os.ReadFile("testdata/routes.txt")
	check(t, err)
	if got != string(want) {
		changed := slices.DeleteFunc(slices.Collect(strings.Lines(got)), func(line string) bool {
			return strings.Contains(string(want), line)
		})
		t.Errorf("these answers differ from testdata/routes.txt:\n%s", strings.Join(changed, ""))
	}
}
