//go:build linux

package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/process/backoff"
)

// Kubernetes waits ten times as long before it restarts a container: tests have less patience.
const firstBackoff, maxBackoff = time.Second, 10 * time.Second

// container is one container of a pod, over all its restarts.
type container struct {
	pod  *pod
	spec *corev1.Container
	// log is the path of everything that it has printed.
	log string

	// The pod's mutex guards these.
	state, last    corev1.ContainerState
	ready, started bool
	// over says that it will not be started again.
	over     bool
	restarts int32
	process  *process
}

func newContainer(p *pod, spec *corev1.Container) *container {
	return &container{
		pod: p, spec: spec, state: waiting("ContainerCreating", nil),
		log: filepath.Join(p.node.Dir, "logs", fmt.Sprintf("%s_%s_%s.log", p.spec.Namespace, p.spec.Name, spec.Name)),
	}
}

// refusal is an error that the container's status shows with its reason.
type refusal struct {
	reason string
	error
}

// run starts the process, and starts it again as the policy says. It returns the last exit status.
func (c *container) run(policy corev1.RestartPolicy) int {
	retry := backoff.Backoff{First: firstBackoff, Longest: maxBackoff}
	for {
		began := time.Now()
		code, err := c.once()
		if err != nil {
			var why refusal
			if !errors.As(err, &why) {
				why = refusal{"RunContainerError", err}
			}
			c.update(func() { c.state = waiting(why.reason, why.error) })
			if !sleep(c.pod.ctx, again) {
				return -1
			}
			continue
		}
		if c.pod.ctx.Err() != nil || policy == corev1.RestartPolicyNever || policy == corev1.RestartPolicyOnFailure && code == 0 {
			c.update(func() { c.over = true })
			return code
		}
		if time.Since(began) > maxBackoff {
			retry.Reset()
		}
		pause := retry.Next()
		c.update(func() {
			c.last = c.state
			c.state = waiting("CrashLoopBackOff", fmt.Errorf("back-off %s restarting failed container", pause))
		})
		if !sleep(c.pod.ctx, pause) {
			c.update(func() { c.state, c.over = c.last, true })
			return code
		}
		c.update(func() { c.restarts++ })
	}
}

// once runs one process until it has ended.
func (c *container) once() (code int, err error) {
	process, err := c.start()
	if err != nil {
		return 0, err
	}
	defer process.close()
	began := metav1.Now()
	c.update(func() {
		c.process, c.state = process, corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: began}}
		c.started = c.spec.StartupProbe == nil
		c.ready = c.started && c.spec.ReadinessProbe == nil
	})
	probing, stop := context.WithCancel(context.Background())
	var probes sync.WaitGroup
	unhealthy := make(chan error, 1)
	probes.Go(func() { c.probe(probing, unhealthy) })

	reason := "Completed"
	select {
	case <-process.gone:
	case err := <-unhealthy:
		reason = "Unhealthy: " + err.Error()
		process.end(gracePeriod(c.pod.spec))
	case <-c.pod.ctx.Done():
		c.preStop()
		process.end(c.pod.patience())
	}
	stop()
	probes.Wait()
	if process.code != 0 && reason == "Completed" {
		reason = "Error"
	}
	c.update(func() {
		c.process, c.ready, c.started = nil, false, false
		c.state = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			ExitCode: int32(process.code), Reason: reason, StartedAt: began, FinishedAt: metav1.Now(),
		}}
	})
	return process.code, nil
}

func gracePeriod(p *corev1.Pod) time.Duration {
	if seconds := p.Spec.TerminationGracePeriodSeconds; seconds != nil {
		return time.Duration(*seconds) * time.Second
	}
	return 30 * time.Second
}

// preStop runs what the container wants done before SIGTERM.
func (c *container) preStop() {
	if c.spec.Lifecycle == nil || c.spec.Lifecycle.PreStop == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.pod.patience())
	defer cancel()
	switch hook := c.spec.Lifecycle.PreStop; {
	case hook.Sleep != nil:
		sleep(ctx, time.Duration(hook.Sleep.Seconds)*time.Second)
	case hook.Exec != nil:
		_ = c.exec(ctx, hook.Exec.Command, streams{}) // as in Kubernetes, the container ends in any case
	case hook.HTTPGet != nil:
		_ = c.get(ctx, hook.HTTPGet)
	}
}

