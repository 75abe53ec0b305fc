package primary

import (
	"strings"
	"testing"
	"time"
)

func TestWrongStoresAreRefusedByField(t *testing.T) {
	for want, change := range map[string]func(*Store){
		"":                            func(*Store) {},
		`stores[1].name: "../x" must`: func(s *Store) { s.Name = "../x" },
		`stores[1].name: "orders" is there twice`:  func(s *Store) { s.Name = "orders" },
		`stores[1].listen: "0.0.0.0:1" must`:       func(s *Store) { s.Listen = "0.0.0.0:1" },
		`stores[1].listen: "127.0.0.1:0" must`:     func(s *Store) { s.Listen = "127.0.0.1:0" },
		`stores[1].listen: "127.0.0.1:1" is there`: func(s *Store) { s.Listen = "127.0.0.1:1" },
		`stores[1].wait: 1h0m0s must`:              func(s *Store) { s.Wait.Duration = time.Hour },
		`stores[1].maxConnections: -1 must`:        func(s *Store) { s.MaxConnections = -1 },
	} {
		stores := []Store{{Name: "orders", Listen: "127.0.0.1:1"}, {Name: "stock", Listen: "[::1]:2"}}
		change(&stores[1])
		if err := Validate(stores); (err == nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if err := Validate(make([]Store, maxStores+1)); err == nil || !strings.Contains(err.Error(), "at most 128") {
		t.Errorf("too many stores: got %v", err)
	}
}
