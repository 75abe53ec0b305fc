//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
)

// Data planes of three workloads get two policies. One changes a cluster, and the other changes routes that also have the owners of shards.
func TestDataPlanesThatRejectAPolicyStillFollowEndpointsAndOwners(t *testing.T) {
	const good, badForShop, badForBank, badForBoth = 10 * time.Minute, 11 * time.Minute, 12 * time.Minute, 13 * time.Minute
	packages := executable(t, "PENTAD_GRPC")
	e := startEstate(t)
	defer e.logTable()
	e.declareUnits()
	shop, bank, mail := e.startSpoiler("shop", badForShop, badForBoth), e.startSpoiler("bank", badForBank, badForBoth), e.startSpoiler("mail")
	e.startProxy("delta", "--sidecar", shop.address)
	e.startProxy("state of the world", "--sidecar", bank.address)
	for _, language := range languages {
		e.program(language, packages, shop.address)
	}
	e.startProgram("Go of the bank", e.command("Go", packages), "--sidecar", bank.address)
	e.startProgram("Go of the mail", e.command("Go", packages), "--sidecar", mail.address)
	e.expect(shardedService, "0", "rz01")
	e.settle("everything started", 0)

	all := []*spoiler{shop, bank, mail}
	for i, step := range []struct {
		during  string
		timeout time.Duration
		by      string // a pattern for the workloads that reject it
		without []*spoiler
		// grpc and envoy say how many streams of these views don't get a policy.
		grpc, envoy string
	}{
		{"the shop rejected the policies", badForShop, "shop", []*spoiler{shop}, fmt.Sprint(len(languages), " of the"), "1 of the"},
		{"the bank rejected them", badForBank, "bank", []*spoiler{bank}, "1 of the", "1 of the"},
		{"both rejected them", badForBoth, "shop|bank", all, "all", "all"},
	} {
		e.applyTimeouts(step.timeout)
		e.expectRejections("grpc", step.grpc, step.by)
		e.expectRejections("envoy", step.envoy, step.by)
		e.replace()
		e.moveShard(int32(i + 1))
		for _, workload := range all {
			want := timeouts{step.timeout, step.timeout}
			if slices.Contains(step.without, workload) {
				want = timeouts{connect: 2 * time.Second}
			}
			workload.expect(want)
		}
		e.settle(step.during, 0)
	}

	e.applyTimeouts(good)
	for _, workload := range all {
		workload.expect(timeouts{good, good})
	}
	e.settle("the policies were corrected", 0)
}

// applyTimeouts sets the timeouts in both policies.
func (e *estate) applyTimeouts(timeout time.Duration) {
	e.Helper()
	value := &metav1.Duration{Duration: timeout}
	for name, timeouts := range map[string]*v1alpha1.Timeouts{service: {Connect: value}, shardedService: {Request: value}} {
		_, err := e.operator.ServicePolicies().Apply(e.ctx, &v1alpha1.ServicePolicy{
			ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.ServicePolicySpec{Service: name, Timeouts: timeouts},
		}, metav1.ApplyOptions{FieldManager: "test"})
		e.must(err)
	}
}

// expectRejections waits until the command line reports both policies for a view, each with a data plane, its resource and its reason.
func (e *estate) expectRejections(view, streams, by string) {
	e.Helper()
	for name, kind := range map[string]string{service: "clusters", shardedService: "routes"} {
		want := regexp.MustCompile(fmt.Sprintf(
			`(?i)service %s: left out for %s streams in the view %s .*\n +\w.* \(.*/(%s)\) refused the %s %[1]s:\w+: \S`, name, streams, view, by, kind))
		until(e.T, "pentad relay clients prints "+want.String(), func() error {
			if got := e.printed("relay", "clients", e.site.Admin(dev.RelayName(center, 1))); !want.Match(got) {
				return fmt.Errorf("got\n%s", got)
			}
			return nil
		})
	}
}
