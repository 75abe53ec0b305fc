package dev_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/process"
)

// The test binary can take the place of pentad. Started with a role as its first argument, it takes over its listeners, serves its
// admin page, and does what the file named by STANDIN_<role> says. It is not ready while its configuration file has a neighbor
// with the suffix .unready.
func TestMain(m *testing.M) {
	if len(os.Args) == 4 && os.Args[2] == "--config" {
		if err := standIn(os.Args[1]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	if len(os.Args) == 3 && os.Args[1] == "supervise" {
		os.Exit(superviseUntilKilled(os.Args[2]))
	}
	// With the race detector every process waits for a second before it ends, so the children would seem to stop slowly.
	if err := os.Setenv("GORACE", "atexit_sleep_ms=0"); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

func standIn(role string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	switch os.Getenv("STANDIN_" + role) {
	case "fail":
		return fmt.Errorf("%s fails at once", role)
	case "deaf":
		signal.Ignore(syscall.SIGTERM)
		ctx = context.Background()
	}
	addresses := map[string]string{}
	for name := range strings.SplitSeq(os.Getenv("LISTEN_FDNAMES"), ":") {
		addresses[name] = "" // the parent passes every listener, so none needs an address
	}
	listeners, err := process.Listen(addresses)
	if err != nil {
		return err
	}
	fmt.Printf("%s runs with %d listeners\n", role, len(listeners))
	err = process.Admin{
		Listener: listeners["admin"], Metrics: process.NewMetrics(), Log: slog.Default(),
		Ready: func() error {
			if reason, err := os.ReadFile(os.Args[3] + ".unready"); err == nil {
				return errors.New(string(reason))
			}
			return nil
		},
		Status: func() any { return map[string]any{"role": role, "listeners": len(listeners), "pid": os.Getpid()} },
	}.Run(ctx)
	if note := os.Getenv("STANDIN_NOTES"); note != "" {
		line := fmt.Sprintf("%d %s\n", time.Now().UnixNano(), role)
		_ = os.WriteFile(filepath.Join(note, filepath.Base(os.Args[3])), []byte(line), 0o644)
	}
	return err
}
