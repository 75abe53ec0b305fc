package setup

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/tooling/setup"
)

// evidenceWithin is how long the plans' checks may lack evidence. Load reports come every five seconds.
const evidenceWithin = 40 * time.Second

// report tries the gateways, and shows what the plans' checks find. It returns nil only if users are protected.
func (e *estate) report(ctx context.Context) error {
	gateways := e.tryGateways(ctx)

	var findings []answers.PlanFinding
	limited, cancel := context.WithTimeout(ctx, evidenceWithin)
	defer cancel()
	unsettled := e.await(limited, "Checking the recovery plans", func(ctx context.Context) error {
		now, err := e.planFindings(ctx)
		if err != nil {
			return err
		}

		findings, gateways = now, e.tryGateways(ctx)
		if i := slices.IndexFunc(now, func(f answers.PlanFinding) bool { return f.Light != answers.Yellow }); i >= 0 {
			return errors.New(now[i].Finding)
		}
		return nil
	})

	var lines []string
	for _, f := range findings {
		lines = append(lines, fmt.Sprintf("%s: %s: %s", f.Light, cmp.Or(f.Subject, f.Check), f.Finding))
	}
	writeList(e.out, "The plans' checks say (`pentad recovery check` has the remedies):", lines)
	writeList(e.out, "These gateways have not answered from here:", gateways)

	switch {
	case slices.ContainsFunc(findings, func(f answers.PlanFinding) bool { return f.Light == answers.Red }):
		return errors.New("the databases fail over by themselves, but a plan is red: correct that, and run this command again")
	case unsettled != nil || len(gateways) > 0:
		return exit.Errorf(exit.Unknown, "the databases fail over by themselves, but it is unknown whether users would follow: see above")
	}

	fmt.Fprintln(e.out)
	plain.Line(e.out, "Protected. Only a move shows that the other side can serve, so try one:")
	kubeconfig, err := filepath.Abs(e.dir.Kubeconfig())
	plain.Line(e.out, "  export KUBECONFIG=%q", kubeconfig)
	home := e.layout.RegionOf(e.layout.Databases[e.layout.History.Databases[0]].Primary)
	plain.Line(e.out, "  pentad recovery start %s --mode Planned", setup.PlanName(home))
	return err
}

// planFindings returns each finding that isn't green once. It leaves out that a new plan has never run, and that setup declares no
// capacity.
func (e *estate) planFindings(ctx context.Context) (all []answers.PlanFinding, _ error) {
	for _, name := range e.layout.Plans() {
		plan, err := e.RecoveryPlans().Explain(ctx, name)
		if err != nil {
			return nil, err
		}

		for _, f := range plan.Findings {
			expected := f.Light == answers.Yellow &&
				(slices.Contains([]string{"drill", "rto", "calls"}, f.Check) || f.Check == "capacity" && f.Subject == "")
			seen := slices.ContainsFunc(all, func(other answers.PlanFinding) bool {
				return other.Subject == f.Subject && other.Finding == f.Finding
			})
			if f.Light != answers.Green && !expected && !seen {
				all = append(all, f)
			}
		}
	}
	return all, nil
}

// tryGateways sends a request for each application through each of its gateways, and describes those that fail.
func (e *estate) tryGateways(ctx context.Context) (failures []string) {
	for _, name := range e.layout.History.Applications {
		app := e.layout.Applications[name]
		for _, machine := range app.Machines {
			if app.Host == "" {
				continue
			}

			address := net.JoinHostPort(e.layout.Address(machine), strconv.Itoa(e.layout.GatewayPort()))
			if err := e.tryGateway(ctx, address, app.Host, cmp.Or(app.Health, "/")); err != nil {
				failures = append(failures, fmt.Sprintf("%s for %s: %v", address, app.Host, err))
			}
		}
	}
	return failures
}

func (e *estate) tryGateway(ctx context.Context, address, host, path string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()

	scheme := "http://"
	if e.layout.Gateway.Cert != "" {
		scheme = "https://"
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+address+path, nil)
	if err != nil {
		return err
	}
	request.Host = host

	// The request has no secret, and this machine may not trust the CA of the users' certificate.
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{ServerName: host, InsecureSkipVerify: true}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode >= http.StatusInternalServerError {
		return errors.New(response.Status)
	}
	return nil
}
