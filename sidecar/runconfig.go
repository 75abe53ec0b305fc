package sidecar

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/process"
)

const defaultStopTimeout, maxStopTimeout = 10 * time.Second, 10 * time.Minute

// When says in which instances a program runs.
type When string

const (
	// Always runs the program in every instance, also in a standby cell.
	Always When = "always"
	// Active runs it in every instance of an active cell.
	Active When = "active"
	// Single runs it in one instance of the whole unit, and never in two.
	Single When = "single"
)

// Check returns an error unless the value of a field or flag is a When.
func (w When) Check(field string) error {
	if !slices.Contains([]When{Always, Active, Single}, w) {
		return fmt.Errorf("%s: %q must be always, active or single", field, w)
	}
	return nil
}

// Run is the part of the configuration that describes the program of pentad run. All fields are optional.
type Run struct {
	// When says where the program runs. The default is Always.
	When When `json:"when,omitempty"`
	// Listen is the IP address and port at which callers reach the program through its guard. It needs Target.
	Listen string `json:"listen,omitempty"`
	// Target is the loopback address at which the program listens.
	Target string `json:"target,omitempty"`
	// Health is the path of the program's health check. Without it, the program is healthy when Target accepts connections.
	Health string `json:"health,omitempty"`
	// Host is the host that the health check names.
	Host string `json:"host,omitempty"`
	// Agent is listen.http of the agent at which the instance registers.
	Agent string `json:"agent,omitempty"`
	// Instance names this instance in its cell. The default is the machine's name.
	Instance string `json:"instance,omitempty"`
	// StopTimeout is the time between SIGTERM and SIGKILL. The default is 10s.
	StopTimeout metav1.Duration `json:"stopTimeout,omitzero"`
}

// validate returns an error for each wrong field. r may be nil.
func (r *Run) validate(guard *Guard) error {
	if r == nil {
		return nil
	}

	errs := []error{cmp.Or(r.When, Always).Check("run.when"), r.validateWeb()}
	if guard == nil && (r.Listen != "" || cmp.Or(r.When, Always) != Always) {
		errs = append(errs, errors.New("guard.service: is required with run.listen, and to run a program when active or single"))
	}
	if r.Instance != "" {
		errs = append(errs, joblease.CheckName("run.instance", r.Instance))
	}
	if timeout := r.StopTimeout.Duration; timeout < 0 || timeout > maxStopTimeout {
		errs = append(errs, fmt.Errorf("run.stopTimeout: %s must be above 0s and at most %s", timeout, maxStopTimeout))
	}
	return errors.Join(errs...)
}

func (r *Run) validateWeb() error {
	if r.Listen == "" {
		if r.Target != "" || r.Health != "" || r.Host != "" || r.Agent != "" {
			return errors.New("run.listen: is required with run.target, run.health, run.host and run.agent")
		}
		return nil
	}

	var errs []error
	listen, err := netip.ParseAddrPort(r.Listen)
	if err != nil || listen.Port() == 0 {
		errs = append(errs, fmt.Errorf("run.listen: %q must be an IP address with a port, as in 10.1.0.5:7500", r.Listen))
	}
	if r.When == Single && listen.Addr().IsUnspecified() {
		errs = append(errs, fmt.Errorf("run.listen: %q must have this machine's address, because other instances pass requests to it", r.Listen))
	}

	switch target, err := netip.ParseAddrPort(r.Target); {
	case err != nil || !target.Addr().IsLoopback() || target.Port() == 0:
		errs = append(errs, fmt.Errorf("run.target: %q must be the program's own loopback address and port, as in 127.0.0.1:3000", r.Target))
	case target == listen || listen.Addr().IsUnspecified() && target.Port() == listen.Port():
		errs = append(errs, fmt.Errorf("run.listen: %q includes run.target, at which the program listens: choose another port", r.Listen))
	}

	if _, err := url.ParseRequestURI(r.Health); r.Health != "" && (err != nil || !strings.HasPrefix(r.Health, "/")) {
		errs = append(errs, fmt.Errorf("run.health: %q must be a path, as in /healthz", r.Health))
	}
	if parsed, err := url.Parse("//" + r.Host); err != nil || parsed.Host != r.Host {
		errs = append(errs, fmt.Errorf("run.host: %q must be a host name, as in git.example.com", r.Host))
	}
	if r.Agent != "" {
		errs = append(errs, process.Address("run.agent", r.Agent))
	}
	return errors.Join(errs...)
}

// instanceName returns Instance, or its default.
func (r *Run) instanceName() (string, error) {
	if r.Instance != "" {
		return r.Instance, nil
	}

	host, err := os.Hostname()
	if err == nil {
		err = joblease.CheckName("the machine's name", host)
	}
	if err != nil {
		return "", process.Usagef("run.instance: is required, because of %w", err)
	}
	return host, nil
}
