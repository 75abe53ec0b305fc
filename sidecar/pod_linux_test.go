package sidecar

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/internal/foundation/podconfig"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/sidecar/internal/child"
)

// asContainer makes the test's executable the wrapper of the program in its arguments. Its value is the configuration.
const asContainer = "PENTAD_TEST_CONTAINER"

func testPod(cell string, program *podconfig.Program) *inPod {
	settings := podconfig.Settings{Cluster: "k8s", Region: "r", Cell: cell, Service: "shop", Program: program}
	return &inPod{Settings: settings, name: "pod-1", namespace: "ns", ip: "127.0.0.1", wrapper: program != nil, contained: true}
}

// configOf returns the configuration of a pod's process, with the test's addresses and files.
func (u *unit) configOf(p *inPod) Config {
	c := p.config()
	c.Relays, c.DataDir, c.Listen.Admin = u.config.Relays, u.TempDir(), loopback.Address(u)
	c.Pod, c.Certificates = nil, u.issue(identity.RoleWorkload, "cell/"+p.Cell)
	if p.Port != 0 {
		c.Run.Listen = loopback.Address(u)
	}
	return c
}

// start runs the pod's sidecar, or its wrapper with a command.
func (u *unit) start(p *inPod, command ...string) *web {
	ctx, stop := context.WithCancel(context.Background())
	r := &running{unit: u, config: u.configOf(p), stop: stop, done: make(chan struct{})}
	log := slog.New(slog.NewTextHandler(u.Output(), nil))

	go func() {
		defer close(r.done)
		if p.wrapper {
			r.exit, r.err = p.runProgram(ctx, r.config, Program{Command: command}, log)
		} else {
			r.err = p.runSidecar(ctx, r.config, log)
		}
	}()
	u.Cleanup(func() {
		stop()
		<-r.done
	})
	return &web{running: r, address: r.config.Run.Listen}
}

// kubelet returns the status at one of the endpoints for the kubelet, or 0.
func (r *running) kubelet(path string) int {
	response, err := http.Get("http://" + r.config.Listen.Admin + path)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}

func (r *running) awaitKubelet(path string, want int) {
	r.Helper()
	eventually(r, path+" has the wanted status", func() bool { return r.kubelet(path) == want })
}

// application gives a pod a server whose health check fails while sick is true.
func (u *unit) application(p *inPod, sick *atomic.Bool, handler http.HandlerFunc) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" {
			handler(w, r)
		} else if sick.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	u.Cleanup(server.Close)

	p.Port = int32(server.Listener.Addr().(*net.TCPAddr).Port)
	p.Health = &corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: "healthz", Port: intstr.FromInt32(p.Port)}}
}

func TestAPodIsReadyWhenItsGuardPassesRequestsAndStaysSoWithoutServers(t *testing.T) {
	t.Parallel()
	u, p := newUnit(t), testPod(east, nil)
	var sick atomic.Bool
	sick.Store(true)
	u.application(p, &sick, echoAs("pod"))

	w := u.start(p)
	w.awaitKubelet(podconfig.PathStarted, http.StatusOK)
	if got := w.kubelet(podconfig.PathReady); got != http.StatusServiceUnavailable {
		t.Errorf("before the application is healthy, the pod's readiness is %d", got)
	}
	if got := w.kubelet("/debug/pprof/"); got != http.StatusNotFound {
		t.Errorf("other pods get the status %d for profiles", got)
	}

	sick.Store(false)
	w.awaitKubelet(podconfig.PathReady, http.StatusOK)
	if got := w.post("a"); got.body != "pod: a" {
		t.Errorf("got %+v", got)
	}

	u.openIn(west)
	eventually(t, "writes are refused", func() bool { return w.post("b").code == http.StatusMisdirectedRequest })
	u.locked(func() { u.noServers = true })
	eventually(t, "the permit has ended", func() bool {
		response, err := http.Get("http://" + w.config.Listen.Admin + "/status")
		u.must(err)
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		return strings.Contains(string(text), "the permit ends in")
	})
	if got := w.kubelet(podconfig.PathReady); got != http.StatusOK {
		t.Errorf("without servers, the pod's readiness is %d", got)
	}
}

func TestAPodWhoseUnitHasNoStoreIsNotReady(t *testing.T) {
	t.Parallel()
	u, p := newUnit(t), testPod(east, nil)
	u.locked(func() { u.storeless = true })
	u.application(p, new(atomic.Bool), echoAs("pod"))

	w := u.start(p)
	eventually(t, "the guard says why", func() bool {
		return strings.Contains(w.send(nil, http.MethodGet, "/.pentad/ready", nil).body, "no Store")
	})
	if got := w.kubelet(podconfig.PathReady); got != http.StatusServiceUnavailable {
		t.Errorf("the pod's readiness is %d", got)
	}
}

