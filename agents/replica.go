package agents

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	autoscalingv2 "k8s.io/api/autoscaling/v2"

	"pentad.dev/pentad/agents/agent"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/agents/pods"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
)

const (
	// prepareEvery is how often a replica that has become active tries again to read its state.
	prepareEvery = time.Second
	// stopWithin bounds the last calls of a replica that stops.
	stopWithin = 5 * time.Second
	// copyEvery is how often a replica that stands by reads the state.
	copyEvery = 2 * time.Second
	// emptyFor is how long the Secret may be empty before the active replica is asked to fill it. A dead holder's Lease ends sooner.
	emptyFor = 10 * time.Second
	// enrolWithin bounds the wait for a certificate. The replica then leaves the Lease for enrolPause to the others, which may have a
	// copy of the certificate, a new token or a corrected configuration.
	enrolWithin, enrolPause = 90 * time.Second, 5 * time.Second
	// podIP is the environment variable with the address of the pod that the agent runs in.
	podIP = "POD_IP"
)

// errNoCertificate ends a turn, but not the replica.
var errNoCertificate = errors.New("the agent has no valid certificate")

// Replica is one of the replicas of the agent of a Kubernetes cluster. All of them watch the cluster; the one that holds their Lease is
// active, and writes the cluster's feeds.
type Replica struct {
	config     Config
	log        *slog.Logger
	connection *kubernetes.Connection
	lease      *kubernetes.Lease
	state      *kubernetes.State
	// uncertified is the errNoCertificate of the last turn, or nil.
	uncertified atomic.Pointer[error]
	// autoscalers lists those of the cluster. It is nil if the agent serves no external metrics.
	autoscalers func() []*autoscalingv2.HorizontalPodAutoscaler
}

// NewReplica makes a replica from a configuration with the section kubernetes. It calls nobody.
func NewReplica(config Config, log *slog.Logger) (*Replica, error) {
	connection, err := kubernetes.Connect(*config.Kubernetes, log)
	if err != nil {
		return nil, err
	}
	return newReplica(config, connection, log)
}

func newReplica(config Config, connection *kubernetes.Connection, log *slog.Logger) (*Replica, error) {
	log = log.With("center", config.Center, "cluster", config.Cluster)
	identity, err := kubernetes.Identity(config.DataDir)
	if err != nil {
		return nil, process.Usagef("dataDir: %w", err)
	}
	r := &Replica{
		config: config, log: log.With("replica", identity), connection: connection,
		lease: kubernetes.NewLease(connection, *config.Kubernetes, identity, podsAddress(config), log),
		state: kubernetes.NewState(connection, *config.Kubernetes, config.DataDir, log),
	}
	if config.Listen.ExternalMetrics != "" {
		r.autoscalers = connection.WatchAutoscalers()
	}
	return r, nil
}

// podsAddress returns where the pods of the cluster reach this replica, or "" if they don't.
func podsAddress(config Config) string {
	_, port, err := net.SplitHostPort(config.Listen.Pods)
	if host := os.Getenv(podIP); err == nil && host != "" {
		return net.JoinHostPort(host, port)
	}
	return ""
}

// holds is the Lease; nil: there are no replicas.
func (r *Replica) holds() *kubernetes.Lease {
	if r == nil {
		return nil
	}
	return r.lease
}