// waitStarted waits until a sidecar has started, and reports whether it did before the pod was to end.
func (c *container) waitStarted() bool {
	for {
		c.pod.mu.Lock()
		started := c.started
		c.pod.mu.Unlock()
		if started {
			return true
		}
		if !sleep(c.pod.ctx, probeOften) {
			return false
		}
	}
}

func (c *container) update(change func()) { c.pod.update(change) }

// status needs the pod's mutex.
func (c *container) status() corev1.ContainerStatus {
	started := c.started
	status := corev1.ContainerStatus{
		Name: c.spec.Name, Image: c.spec.Image, ImageID: c.spec.Image, State: c.state, LastTerminationState: c.last,
		Ready: c.ready, Started: &started, RestartCount: c.restarts,
	}
	if c.process != nil {
		status.ContainerID = fmt.Sprintf("process://%d", c.process.cmd.Process.Pid)
	}
	return status
}

// start starts the container's command in a file system and network of its own.
func (c *container) start() (*process, error) {
	image := c.pod.node.Images.find(c.spec.Image)
	if registry, _, _ := strings.Cut(c.spec.Image, "/"); image == nil && strings.HasSuffix(registry, ".invalid") {
		return nil, refusal{"ImagePullBackOff", fmt.Errorf("back-off pulling image %q", c.spec.Image)}
	}
	variables, err := c.environment(c.pod.ctx, image)
	if err != nil {
		return nil, refusal{"CreateContainerConfigError", err}
	}
	command := c.command(image, variables)
	if len(command) == 0 {
		return nil, refusal{"ErrImagePull", fmt.Errorf("image %s was not loaded, and the container has no command of its own", c.spec.Image)}
	}
	user, err := c.user(image)
	if err != nil {
		return nil, refusal{"CreateContainerConfigError", err}
	}
	files, err := c.fileSystem(image)
	if err != nil {
		return nil, refusal{"CreateContainerConfigError", err}
	}
	log, err := os.OpenFile(c.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	box, err := c.pod.net.Beside(c.spec.Name, files.enter)
	if err != nil {
		return nil, err
	}
	process := &process{box: box, environment: variables.list(), folder: c.spec.WorkingDir, user: user, gone: make(chan struct{})}
	if process.folder == "" && image != nil {
		process.folder = image.Folder
	}
	process.cmd, err = process.run(command, func(cmd *exec.Cmd) error {
		cmd.Stdout, cmd.Stderr = log, log
		return nil
	})
	if err != nil {
		box.Close()
		if image == nil && errors.Is(err, os.ErrNotExist) {
			err = fmt.Errorf("image %s was not loaded, and this machine has no such command: %w", c.spec.Image, err)
			if len(c.spec.Command) == 0 { // it needs the image's entrypoint
				return nil, refusal{"ErrImagePull", err}
			}
		}
		return nil, err
	}
	go process.wait()
	return process, nil
}

// user is whom the process runs as.
func (c *container) user(image *Image) (*syscall.Credential, error) {
	user := &syscall.Credential{}
	if image != nil {
		user.Uid, user.Gid = image.User, image.Group
	}
	var nonRoot *bool
	if s := c.pod.spec.Spec.SecurityContext; s != nil {
		set(&user.Uid, s.RunAsUser)
		set(&user.Gid, s.RunAsGroup)
		nonRoot = s.RunAsNonRoot
		for _, group := range s.SupplementalGroups {
			user.Groups = append(user.Groups, uint32(group))
		}
		if s.FSGroup != nil {
			user.Groups = append(user.Groups, uint32(*s.FSGroup))
		}
	}
	if s := c.spec.SecurityContext; s != nil {
		set(&user.Uid, s.RunAsUser)
		set(&user.Gid, s.RunAsGroup)
		if s.RunAsNonRoot != nil {
			nonRoot = s.RunAsNonRoot
		}
	}
	if nonRoot != nil && *nonRoot && user.Uid == 0 {
		return nil, errors.New("container has runAsNonRoot and image will run as root")
	}
	return user, nil
}

func set(id *uint32, to *int64) {
	if to != nil {
		*id = uint32(*to)
	}
}