func TestADrainClosesConnectionsAndWaitsForRequestsButRefusesNone(t *testing.T) {
	t.Parallel()
	u, p := newUnit(t), testPod(east, nil)
	arrived, finish := make(chan struct{}), make(chan struct{})
	u.application(p, new(atomic.Bool), func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			close(arrived)
			<-finish
		}
	})
	w := u.start(p).ready()

	closes := func() bool {
		response, err := clientOf(t, false).Post("http://"+w.address, "", nil)
		u.must(err)
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Errorf("a request has got %s", response.Status)
		}
		return response.Close
	}

	slow, drained := make(chan reply), make(chan int, 1)
	go func() { slow <- w.send(nil, http.MethodPost, "/slow", nil) }()
	<-arrived
	go func() { drained <- w.kubelet(podconfig.PathDrain) }()
	eventually(t, "responses close their connections", closes)

	select {
	case <-drained:
		t.Error("the drain has ended during a request")
	case <-time.After(3 * time.Second):
	}
	close(finish)
	if got, status := <-slow, <-drained; got.code != http.StatusOK || status != http.StatusOK {
		t.Errorf("the request has got %+v, and the drain %d", got, status)
	}
	if closes() {
		t.Error("the drain goes on, although the kubelet may only have restarted a container")
	}
}

func TestTheProbesOfAWrappedContainerCountOnlyWhileItsProgramRuns(t *testing.T) {
	t.Parallel()
	u := newUnit(t)
	healthy := filepath.Join(t.TempDir(), "healthy")
	own := &corev1.Probe{ProbeHandler: corev1.ProbeHandler{Exec: &corev1.ExecAction{Command: []string{"test", "-e", healthy}}}}
	w := u.start(testPod(west, &podconfig.Program{When: "active", Readiness: own, Liveness: own}), u.daemon("w1").Command...)

	w.awaitState("another cell is active")
	w.awaitKubelet(podconfig.PathReady, http.StatusOK)
	w.awaitKubelet(podconfig.PathAlive, http.StatusOK)

	u.openIn(west)
	w.awaitKubelet(podconfig.PathReady, http.StatusServiceUnavailable)
	w.awaitKubelet(podconfig.PathAlive, http.StatusServiceUnavailable)

	u.must(os.WriteFile(healthy, nil, 0o600))
	w.awaitKubelet(podconfig.PathReady, http.StatusOK)
	w.awaitKubelet(podconfig.PathAlive, http.StatusOK)
}

func (u *unit) job(cell, ends, script string) *web {
	p := testPod(cell, &podconfig.Program{When: "single", Lease: "job.x", Ends: ends})
	p.name = rand.Text() // each pod has another name
	return u.start(p, u.script(script)...)
}

func TestEachPodOfACronJobRunsInTheActiveCellAndNoneInTheStandby(t *testing.T) {
	t.Parallel()
	u := newUnit(t)
	u.job(west, podconfig.Scheduled, "note standby").wantExit(0)
	u.job(east, podconfig.Scheduled, "note failed; exit 3").wantExit(3)
	u.job(east, podconfig.Scheduled, "note repeated").wantExit(0)

	u.awaitJournal("failed, repeated")
	if lease := u.currentLease(); lease.GetJob() != "ns.job.x" || lease.GetInstance() != "k8s" {
		t.Errorf("the lease is %v", lease)
	}
}

func TestARunThatWasKilledIsRepeatedAndNotSkipped(t *testing.T) {
	t.Parallel()
	u := newUnit(t)
	now := time.Now().UnixMilli()
	u.locked(func() {
		u.lease = &leasepb.Lease{Job: "ns.job.x", Cell: east, Instance: "k8s", Session: "dead", BeganAtUnixMs: now, ChangedAtUnixMs: now}
	})

	u.job(east, podconfig.Scheduled, "note repeated").wantExit(0)
	u.awaitJournal("repeated")
}

func TestAJobNeverSucceedsWithoutHavingRunToItsEnd(t *testing.T) {
	t.Parallel()
	u := newUnit(t)
	interrupted := func(job *web) {
		if _, err := job.result(); !errors.Is(err, ErrInterrupted) {
			t.Errorf("got %v, want an interruption", err)
		}
	}
	start := func(cell, script string) *web {
		return u.start(testPod(cell, &podconfig.Program{When: "single", Lease: "job.x", Ends: podconfig.Once}), u.script(script)...)
	}

	deleted := start(west, "note deleted")
	deleted.awaitState("another cell is active")
	deleted.stop()
	interrupted(deleted)

	waiting, moved := start(west, "note west"), start(east, `trap "exit 0" TERM; note east; sleep 600 & wait`)
	u.awaitJournal("east")
	u.freeze()
	interrupted(moved)

	u.openIn(west)
	waiting.wantExit(0)
	u.awaitJournal("east, west")
}

