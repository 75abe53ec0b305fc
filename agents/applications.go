package agents

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/agents/internal/applications"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/agents/kubernetes/apply"
	"pentad.dev/pentad/federation/application/link"
	"pentad.dev/pentad/process"
)

// deployedFile is in the data directory of an agent that has ever run with kubernetes.deploy.
const deployedFile = "deployed"

// runApplications answers the orders of Applications, and the requests of users for the cluster's API server, until ctx ends.
func (p *Process) runApplications(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-p.agent.Begun():
	}
	servers, err := link.NewClient(p.servers(process.Nearest), p.cut.Dialer())
	if err != nil {
		return err
	}
	defer servers.Close()
	courier, applier, err := p.newCourier(servers)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { p.intent.Read(ctx, courier.Apply); return nil })
	group.Go(func() error { return courier.Run(ctx, applier) })
	if p.replica != nil {
		group.Go(func() error {
			proxy, err := p.replica.connection.Proxy(p.config.Cluster)
			if proxy != nil {
				servers.Serve(ctx, proxy)
			}
			return err
		})
	}
	return group.Wait()
}

func (p *Process) newCourier(servers *link.Client) (*applications.Courier, applications.Applier, error) {
	config := applications.Config{Cluster: p.config.Cluster, Fetch: servers.Fetch, Query: p.reporter.Query, Write: p.agent.ReportApplication, Log: p.log}
	marker := filepath.Join(p.config.DataDir, deployedFile)
	if p.replica == nil || !p.config.Kubernetes.Deploy {
		why := "it doesn't run for a Kubernetes cluster: take the cluster out of spec.placement"
		if p.replica != nil {
			why = fmt.Sprintf("the cluster has joined without `pentad cluster join --deploy`, so it deploys nothing: "+
				"apply the manifest that `pentad cluster upgrade %s --deploy` prints", p.config.Cluster)
		}
		_, err := os.Stat(marker)
		courier := applications.New(config)
		return courier, applications.Refuser{Why: why, Deployed: !errors.Is(err, fs.ErrNotExist), Report: courier.Report}, nil
	}
	if err := process.ReplaceFile(marker, []byte("true\n"), 0o600); err != nil {
		p.log.Warn("can't record that this agent deploys", "error", err) // a full disk must not stop discovery
	}
	connection, active := p.replica.connection, p.replica.lease.Confirmed
	shelf, err := kubernetes.NewShelf(connection, *p.config.Kubernetes, active)
	if err != nil {
		return nil, nil, err
	}
	config.Shelf = shelf
	courier := applications.New(config)
	applier, err := apply.New(apply.Config{
		REST: connection.WhileActive(active), Namespace: shelf.Namespace, Content: courier.Content, Report: courier.Report, Log: p.log,
	})
	return courier, applier, err
}
