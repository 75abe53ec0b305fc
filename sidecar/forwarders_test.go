package sidecar

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/sidecar/primary"
)

func TestASidecarThatStartsCutOffForwardsToTheLastPrimary(t *testing.T) {
	p := newPlace(t, loopback.Address(t))
	database := loopback.Listen(t, loopback.Address(t))
	defer database.Close()
	known := fmt.Sprintf(`{"members":[{"name":"a","address":%q,"keeper":%q}],"token":"1","primary":"a"}`, database.Addr(), loopback.Address(t))
	if err := os.WriteFile(filepath.Join(p.config.DataDir, "store-orders.json"), []byte(known), 0o600); err != nil {
		t.Fatal(err)
	}
	p.config.Stores = []primary.Store{{Name: "orders", Listen: loopback.Address(t)}}
	p.config.Stores[0].Wait.Duration = patience
	p.sidecar()
	go func() {
		if session, err := database.Accept(); err == nil {
			fmt.Fprint(session, "hello")
			_ = session.Close()
		}
	}()
	conn, err := net.Dial("tcp", p.config.Stores[0].Listen)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(patience))
	if got, err := io.ReadAll(conn); string(got) != "hello" {
		t.Errorf("got %q (%v)", got, err)
	}
}
