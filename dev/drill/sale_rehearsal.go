package drill

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
	loadreport "pentad.dev/pentad/internal/tooling/loadtest/report"
	"pentad.dev/pentad/unitization/guard"
)

//go:embed rehearsal.yaml
var rehearsalFile string

// A load test that misses the limit is repeated if the machine stalled for rehearsalStalls in all, because a stall sends calls in a burst.
const mostRehearsals, rehearsalStalls = 3, 200 * time.Millisecond

// rehearse runs the load test, and applies the capacity that it has measured.
func (s *sale) rehearse(ctx context.Context) error {
	if len(s.saleConfig.Gateways) == 0 {
		s.recorder.note("there are no gateways: the load enters at a gRPC client, and only guards check the mark")
	}
	from := record.Now()
	s.event("load test")
	for run := 1; ; run++ {
		began := record.Now()
		found, err := s.loadTest(ctx)
		err = errors.Join(err, s.awaitNoTest(ctx))
		s.noteReport(found, from)
		records := s.recorder.saleSince(from)
		stalled := records.Stalled(oracle.Period{From: began, To: record.Now()})
		missed := slices.ContainsFunc(records.Measurements(), func(f oracle.Finding) bool { return f.Violations > 0 })
		switch {
		case missed && stalled >= rehearsalStalls && run < mostRehearsals && ctx.Err() == nil:
			s.recorder.note(fmt.Sprintf("the load test is repeated: it missed the limit or the bottleneck while the machine stalled for %s", short(stalled)))
		case err != nil || s.measured == nil:
			return err
		default:
			return s.persist(ctx, saleWaits, func(ctx context.Context) error { return s.site.DeclareMeasured(ctx, s.client, s.measured) })
		}
	}
}

// rehearsalFor returns the file of the load test for these addresses.
func rehearsalFor(entrances map[string]string) []byte {
	text := []byte(rehearsalFile)
	for _, center := range slices.Sorted(maps.Keys(entrances)) {
		text = fmt.Appendf(text, "  %s: http://%s\n", center, entrances[center])
	}
	return text
}

// loadTest runs `pentad load-test run` as an operator does.
func (s *sale) loadTest(ctx context.Context) (found loadreport.Report, _ error) {
	file := filepath.Join(s.cfg.Data, "rehearsal.yaml")
	self, err := os.Executable()
	if err = errors.Join(err, os.WriteFile(file, rehearsalFor(s.site.Entrances()), 0o644)); err != nil {
		return found, err
	}
	fmt.Fprintf(s.screen, "\n$ pentad load-test run %s\n", file)
	command := exec.CommandContext(ctx, cmp.Or(s.cfg.Binary, self), "load-test", "run", file,
		"--chart", filepath.Join(s.cfg.Data, "rehearsal.svg"), "-o", "json", "--kubeconfig", s.site.Kubeconfig())
	var progress strings.Builder
	command.Stderr = io.MultiWriter(&progress, s.screen)
	out, err := command.Output()
	// With an unknown limit the command fails too, but it prints a report.
	if invalid := json.Unmarshal(out, &found); invalid != nil {
		return found, fmt.Errorf("pentad load-test run: %w: %s", cmp.Or(err, invalid), &progress)
	}
	s.rehearsal = found.Text()
	fmt.Fprintf(s.screen, "\n%s\n", s.rehearsal)
	return found, nil
}

// awaitNoTest waits until data planes are rid of the test, so that the verdict covers that change too.
func (s *sale) awaitNoTest(ctx context.Context) error {
	return s.await(ctx, func() string {
		tests, err := s.client.LoadTests().List(ctx, metav1.ListOptions{})
		if err != nil {
			return err.Error()
		}
		for _, test := range tests.Items {
			if test.Status.Phase != v1alpha1.LoadTestStopped {
				return fmt.Sprintf("load test %s is %s", test.Name, test.Status.Phase)
			}
		}
		return ""
	})
}

// noteReport records the claims of a report. from is when the first run began.
func (s *sale) noteReport(found loadreport.Report, from record.Time) {
	s.measured = nil
	for _, c := range found.Capacities {
		if c.Service == dev.SaleService && c.Capacity != nil {
			s.measured = c.Capacity.Measured
		}
	}
	s.recorder.inSale(func(h *oracle.SaleHistory) {
		r := h.Rehearsal
		r.During = oracle.Period{From: from, To: record.Now()}
		r.Limit, r.Bottleneck, r.Unmeasured = found.Limit, found.Bottleneck, found.Why
		r.PerInstance = float64(cmp.Or(s.measured, &v1alpha1.CapacityMeasurement{}).CallsPerInstance)
	})
}

// readTestWrites reads from the workloads' journals what became of the test's writes.
func (s *sale) readTestWrites(r *oracle.Rehearsal) error {
	journals, err := record.ReadJournals(s.site.Records())
	r.Shadowed = map[int]int{}
	for _, entries := range journals {
		for _, e := range entries {
			switch {
			case !strings.HasPrefix(e.WriteID, oracle.TestWrite):
			case e.What == record.Shadowed:
				r.Shadowed[e.Shard]++
			case e.What == record.Refused && e.Reason == string(guard.MarkMissing):
				r.Unmarked++
			}
		}
	}
	return err
}
