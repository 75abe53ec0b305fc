package action

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/clitest"
)

func TestAKindWithoutCommandsGetsItsActionsFromTheDescription(t *testing.T) {
	posted := make(chan string, 1)
	kubeconfig := clitest.ServeAPI(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		posted <- r.URL.Path + " " + string(body)
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"apiVersion":"pentad.dev/v1alpha1","kind":"TrafficShift","metadata":{"name":"sale"},"status":{"phase":"Scheduled"}}`)
	})
	root, out := cli.Assemble(&cobra.Command{Use: "pentad"}, AddTo()...), &bytes.Buffer{}
	root.SetOut(out)
	if err := cli.Execute(t.Context(), root, []string{"trafficshift", "approve", "sale", "--plan-hash", "abc", "--kubeconfig", kubeconfig}); err != nil {
		t.Fatal(err)
	}
	got := <-posted + out.String()
	for _, want := range []string{"/trafficshifts/sale/approve", `"kind":"ShiftDecision"`, `"planHash":"abc"`, "sale: Scheduled"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s in it", got, want)
		}
	}
}
