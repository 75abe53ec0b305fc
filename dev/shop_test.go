package dev

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/process/cut"
)

func TestTheShopSpansRegionsWithFullCenters(t *testing.T) {
	e := &Estate{Regions: []Region{
		{Name: "r", Centers: []Center{{Name: "a", Role: "Full"}}},
		{Name: "s", Centers: []Center{{Name: "b", Role: "Arbiter"}}},
		{Name: "t", Centers: []Center{{Name: "c", Role: "Full"}}},
	}}
	s, err := placeShop(e)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Join([]string{s.Home.Name, s.Standby.Name, s.Other.Name, s.Gateways[0].Name, s.Gateways[1].Name}, " ")
	if want := "wz01.a wz01.c wz02.c gateway-a gateway-c"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if _, err := placeShop(&Estate{Regions: e.Regions[:2]}); err == nil || !strings.Contains(err.Error(), "in 1 region") {
		t.Errorf("one region: got %v", err)
	}
	e.Unitizations = []Unitization{{Name: "mine", Units: []Unit{{Name: "wz02"}}}}
	if _, err := placeShop(e); err == nil || !strings.Contains(err.Error(), "choose others") {
		t.Errorf("a name of the shop: got %v", err)
	}
}

func TestACutHoldsBackOnlyTheGatewayOnItsOtherSide(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	site, err := Open(Config{Data: t.TempDir(), Out: io.Discard, Log: slog.New(slog.DiscardHandler), Shop: &ShopConfig{}})
	must(err)
	defer site.Close()
	shop := site.Shop()
	cell, err := listenPatiently(shop.Home.Address)
	must(err)
	defer cell.Close()
	connect := func(g Gateway) (gateway, inCell net.Conn) {
		gateway, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(g.source)}}).Dial("tcp", shop.Home.link)
		must(err)
		inCell, err = cell.Accept()
		must(err)
		t.Cleanup(func() { _ = errors.Join(gateway.Close(), inCell.Close()) })
		return gateway, inCell
	}
	read := func(conn net.Conn, within time.Duration) error {
		must(conn.SetReadDeadline(time.Now().Add(within)))
		_, err := conn.Read(make([]byte, 1))
		return err
	}
	near, fromNear := connect(shop.Gateways[0])
	far, fromFar := connect(shop.Gateways[1])

	must(site.Cut(cut.Between{From: cut.Selector{Region: shop.Home.Region}}))
	for _, dialer := range site.links.cuts {
		for len(dialer.Cuts()) == 0 {
			time.Sleep(time.Millisecond)
		}
	}
	for _, conn := range []net.Conn{far, near} {
		_, err = conn.Write([]byte("x"))
		must(err)
	}
	must(read(fromNear, time.Minute))
	if err := read(fromFar, 100*time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("across the cut: got %v, want nothing", err)
	}
	must(site.Heal())
	must(read(fromFar, time.Minute))
}
