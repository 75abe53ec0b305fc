package client

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// frozenServer returns an address at which only the kernel accepts connections.
func frozenServer(t *testing.T) net.Addr {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	return listener.Addr()
}

// clientBehind returns the client of a kubeconfig with the contexts s0, s1 and so on. The last one is live.
func clientBehind(t *testing.T, live *server, before ...net.Addr) *Client {
	t.Helper()
	k := Kubeconfig{User: "ann", CA: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: live.Certificate().Raw})}
	for i, address := range append(before, live.Listener.Addr()) {
		k.Servers = append(k.Servers, KubeconfigServer{Name: fmt.Sprint("s", i), API: address.String()})
	}
	path := filepath.Join(t.TempDir(), "kubeconfig")
	content, err := k.Encode()
	if err := errors.Join(err, os.WriteFile(path, content, 0o600)); err != nil {
		t.Fatal(err)
	}
	c, err := FromKubeconfig(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestChooseServerSkipsFrozenDeadAndLeaderlessServers(t *testing.T) {
	leaderless := newServer(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "[-]federation failed", http.StatusInternalServerError)
	})
	dead := newServer(t, hangUp).Listener.Addr()
	c := clientBehind(t, newServer(t, center), frozenServer(t), frozenServer(t), dead, leaderless.Listener.Addr())
	c.readAttempt = time.Minute
	if got, err := c.ChooseServer(t.Context()); got != "s4" || err != nil {
		t.Errorf("got %q, %v, want s4", got, err)
	}
	if _, err := c.Centers().Get(t.Context(), "hz-a", metav1.GetOptions{}); err != nil {
		t.Errorf("the next call: %v", err)
	}
	if got, err := clientBehind(t, leaderless, dead).ChooseServer(t.Context()); got != "s1" || !errors.Is(err, ErrNoLeader) {
		t.Errorf("got %q, %v, want s1 without a leader", got, err)
	}
}

func TestAWriteDoesNotSpendItsTimeoutOnAFrozenServer(t *testing.T) {
	c := clientBehind(t, newServer(t, center), frozenServer(t))
	c.readAttempt = time.Second
	if _, err := c.Centers().Create(t.Context(), &v1alpha1.Center{}, metav1.CreateOptions{}); err != nil {
		t.Error(err)
	}
}
