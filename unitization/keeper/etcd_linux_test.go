//go:build e2e

package keeper

import (
	"context"
	"fmt"
	"log/slog"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/quorum"
)

// TestKeepersWithEtcd moves a store whose server the keepers don't run. One etcd stands for the cluster, because all members share one log.
func TestKeepersWithEtcd(t *testing.T) {
	suite.Need(t, suite.Command("etcd", "etcd-server"))
	clients, peers := "http://"+loopback.Address(t), "http://"+loopback.Address(t)
	etcd := exec.Command("etcd", "--data-dir", t.TempDir(), "--listen-client-urls", clients, "--advertise-client-urls", clients,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "default="+peers)
	etcd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, etcd.Start())
	t.Cleanup(func() {
		_ = etcd.Process.Kill()
		_ = etcd.Wait()
	})
	members := map[string]*member{}
	for _, name := range []string{"a", "b"} {
		drivers := Drivers{Quorum: &quorum.Config{Endpoint: clients[len("http://"):]}}
		k := &Keeper{config: Config{Store: "orders", Center: name, DataDir: t.TempDir(), Drivers: drivers}, log: slog.New(slog.DiscardHandler)}
		chosen, err := drivers.chosen()
		must(t, err)
		must(t, k.assemble(chosen, nil))
		ended := make(chan error)
		go func() { ended <- k.member.run(t.Context()) }()
		t.Cleanup(func() { must(t, <-ended) })
		members[name] = k.member
	}
	for _, o := range allOrders {
		names := []string{"a", "b"}
		if o.Member == "b" { // the other member waits until the target is open
			names = []string{"b", "a"}
		}
		for _, name := range names {
			m := members[name]
			eventually(t, fmt.Sprint(name, " obeys ", marked(o)), func() error {
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				_, err := m.Carry(ctx, fence.Task{Order: o, Self: name, Driver: "quorum", Members: []fence.Member{{Name: "a"}, {Name: "b"}}})
				return err
			})
		}
		for name, m := range members {
			if role, _ := m.Role(); role.Open != opens(o.At(name)) || role.Token != o.Token {
				t.Fatalf("after %s, member %s has the role %+v", marked(o), name, role)
			}
		}
	}
}
