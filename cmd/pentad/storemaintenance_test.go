package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/clitest"
	"pentad.dev/pentad/crds/answers"
)

func TestTheCommandsForMaintenanceTrustOnlyTheKeeper(t *testing.T) {
	const closed, unknown = answers.MemberClosed, answers.MemberUnknown
	for _, c := range []struct {
		// member, maintenance and check are what the server reports about sh-a, whatever the command does.
		args, member, maintenance, check string
		edits                            bool
		want                             string
	}{
		{"begin", closed, answers.MaintenanceConfirmed, "", true, "end orders --member sh-a`.\nerror: <nil>"},
		{"begin --wait 10ms", closed, answers.MaintenanceRequested, "", true, "Don't work on the database yet"},
		{"begin", closed, "", "keeper", false, "error: member sh-a: the finding"},
		{"begin --member sz-a", closed, "", "", false, `"sz-a" is no member of store orders, which has sh-a`},
		{"begin --member=", closed, "", "", false, "--member: is empty"},
		{"end", closed, "", "", true, "The keeper of sh-a is in charge"},
		{"end --wait 10ms", closed, answers.MaintenanceEnding, "", true, "error: not confirmed within"},
		{"end", closed, answers.MaintenanceConfirmed, "foreign", false, "stop that server first"},
		{"end", unknown, answers.MaintenanceUnknown, "", false, "a server may run there by hand"},
		{"end --force", unknown, answers.MaintenanceUnknown, "", true, "It takes charge when it gets its next order"},
	} {
		state := answers.Store{
			Name: "orders", Members: []answers.StoreMember{{Center: "sh-a", State: c.member}},
			Checks: []answers.StoreCheck{{Member: "sh-a", Name: c.check, Finding: "the finding"}},
		}
		if c.maintenance != "" {
			state.Members[0].Maintenance = &answers.StoreMaintenance{State: c.maintenance}
		}
		var edited atomic.Bool
		kubeconfig := clitest.ServeAPI(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if r.URL.Path == "/v1/stores/orders" {
				_ = json.NewEncoder(w).Encode(answers.OneStore{Store: state})
				return
			}
			edited.CompareAndSwap(false, r.Method == http.MethodPut)
			_, _ = io.WriteString(w, `{"apiVersion":"pentad.dev/v1alpha1","kind":"Store","metadata":{"name":"orders"},"spec":{"members":[{"postgres":{}}]}}`)
		})
		root, out := newRoot(), &bytes.Buffer{}
		root.SetOut(out)
		err := cli.Execute(t.Context(), root, append(strings.Fields("store maintenance "+c.args), "orders", "--kubeconfig", kubeconfig))
		if got := fmt.Sprintf("%serror: %v", out, err); !strings.Contains(got, c.want) || edited.Load() != c.edits {
			t.Errorf("%+v: got an edit %t, and\n%s", c, edited.Load(), got)
		}
	}
}
