// Package gateway has the commands that act on a running gateway.
package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/process"
)

// NewCommand returns the command gateway.
func NewCommand() *cobra.Command {
	var at admin
	var quiet, timeout time.Duration
	drain := &cobra.Command{
		Use:   "drain",
		Short: "Take a gateway out of its load balancer, and wait until it can stop without losing a request",
		Long: `Make /.pentad/ready of the gateway or network gateway on this machine answer 503. The gateway keeps serving, and closes each
connection after a response. The command succeeds when no request is in progress, and none has arrived for the time in --quiet-for.
Then stop Envoy, which by itself cuts all requests on SIGTERM.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if quiet <= 0 || timeout <= quiet {
				return process.Usagef("--quiet-for %s: must be above 0s and below --timeout, which is %s", quiet, timeout)
			}
			return at.drain(cmd.Context(), quiet, timeout, cmd.OutOrStdout())
		},
	}
	drain.Flags().DurationVar(&quiet, "quiet-for", 15*time.Second, "how long no request must arrive; longer than the load balancer takes to notice a failed check")
	drain.Flags().DurationVar(&timeout, "timeout", 5*time.Minute, "fail if the gateway still has requests after this time")
	undrain := &cobra.Command{
		Use:   "undrain",
		Short: "Let a drained gateway pass the checks of its load balancer again",
		Args:  cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := at.setHealth(cmd.Context(), "ok"); err != nil {
				return err
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "the gateway no longer drains")
			return err
		},
	}
	cmd := &cobra.Command{Use: "gateway", Short: "Drain the gateway on this machine", Args: cli.ExactArgs()}
	for _, sub := range []*cobra.Command{drain, undrain} {
		sub.Flags().StringVar((*string)(&at), "admin", "127.0.0.1:15000", "the loopback `address` in --admin of the gateway's bootstrap")
		cmd.AddCommand(sub)
	}
	return cmd
}

// admin is the address of Envoy's admin interface.
type admin string

// traffic is what a gateway has counted.
type traffic struct {
	// routed counts all requests but health checks. active counts those in progress, and unsent the bytes that wait for slow callers.
	routed, active, unsent uint64
}

func (a admin) drain(ctx context.Context, quiet, timeout time.Duration, out io.Writer) error {
	before, err := a.setHealth(ctx, "fail")
	if err != nil {
		return err
	}
	began := time.Now()
	last, shown := began, time.Time{}
	for tick := time.Tick(250 * time.Millisecond); ; {
		select {
		case <-ctx.Done():
			return errors.New("interrupted; the gateway keeps draining until pentad gateway undrain")
		case <-tick:
		}
		asked := time.Now()
		now, err := a.traffic(ctx)
		if err != nil {
			return err
		}
		if now.routed != before.routed {
			before, last = now, time.Now()
		}
		silent := max(0, asked.Sub(last))
		state := fmt.Sprintf("requests in progress: %d, bytes to send: %d, no new request for %s", now.active, now.unsent, silent.Truncate(time.Second))
		switch late := time.Since(began) > timeout; {
		case silent >= quiet && now.active+now.unsent == 0:
			_, err := fmt.Fprintf(out, "drained: %s. Stop Envoy now\n", state)
			return err
		case late && silent < quiet:
			return fmt.Errorf("not drained after %s (%s): requests still arrive: let the load balancer check /.pentad/ready, "+
				"or remove the gateway's address from DNS or spec.gateways", timeout, state)
		case late:
			return fmt.Errorf("not drained after %s (%s): raise --timeout, or stop Envoy if these are streams that callers open again", timeout, state)
		case time.Since(shown) >= 5*time.Second:
			shown = time.Now()
			fmt.Fprintln(out, "draining:", state)
		}
	}
}

// setHealth sets the result of health checks, if the Envoy is a gateway. An egress proxy has the same default address.
func (a admin) setHealth(ctx context.Context, result string) (traffic, error) {
	if at, err := netip.ParseAddrPort(string(a)); err != nil || !at.Addr().IsLoopback() {
		return traffic{}, process.Usagef("--admin %q: must be a loopback address with a port, as in 127.0.0.1:15000", a)
	}
	now, err := a.traffic(ctx)
	if err == nil {
		_, err = a.call(ctx, http.MethodPost, "/healthcheck/"+result)
	}
	return now, err
}

func (a admin) traffic(ctx context.Context) (t traffic, _ error) {
	body, err := a.call(ctx, http.MethodGet, "/stats?format=json&filter="+
		url.QueryEscape(`^http\.(network_)?gateway\.(rq_total|downstream_rq_active|downstream_cx_tx_bytes_buffered)$`))
	var page struct {
		Stats []struct {
			Name  string
			Value uint64
		}
	}
	missing := map[string]*uint64{".rq_total": &t.routed, ".downstream_rq_active": &t.active, ".downstream_cx_tx_bytes_buffered": &t.unsent}
	if json.Unmarshal(body, &page) == nil {
		for _, stat := range page.Stats {
			if to := missing[path.Ext(stat.Name)]; to != nil {
				*to = stat.Value
				delete(missing, path.Ext(stat.Name))
			}
		}
	}
	if len(missing) > 0 {
		return t, cmp.Or(err, fmt.Errorf("--admin %s: this is no gateway, or no relay has sent it a listener yet", a))
	}
	return t, nil
}

func (a admin) call(ctx context.Context, method, target string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+string(a)+target, nil)
	if err != nil {
		return nil, err
	}
	response, err := (&http.Client{Timeout: 30 * time.Second}).Do(request)
	if err != nil {
		return nil, fmt.Errorf("--admin %s: %w: run the command beside the gateway, with the address in its bootstrap", a, errors.Unwrap(err))
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("--admin %s: got %s: must be the address in the gateway's bootstrap", a, response.Status)
	}
	return io.ReadAll(io.LimitReader(response.Body, 1<<20))
}