// runAsContainer is what process 1 of a container does.
func runAsContainer(text string) {
	var config Config
	if err := json.Unmarshal([]byte(text), &config); err != nil {
		panic(err)
	}

	p := testPod(east, &podconfig.Program{When: "single", Lease: "deployment.x"})
	var err error
	if p.contained, err = child.Contain(); err != nil || !p.contained {
		panic(err)
	}
	_ = os.Setenv("WRAPPER", strconv.Itoa(os.Getpid())) // the name is valid

	status, _ := p.runProgram(context.Background(), config, Program{Command: os.Args[1:]}, slog.New(slog.DiscardHandler))
	os.Exit(status)
}

// container runs a script below a wrapper that is process 1. wait returns its status when all processes have ended.
func (u *unit) container(script string) (wait func() int) {
	config, err := json.Marshal(u.configOf(testPod(east, &podconfig.Program{When: "single"})))
	u.must(err)

	cmd := exec.Command("/proc/self/exe", u.script(script)...)
	cmd.Env = append(os.Environ(), asContainer+"="+string(config))
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWPID | syscall.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: os.Geteuid(), HostID: os.Geteuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: os.Getegid(), HostID: os.Getegid(), Size: 1}},
	}
	output, err := cmd.StdoutPipe()
	u.must(err)
	u.must(cmd.Start())
	u.Cleanup(func() { _ = cmd.Process.Kill() })

	return func() int {
		// All processes have inherited the pipe, so it ends with the last of them.
		u.must(output.(*os.File).SetReadDeadline(time.Now().Add(patience)))
		_, err := io.Copy(io.Discard, output)
		u.must(err)
		_ = cmd.Wait() // the status says everything
		return cmd.ProcessState.ExitCode()
	}
}

func TestAContainerEndsWithItsProgramsStatus(t *testing.T) {
	u := newUnitForSingle(t)
	if got := u.container("exit 7")(); got != 7 || u.currentLease().GetSession() != "" {
		t.Errorf("got the status %d and the lease %v", got, u.currentLease())
	}
}

func TestAContainerEndsBeforeItsLeaseIfTheWrapperHangs(t *testing.T) {
	u := newUnitForSingle(t)

	// With the init process stopped too, only process 1 can end the program.
	u.container(`trap "" TERM; note start; kill -STOP $WRAPPER $PPID; setsid sleep 600 & sleep 600`)()
	u.awaitJournal("start")

	const slowTest = time.Second // this test may itself be late to notice the end
	if age := time.Since(time.UnixMilli(u.currentLease().GetChangedAtUnixMs())); age > joblease.Lasts+slowTest {
		t.Errorf("its processes have ended %s after the last renewal", age)
	}
}

func TestALeaseIsNotReleasedWhileOrphansMayRun(t *testing.T) {
	u := newUnitForSingle(t)
	status := u.container(`setsid sleep 600 & kill -KILL $PPID; wait`)()
	if status != 137 || u.currentLease().GetSession() == "" {
		t.Errorf("got the status %d and the lease %v", status, u.currentLease())
	}
}

func TestEnvoyGetsABootstrapForThePod(t *testing.T) {
	for ip, want := range map[string]string{"10.0.0.1": `"0.0.0.0"`, "fd00::1": `"::"`} {
		p, path := testPod(east, nil), filepath.Join(t.TempDir(), "envoy.json")
		p.ip, p.Port, p.Envoy = ip, 8080, podconfig.EnvoyAccess
		if err := p.writeBootstrap(path); err != nil {
			t.Fatal(err)
		}

		text, _ := os.ReadFile(path)
		for _, part := range []string{want, "15500", "15503", podSocket, "shop.ns"} {
			if !strings.Contains(string(text), part) {
				t.Errorf("the bootstrap lacks %s:\n%s", part, text)
			}
		}
		if got := p.config().Run.Listen; got != "127.0.0.1:15503" {
			t.Errorf("the guard listens at %s, where callers could skip the access rules", got)
		}
	}
}

func TestSettingsOfANewerBuildAreRefused(t *testing.T) {
	err := RunPodSidecar(t.Context(), `{"cluster": "a", "cell": "u.c", "service": "s", "later": 1}`, slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), "name a newer one") {
		t.Errorf("got %v", err)
	}
}
