//go:build linux && e2e

package failover

import (
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"

	"k8s.io/klog/v2"

	"pentad.dev/pentad/e2e-multicluster/needs"
	"pentad.dev/pentad/process/suite"
)

const (
	binaryVariable = "PENTAD_BINARY"
	// logsVariable names a directory for all logs. If it is set, the benchmark also explains each of Pentad's switchovers.
	logsVariable = "PENTAD_BENCH_LOGS"
	// isolatedVariable is set in the process that isolate starts. It names the directory for all machines.
	isolatedVariable = "PENTAD_BENCH_ISOLATED"
)

// postgresBin has Debian's PostgreSQL 15. The extension of pg_auto_failover is built for it.
const postgresBin = "/usr/lib/postgresql/15/bin/"

var repetitions = flag.Int("repetitions", 3, "how often each event is measured")

func TestMain(m *testing.M) {
	if os.Getenv(isolatedVariable) != "" {
		klog.SetSlogLogger(slog.New(slog.DiscardHandler)) // client-go logs each warning of the API
		os.Exit(m.Run())
	}

	missing := errors.Join(
		suite.Command("ip", "iproute2"), suite.Command("unshare", "util-linux"), suite.Command(postgresBin+"postgres", "postgresql-15"),
	)
	if _, err := os.Stat(os.Getenv(binaryVariable)); err != nil {
		missing = errors.Join(missing, fmt.Errorf("%s must name the pentad executable: %w", binaryVariable, err))
	}
	os.Exit(needs.Unless(needs.Denied(), missing, isolate))
}

// isolate runs this program again in new namespaces, so that no process or shared memory outlives it. The shell is process 1 there, and
// collects orphans: Patroni would take a zombie for a running server.
func isolate() int {
	dir, err := os.MkdirTemp("", "pentad-failover-")
	if err = errors.Join(err, os.Chmod(dir, 0o755)); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		return 1
	}
	defer os.RemoveAll(dir)
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // Ctrl-C ends the child, and this process cleans up

	args := []string{"--net", "--ipc", "--pid", "--mount-proc", "--kill-child", "sh", "-c", `"$@"; exit $?`, "sh"}
	cmd := exec.Command("unshare", append(args, os.Args...)...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), isolatedVariable+"="+dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}

	if err := cmd.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		return 1
	}
	return 0
}
