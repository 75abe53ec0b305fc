package dev

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/client"
)

// These files in a node have the digests of the archives that were loaded last: Pentad's, and KindConfig.Archive.
const loadedImage, loadedArchive = "/kind/pentad-image", "/kind/pentad-archive"

// joinMembers takes the running clusters from any state to one in which they have joined, and run the sample.
func (s *Site) joinMembers(ctx context.Context) error {
	c, err := s.Client(declareWithin)
	if err != nil {
		return err
	}
	defer c.Close()
	err = step(s.cfg.Out, "loading the image "+s.image.name, func(func(error)) error { return s.members.each(ctx, s.load) })
	if err != nil {
		return err
	}
	if err := s.loadArchive(ctx); err != nil {
		return err
	}
	err = step(s.cfg.Out, "joining the clusters", func(waiting func(error)) error {
		return s.members.each(ctx, func(ctx context.Context, m member) error {
			waiting := func(err error) { waiting(fmt.Errorf("%s: %w", m.spec.Name, err)) }
			if err := until(ctx, waiting, func(ctx context.Context) error { return s.join(ctx, c, m) }); err != nil {
				return err
			}
			if err := until(ctx, waiting, func(ctx context.Context) error { return s.memberReady(ctx, m) }); err != nil {
				return fmt.Errorf("%s: %w\nCheck that no firewall keeps containers from %s, and run the command again. While it waits, see\n"+
					"  kubectl --kubeconfig %s -n %s describe pods", m.spec.Name, err, s.host.Advertise, shellWord(m.Kubeconfig), manifest.Namespace)
			}
			return nil
		})
	})
	if err != nil {
		return err
	}
	if _, err := s.pentad(ctx, "cluster", "contexts"); err != nil {
		return err
	}
	if err := s.installDatabases(ctx, c); err != nil {
		return err
	}
	if err := s.deploySample(ctx, c); err != nil {
		return err
	}
	return s.deployUnits(ctx, c)
}

// loadArchive gives the clusters the images of KindConfig.Archive, unless they have them.
func (s *Site) loadArchive(ctx context.Context) error {
	path := s.cfg.Kind.Archive
	if path == "" {
		return nil
	}
	digest, err := fileDigest(path)
	if err != nil {
		return err
	}

	return step(s.cfg.Out, "loading the images in "+path, func(func(error)) error {
		return s.members.each(ctx, func(ctx context.Context, m member) error {
			return m.unlessMarked(ctx, loadedArchive, digest, func(bool) error { return m.Load(ctx, path) })
		})
	})
}

// unlessMarked calls do, unless a file in the node has the digest, and then writes that file. again says that it had another digest.
func (m member) unlessMarked(ctx context.Context, file, digest string, do func(again bool) error) error {
	marked, err := m.Exec(ctx, "sh", "-c", `touch "$0" && cat "$0"`, file)
	if err != nil || marked == digest {
		return err
	}
	if err := do(marked != ""); err != nil {
		return err
	}
	_, err = m.Exec(ctx, "sh", "-c", `printf %s "$1" >"$0"`, file, digest)
	return err
}

// load gives a cluster the image, unless it has it. A new build has the name of the old one, so load also replaces the pods.
func (s *Site) load(ctx context.Context, m member) error {
	return m.unlessMarked(ctx, loadedImage, s.image.digest, func(again bool) error {
		if err := m.Load(ctx, s.image.path); err != nil || !again {
			return err
		}
		for _, namespace := range []string{manifest.Namespace, storeNamespace, sampleNamespace} {
			if _, err := m.Kubectl(ctx, nil, "delete", "pods", "--all", "--timeout=5m", "--namespace", namespace); err != nil {
				return err
			}
		}
		return nil
	})
}

// join applies the manifest that a cluster needs now, with the commands that an administrator would use.
func (s *Site) join(ctx context.Context, c *client.Client, m member) error {
	name := m.spec.Name
	identities, err := c.Identities(ctx)
	if err != nil {
		return err
	}
	certified := func(identity string) bool {
		return slices.ContainsFunc(identities, func(i client.Identity) bool { return i.Identity == identity && i.Valid })
	}
	installed, err := m.Kubectl(ctx, nil, "get", "namespace", manifest.Namespace, "--ignore-not-found", "--output=name")
	if err != nil {
		return err
	}
	command := []string{"cluster", "join", name, "--center", m.spec.Center, "--export", sampleNamespace, "--deploy"}
	switch {
	case !certified("agent/" + name):
	case installed == "": // the cluster that had joined under this name was deleted, and its Stores keep it from leaving
		command = []string{"cluster", "upgrade", name, "--tokens"}
	case slices.ContainsFunc(manifest.RelayNames(), func(relay string) bool { return !certified("relay/" + name + "/" + relay) }):
		command = []string{"cluster", "upgrade", name, "--relay-tokens"}
	default:
		command = []string{"cluster", "upgrade", name}
	}
	objects, err := s.pentad(ctx, append(command, "--image", s.image.name)...)
	if err != nil {
		return err
	}
	_, err = m.Kubectl(ctx, append(objects, sampleRights...), "apply", "--filename=-")
	return err
}

// pentad runs a command with the estate's kubeconfig, and returns its standard output.
func (s *Site) pentad(ctx context.Context, args ...string) ([]byte, error) {
	var messages bytes.Buffer
	cmd := exec.CommandContext(ctx, s.cfg.Binary, append(args, "--kubeconfig", s.Kubeconfig())...)
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("pentad %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(messages.Bytes()))
	}
	return out, nil
}
