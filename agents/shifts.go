package agents

import (
	"net"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/agents/autoscaling"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/agents/queries"
	"pentad.dev/pentad/agents/shifts"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/outbound"
)

// addShifts creates the parts that serve the planned load of TrafficShifts, and report about them.
func (p *Process) addShifts(metrics prometheus.Registerer) {
	p.shifts = shifts.NewRunning(p.log)
	load := autoscaling.Load{Cluster: p.config.Cluster, Center: p.config.Center, Shifts: p.shifts.All, Feeds: p.agent.Feeds()}
	metrics.MustRegister(load)
	runner := queries.Runner{Center: p.config.Center, Config: p.config.Prometheus, File: p.config.PrometheusFile, Network: outbound.System()}
	p.reporter = &shifts.Reporter{Running: p.shifts, Query: runner.Run, Report: p.agent.ReportShift, Log: p.log}
	if p.replica == nil {
		return
	}
	p.apiService = &kubernetes.APIService{
		Connection: p.replica.connection, Config: *p.config.Kubernetes, Authorities: p.identity.Authorities, Active: p.replica.lease.Confirmed, Log: p.log,
	}
	if listener := p.listeners[externalMetricsListener]; listener != nil {
		p.apiService.Port = listener.Addr().(*net.TCPAddr).Port
		p.externalMetrics = &autoscaling.API{Load: load, Listener: listener, TLS: p.identity.Open(), Verify: p.apiService.Verify, Log: p.log}
		p.reporter.Limits = func(shift *modelpb.Shift) []*modelpb.ScalingLimit {
			return autoscaling.Limits(autoscaling.Planned(p.config.Center, shift), p.replica.autoscalers())
		}
	}
}

// activeAt returns a function that returns the address of the active replica, with the port of a listener of this replica. All replicas
// have the same ports.
func (r *Replica) activeAt(listener net.Listener) func() (string, error) {
	return func() (string, error) {
		address, err := r.lease.Active()
		if err != nil {
			return "", err
		}
		host, _, err := net.SplitHostPort(address)
		return net.JoinHostPort(host, strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)), err
	}
}
