package kind

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// booted is on the console once systemd runs. Before that, the node's entrypoint sets up cgroups, which a `docker exec` can break. See
// NodeReachedCgroupsReadyRegexp in kind.
const booted = "Reached target"

// Start starts a killed cluster, and returns when its node can run commands. Unlike Up, it doesn't wait for Kubernetes.
func (c *Cluster) Start(ctx context.Context) error {
	if node, err := c.Find(ctx); err != nil || node.Running {
		return err
	}
	if err := c.Driver.do(ctx, "docker", "start", c.Container()); err != nil {
		return err
	}
	started, err := c.Driver.run(ctx, "docker", "container", "inspect", "--format", "{{.State.StartedAt}}", c.Container())
	if err != nil {
		return err
	}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Second / 2) {
		console, err := c.Driver.run(ctx, "docker", "logs", "--since", strings.TrimSpace(started), c.Container())
		if err != nil || strings.Contains(console, booted) {
			return err
		}
	}
	return fmt.Errorf("kind cluster %s has not booted within a minute: see `docker logs %s`", c.Name, c.Container())
}
