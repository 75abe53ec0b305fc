package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/clitest"
)

// The server has no audit trail, so each report asks for it until the client's timeout. The commands run with the fake
// clock of synctest, which advances only while they have no open connection.
func TestRecoveryReportWritesANewFileOrPrintsJSON(t *testing.T) {
	kubeconfig := clitest.ServeAPI(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		if !strings.HasSuffix(r.URL.Path, "/recoveries/out") {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"apiVersion":"pentad.dev/v1alpha1","kind":"Recovery","metadata":{"name":"out"},
			"status":{"phase":"Done","objectives":{"rto":"5s"},"figures":{"rto":{"value":"6s","verdict":"Missed","message":"measured"}}}}`)
	})
	t.Chdir(t.TempDir())
	for _, c := range []struct{ args, want string }{
		{"out -o json", `"verdict": "Missed"`},
		{"out", "RTO 6 s, objective of 5 s missed: measured\nRPO unknown, no objective: nothing has been measured\nwrote out.html\n"},
		{"out", "exists"},
		{"out --file again.html", "wrote again.html"},
		{"out --file out.json -o json", "would be HTML"},
		{"other", "pentad recovery list"},
	} {
		synctest.Test(t, func(t *testing.T) {
			root, out := newRoot(), &bytes.Buffer{}
			root.SetOut(out)
			err := cli.Execute(t.Context(), root, append(strings.Fields("recovery report "+c.args), "--kubeconfig", kubeconfig))
			if got := fmt.Sprintf("%serror: %v", out, err); !strings.Contains(got, c.want) {
				t.Errorf("%s: got %q, want %q", c.args, got, c.want)
			}
		})
	}
	if page, err := os.ReadFile("out.html"); !bytes.Contains(page, []byte("objective of 5 s missed")) {
		t.Errorf("got the page %q, %v", page, err)
	}
}
