package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"syscall"
	"testing"
	"time"
)

// A supervisor may rotate logs with SIGHUP, and the program that reads a process's log may end before the process.
func TestAProcessOutlivesItsLog(t *testing.T) {
	t.Parallel()

	a := newAdmin(t)
	_, pages := a.prepareServer()
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd := a.command("server", "--config", "server.yaml", "--log-level", "debug")
	cmd.Stderr = write
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	_ = write.Close()
	if _, err := read.Read(make([]byte, 1)); err != nil { // it logs
		t.Fatal(err)
	}
	_ = read.Close()
	a.until("the server serves", func(ctx context.Context) error { return serves(ctx, pages) })
	if err := cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-ended:
		t.Fatalf("the server ended: %v", err)
	case <-time.After(100 * time.Millisecond): // a signal that ends a process does so at once
	}
	if err := serves(t.Context(), pages); err != nil {
		t.Error(err)
	}
}

func serves(ctx context.Context, pages string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+pages+"/readyz", nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	_ = response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("/readyz says %s", response.Status)
	}
	return nil
}
