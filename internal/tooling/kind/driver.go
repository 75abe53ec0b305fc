// Package kind drives the programs kind (https://kind.sigs.k8s.io) and docker, for `pentad dev` and for tests.
//
// It keeps no state: Docker knows which clusters exist, who owns them and which address ranges they have. kind can't label a
// container, and a stopped container runs no commands, so the owner's mark is the path of a mount. The mark exists exactly as long
// as the container does. Only a cluster's owner can start, kill or delete it.
package kind

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"strconv"
	"strings"
	"time"
)

const (
	// network is the Docker network of all nodes.
	network = "kind"
	// clusterLabel is the label in which kind records the cluster of a container.
	clusterLabel = "io.x-k8s.kind.cluster"
	// marks is the directory in a node that has the mount OWNER/NUMBER.
	marks = "/pentad-owner"
)

// Driver runs kind and docker. The zero value is ready to use, also concurrently.
type Driver struct {
	// Command, if set, runs the programs that need no input.
	Command func(ctx context.Context, program string, args ...string) (string, error)
}

func (d Driver) run(ctx context.Context, program string, args ...string) (string, error) {
	if d.Command != nil {
		return d.Command(ctx, program, args...)
	}
	return execute(ctx, nil, program, args...)
}

func (d Driver) do(ctx context.Context, program string, args ...string) error {
	_, err := d.run(ctx, program, args...)
	return err
}

func execute(ctx context.Context, input []byte, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	// These variables would make kind put its nodes where this package doesn't look.
	cmd.Env = append(os.Environ(), "KIND_EXPERIMENTAL_PROVIDER=", "KIND_EXPERIMENTAL_DOCKER_NETWORK=")
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(input), &out, &errs
	cmd.WaitDelay = 5 * time.Second // children of a killed program may keep its output open
	cmd.SysProcAttr = childAttributes()
	if err := cmd.Run(); err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return out.String(), fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, bytes.TrimSpace(errs.Bytes()))
	}
	return out.String(), nil
}

// Check returns an error with its remedy unless kind and Docker work.
func (d Driver) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := d.do(ctx, "docker", "--version"); err != nil {
		return fmt.Errorf("install Docker (https://docs.docker.com/get-docker): %w", err)
	}
	if err := d.do(ctx, "kind", "version"); err != nil {
		return fmt.Errorf("install kind (https://kind.sigs.k8s.io): %w", err)
	}
	if err := d.do(ctx, "docker", "ps", "--quiet"); err != nil {
		return fmt.Errorf("start Docker, and check that this user may use it: %w", err)
	}
	return nil
}

// Node is a container of any kind cluster, including clusters that Pentad did not create.
type Node struct {
	// Cluster is the name by which kind knows the cluster.
	Cluster string
	// Number is Cluster.Number, or 0 if this package did not create the cluster.
	Number  int
	Running bool
	// Address is on Docker's network. A stopped node has none, and may get another one when it starts.
	Address string

	owner, image string
}

// nodeFormat makes `docker inspect` print a container as a line of JSON.
const nodeFormat = `{"Cluster": {{json (index .Config.Labels "` + clusterLabel + `")}}, "Running": {{.State.Running}},` +
	` "Image": {{json .Image}}, "Mounts": {{json .Mounts}}, "Networks": {{json .NetworkSettings.Networks}}}`

// Nodes returns the nodes of all kind clusters.
func (d Driver) Nodes(ctx context.Context) ([]Node, error) {
	for {
		ids, err := d.run(ctx, "docker", "ps", "--all", "--quiet", "--filter", "label="+clusterLabel)
		if err != nil || strings.TrimSpace(ids) == "" {
			return nil, err
		}
		out, err := d.run(ctx, "docker", append([]string{"container", "inspect", "--format", nodeFormat}, strings.Fields(ids)...)...)
		if err == nil {
			return parseNodes(out)
		}
		if !strings.Contains(err.Error(), "No such container") { // else one was deleted meanwhile
			return nil, err
		}
	}
}

func parseNodes(out string) ([]Node, error) {
	var nodes []Node
	for line := range strings.Lines(out) {
		var container struct {
			Cluster, Image string
			Running        bool
			Mounts         []struct{ Destination string }
			Networks       map[string]struct{ IPAddress string }
		}
		if err := json.Unmarshal([]byte(line), &container); err != nil {
			return nil, fmt.Errorf("read the output of docker inspect: %w", err)
		}
		node := Node{Cluster: container.Cluster, Running: container.Running, Address: container.Networks[network].IPAddress, image: container.Image}
		for _, mount := range container.Mounts {
			mark, marked := strings.CutPrefix(mount.Destination, marks+"/")
			if number, err := strconv.Atoi(path.Base(mark)); marked && err == nil {
				node.owner, node.Number = path.Dir(mark), number
			}
		}
		nodes = append(nodes, node)
	}
	return nodes, nil
}