// Run watches the cluster, and writes its feeds whenever this replica is the active one, until ctx is done.
func (r *Replica) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return r.connection.Run(ctx) })
	group.Go(func() error {
		for ctx.Err() == nil {
			if err := r.turn(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	return group.Wait()
}

// turn waits until this replica is active, and runs the agent until it no longer is, or ctx is done.
func (r *Replica) turn(ctx context.Context) error {
	closePage, err := r.standby(ctx)
	if err != nil {
		return err
	}
	defer closePage()
	if err := r.checkName(ctx); err != nil {
		return err
	}
	r.log.Info("this replica stands by")
	before, err := r.acquire(ctx)
	if err != nil {
		return nil // ctx is done
	}
	r.log.Info("this replica is active", "transitions", r.lease.Term())
	group, running := errgroup.WithContext(ctx)
	group.Go(func() error { return r.lease.Keep(running) })
	group.Go(func() error {
		config, err := r.prepare(running, before)
		if err != nil || running.Err() != nil {
			return err
		}
		r.uncertified.Store(nil)
		closePage()
		p, err := newProcess(config, r.log, r)
		if err != nil {
			return err
		}
		group.Go(func() error { return r.state.Run(running) })
		return p.Run(running)
	})
	err = group.Wait()
	if errors.Is(err, kubernetes.ErrReplaced) || errors.Is(err, agent.ErrOutbid) && !r.lease.Confirmed() {
		r.log.Warn("this replica isn't active any more", "reason", err)
		return nil
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopWithin)
	defer cancel()
	if saved := r.state.Save(last); saved != nil {
		r.log.Warn("the agent's state isn't saved in the cluster", "error", saved)
	}
	r.lease.Release(last)
	if !errors.Is(err, errNoCertificate) {
		return err
	}
	if ctx.Err() == nil {
		r.uncertified.Store(&err)
		r.log.Error("the agent waits", "error", err)
		backoff.Sleep(ctx, enrolPause)
	}
	return nil
}

// acquire waits for the Lease. Meanwhile it keeps this replica's copy of the state up to date.
func (r *Replica) acquire(ctx context.Context) (before int32, err error) {
	var copying sync.WaitGroup
	defer copying.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.lease.Raise(r.state.Transitions())
	copying.Go(func() {
		began, asked := time.Now(), false
		for backoff.Sleep(ctx, copyEvery) {
			_, err := r.state.Saved(ctx, join.CertificateFile) // the active replica reports a Secret that can't be read
			if err == nil && !asked && r.state.Transitions() == 0 && time.Since(began) > emptyFor {
				r.log.Warn("the agent's Secret is empty: asking the active replica to save its state again")
				asked = r.lease.RestartHolder(ctx) == nil
			}
		}
	})
	return r.lease.Acquire(ctx)
}

// checkName returns an error if the Kubernetes cluster is in the estate under another name. Because this replica then ends before it is
// ready, Kubernetes keeps the replicas that run.
func (r *Replica) checkName(ctx context.Context) error {
	for {
		certificate, err := r.state.Saved(ctx, join.CertificateFile)
		if err == nil || ctx.Err() != nil {
			return sameCluster(certificate, r.config.Cluster)
		}
		r.log.Warn("the agent waits: its state can't be read from the cluster", "error", err)
		select {
		case <-ctx.Done():
		case <-time.After(prepareEvery):
		}
	}
}

// sameCluster returns an error if a certificate is that of another cluster's agent.
func sameCluster(certificate []byte, cluster string) error {
	chain, err := identity.ParseCertificates(certificate)
	if err != nil {
		return nil // there is none yet, or it will be replaced
	}
	id, err := identity.FromCertificate(chain[0])
	if err != nil || id.Role != identity.RoleAgent || id.Name == cluster {
		return nil
	}
	return process.Usagef("this Kubernetes cluster has joined as %[1]q already, and can't be %[2]q too. `pentad cluster upgrade %[1]s` prints the "+
		"manifest that it needs. To rename it, first run `pentad cluster leave %[1]s`, and delete what that prints", id.Name, cluster)
}

// prepare gives the data folder the state of the replica before, and gets a certificate if there is none.
func (r *Replica) prepare(ctx context.Context, before int32) (Config, error) {
	for {
		err := r.state.Take(ctx, before, r.lease.Term())
		if err == nil || ctx.Err() != nil || errors.Is(err, kubernetes.ErrReplaced) {
			return r.enrolled(ctx, err)
		}
		r.log.Warn("the agent waits: its state can't be read from the cluster", "error", err)
		select {
		case <-ctx.Done():
		case <-time.After(prepareEvery):
		}
	}
}

func (r *Replica) enrolled(ctx context.Context, err error) (Config, error) {
	config := r.config
	if err != nil || config.Join == nil {
		return config, err
	}
	// The token works once, but again for the same key: another replica can repeat the request.
	if err = join.Prepare(config.DataDir); err == nil {
		err = r.state.Save(ctx)
	}
	if err == nil {
		config.Certificates, err = r.certificate(ctx)
	}
	if err == nil {
		err = r.state.Save(ctx)
	}
	return config, err
}

// certificate returns the files of a valid certificate, or errNoCertificate with the remedy.
func (r *Replica) certificate(ctx context.Context) (identity.Files, error) {
	ctx, cancel := context.WithTimeout(ctx, enrolWithin)
	defer cancel()
	c := r.config
	files, err := c.Join.Obtain(ctx, c.DataDir, string(identity.RoleAgent)+"/"+c.Cluster, c.joinAddresses(), r.log)
	switch {
	case err == nil:
		return files, nil
	case !c.Join.Attests() && errors.As(err, new(*process.UsageError)):
		cause := err.Error()
		if remedied, ok := errors.AsType[*reason.RemedyError](err); ok { // its remedy is for a VM
			cause = remedied.Cause.Error()
		}
		return files, fmt.Errorf("%w (%s): %s", errNoCertificate, cause, join.Repair(c.Cluster))
	}
	return files, fmt.Errorf("%w: %w", errNoCertificate, err)
}

// ready returns nil if this replica could take over at once. It needs a copy of the certificate for that, so a rollout keeps the old
// replicas until they have put a deleted Secret back.
func (r *Replica) ready() error {
	expires := r.state.Expires()
	if err := r.connection.Ready(); err != nil || r.config.Join == nil || time.Now().Before(expires) {
		return err
	}
	if err := r.uncertified.Load(); err != nil {
		return *err
	}
	if !expires.IsZero() && !r.lease.Confirmed() {
		return nil // it may have a new token, which it can use only after the rollout has stopped the active replica
	}
	return fmt.Errorf("%w in its Secret yet: the log of the replica that holds the Lease %s says why", errNoCertificate, r.lease)
}

// standby opens the admin page of a replica that isn't active.
// Pods that ask this replica for a certificate get it from the active one, and kube-apiserver gets external metrics in the same way.
func (r *Replica) standby(ctx context.Context) (closePage func(), err error) {
	addresses := map[string]string{adminListener: r.config.Listen.Admin}
	if r.config.Listen.Pods != "" {
		addresses[podsListener] = r.config.Listen.Pods
	}
	if r.config.Listen.ExternalMetrics != "" {
		addresses[externalMetricsListener] = r.config.Listen.ExternalMetrics
	}
	listeners, err := process.Listen(addresses)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	page := process.Admin{
		Listener: listeners[adminListener], Metrics: process.NewMetrics(), Ready: r.ready, Log: r.log,
		Status: func() any {
			return Status{Place: r.config.Place, Version: process.Version(), Status: agent.Status{Cluster: r.config.Cluster}, Standby: r.waits()}
		},
	}
	var running sync.WaitGroup
	running.Go(func() {
		if err := page.Run(ctx); err != nil {
			r.log.Error("the admin page has failed", "error", err)
		}
	})
	if listener := listeners[podsListener]; listener != nil {
		running.Go(func() { pods.Forwarder{Listener: listener, Active: r.lease.Active, Log: r.log}.Run(ctx) })
	}
	if listener := listeners[externalMetricsListener]; listener != nil {
		forwarder := pods.Forwarder{Listener: listener, Active: r.activeAt(listener), Log: r.log.With("listener", externalMetricsListener)}
		running.Go(func() { forwarder.Run(ctx) })
	}
	return func() { cancel(); running.Wait() }, nil
}

// waits says what a replica waits for that isn't active.
func (r *Replica) waits() string {
	if err := r.ready(); err != nil {
		return err.Error()
	}
	if r.lease.Confirmed() {
		return "it is about to become active, and waits for its certificate"
	}
	return fmt.Sprintf("another replica holds the Lease %s", r.lease)
}
