package kind

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"time"
)

var (
	// ErrNotFound means that no kind cluster has the name.
	ErrNotFound = errors.New("it does not exist")
	// ErrForeign means that a kind cluster has the name, but not the owner's mark.
	ErrForeign = errors.New("it exists already and has another owner")
)

// validName leaves room for "-control-plane" in a DNS label.
var validName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,47}[a-z0-9])?$`)

// completed is a file in a node whose creation was not interrupted.
const completed = "/kind/pentad-completed"

// Cluster describes a kind cluster of one node, which need not exist yet.
type Cluster struct {
	Driver Driver
	// Name is the name by which kind knows the cluster.
	Name string
	// Owner is any text that no other creator of clusters uses, such as the absolute path of a data directory.
	Owner string
	// Number, from 1 to MaxNumber, gives pods the range 10.NUMBER.0.0/16 and Services 10.(100+NUMBER).0.0/16.
	Number int
	// Kubeconfig is the file to which Up writes an administrator's credentials. The user's own kubeconfig is never changed.
	Kubeconfig string
	// NodeImage is kind's default if empty.
	NodeImage string
	// Region and Zone are the node's topology labels. Empty ones are left out.
	Region, Zone string
}

// Container returns the name of the node's container.
func (c *Cluster) Container() string { return c.Name + "-control-plane" }

func (c *Cluster) mark() string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(c.Owner))) }

// Find returns the cluster's node, ErrNotFound or ErrForeign.
func (c *Cluster) Find(ctx context.Context) (Node, error) {
	nodes, err := c.Driver.Nodes(ctx)
	if err != nil {
		return Node{}, err
	}
	return c.among(nodes)
}

func (c *Cluster) among(nodes []Node) (Node, error) {
	for _, node := range nodes {
		if node.Cluster != c.Name {
			continue
		}
		if node.owner != c.mark() {
			return Node{}, fmt.Errorf("kind cluster %s: %w: if nobody needs it, run `kind delete cluster --name %[1]s`", c.Name, ErrForeign)
		}
		return node, nil
	}
	return Node{}, fmt.Errorf("kind cluster %s: %w", c.Name, ErrNotFound)
}

// Up makes the cluster run, and returns when its API server is ready. It creates a missing cluster, starts a killed one, and replaces
// one whose creation was interrupted. After a failure the node stays, for Logs and Delete. Call Connect afterwards.
func (c *Cluster) Up(ctx context.Context) error {
	if _, err := c.Find(ctx); errors.Is(err, ErrNotFound) {
		return c.create(ctx)
	} else if err != nil {
		return err
	}
	if err := c.Start(ctx); err != nil {
		return err
	}
	if out, err := c.Exec(ctx, "sh", "-c", "test -e "+completed+" || printf missing"); err != nil {
		return err
	} else if out == "missing" {
		if err := c.Delete(ctx); err != nil {
			return err
		}
		return c.create(ctx)
	}
	if err := c.waitReady(ctx); err != nil {
		return err
	}
	return c.Driver.do(ctx, "kind", "export", "kubeconfig", "--name", c.Name, "--kubeconfig", c.Kubeconfig)
}

// config returns kind's configuration file.
func (c *Cluster) config() ([]byte, error) {
	switch {
	case !validName.MatchString(c.Name):
		return nil, fmt.Errorf("kind cluster %q: the name must be a DNS label of at most 49 characters", c.Name)
	case c.Number < 1 || c.Number > MaxNumber:
		return nil, fmt.Errorf("kind cluster %s: the number %d of its address ranges must be from 1 to %d", c.Name, c.Number, MaxNumber)
	case c.Owner == "" || c.Kubeconfig == "":
		return nil, fmt.Errorf("kind cluster %s: an owner and a path for its kubeconfig are required", c.Name)
	}
	type object = map[string]any
	labels := object{}
	for name, value := range map[string]string{"region": c.Region, "zone": c.Zone} {
		if value != "" {
			labels["topology.kubernetes.io/"+name] = value
		}
	}
	mark := object{"hostPath": "/dev/null", "containerPath": fmt.Sprintf("%s/%s/%d", marks, c.mark(), c.Number), "readOnly": true}
	return json.Marshal(object{
		"kind": "Cluster", "apiVersion": "kind.x-k8s.io/v1alpha4",
		"nodes":      []object{{"role": "control-plane", "image": c.NodeImage, "labels": labels, "extraMounts": []object{mark}}},
		"networking": object{"podSubnet": c.Pods(), "serviceSubnet": c.Services()},
	})
}

func (c *Cluster) create(ctx context.Context) error {
	config, err := c.config()
	if err != nil {
		return err
	}
	file := c.Kubeconfig + "." + c.Name + ".json"
	if err := os.WriteFile(file, config, 0o600); err != nil {
		return err
	}
	defer os.Remove(file)
	// Without --retain, a kind that loses a race for the name deletes the winner's cluster.
	if err := c.Driver.do(ctx, "kind", "create", "cluster", "--retain", "--name", c.Name, "--config", file, "--kubeconfig", c.Kubeconfig); err != nil {
		return fmt.Errorf("%w\nFor common causes, such as low inotify limits, see https://kind.sigs.k8s.io/docs/user/known-issues", err)
	}
	// kind's own --wait polls without a pause, and only warns when its time is over.
	if _, err := c.Exec(ctx, "kubectl", "wait", "--for=condition=Ready", "--timeout=5m", "node/"+c.Container()); err != nil {
		return err
	}
	_, err = c.Exec(ctx, "touch", completed)
	return err
}

func (c *Cluster) waitReady(ctx context.Context) error {
	for end := time.Now().Add(5 * time.Minute); ; time.Sleep(time.Second) {
		_, err := c.Exec(ctx, "kubectl", "get", "--raw=/readyz", "--request-timeout=10s")
		if err == nil || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}

// Exec runs a command in the node, and returns its standard output.
func (c *Cluster) Exec(ctx context.Context, command ...string) (string, error) {
	return c.Driver.run(ctx, "docker", append([]string{"exec", c.Container()}, command...)...)
}

// Kubectl runs the node's own kubectl as an administrator, so that this machine needs none.
func (c *Cluster) Kubectl(ctx context.Context, input []byte, args ...string) (string, error) {
	return execute(ctx, input, "docker", append([]string{"exec", "--interactive", c.Container(), "kubectl"}, args...)...)
}

// Load gives the cluster the images of an archive. It needs only the cluster's name.
func (c *Cluster) Load(ctx context.Context, archive string) error {
	return c.Driver.do(ctx, "kind", "load", "image-archive", "--name", c.Name, "--", archive)
}

// Kill ends all processes of the cluster at once, if it runs. Its data stays. Call Connect afterwards.
func (c *Cluster) Kill(ctx context.Context) error {
	if node, err := c.Find(ctx); err != nil || !node.Running {
		return err
	}
	return c.Driver.do(ctx, "docker", "kill", c.Container())
}

// Delete removes the cluster and its data, if it exists. It returns ErrForeign for another owner's cluster.
func (c *Cluster) Delete(ctx context.Context) error {
	if _, err := c.Find(ctx); errors.Is(err, ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	// kind would also lock and edit a kubeconfig, which fails if clusters that share it are deleted together.
	return c.Driver.do(ctx, "docker", "rm", "--force", "--volumes", c.Container())
}
