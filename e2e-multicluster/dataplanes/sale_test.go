//go:build linux && e2e

package dataplanes

import (
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
)

// The estate and its few calls are those of `make dev`, so the checks need over a minute.
func TestTheExampleOfASaleWorksOnTheDefaultEstate(t *testing.T) {
	t.Parallel()
	e := &estate{T: t, ctx: t.Context(), binary: executable(t, "PENTAD_BINARY"), data: t.TempDir()}
	example, err := os.ReadFile("../../docs/examples/double-eleven.yaml")
	e.must(err)
	e.site, err = dev.Open(dev.Config{Data: e.path(), Binary: e.binary, Out: io.Discard, Log: slog.New(slog.DiscardHandler)})
	e.must(err)
	t.Cleanup(e.site.Close)
	e.must(e.site.Up(e.ctx))
	e.operator, err = e.site.Client(patience)
	e.must(err)
	t.Cleanup(e.operator.Close)
	begin := func(text string) string {
		policy, shift, _ := strings.Cut(text, "\n---\n")
		e.applyPolicies(policy)
		return approveShift(t, e.operator, shift)
	}
	sale := begin(string(example))
	futile := begin(strings.NewReplacer("assets", "catalog", "double-eleven", "futile", "peak: 600", "peak: 90000").Replace(string(example)))

	if got := awaitShift(t, e.operator, sale, v1alpha1.ShiftInForce); got.Message != "the load is where the spec wants it, and the checks are good" {
		t.Errorf("got %+v, want good checks and no warning", got)
	}
	shown := string(e.printed("shift", "explain", futile, "--kubeconfig", e.site.Kubeconfig()))
	t.Log(shown)
	e.must(matches(shown, `futile: Preparing.*\nWARNING  spec.weights can't apply to catalog.*\nWARNING  the peak doesn't fit(?s:.*)`))
	e.printed("shift", "end", sale, "--kubeconfig", e.site.Kubeconfig())
	awaitShift(t, e.operator, sale, v1alpha1.ShiftDone)
}
