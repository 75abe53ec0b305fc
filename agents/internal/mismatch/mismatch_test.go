package mismatch

import "testing"

func TestATypoIsShownWithTheNearestNameFirst(t *testing.T) {
	p := Patterns[int]{Field: "services", Place: "it", List: []string{"pay*", "odrers"}}
	selected, others := map[string]int{"payments": 1}, map[string]struct{}{"a": {}, "b": {}, "c": {}, "d": {}, "ORDERS": {}}
	if got, want := p.Explain(selected, others), `services: no service matches "odrers", and it has "ORDERS", "payments", "a", "b", "c" and 1 more`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, want := p.Explain(nil, nil), `services: no service matches "odrers", "pay*", and it has none`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := p.Explain(map[string]int{"odrers": 1, "payroll": 1}, others); got != "" {
		t.Errorf("got %s, want no message", got)
	}
}

func TestOnlyTheFirstWordsOfKeysAreShown(t *testing.T) {
	got := KeyPrefixes("/servces/", []string{"/services/orders/a", "/services/orders/b", "session:secret", "session:a8F3k2:user", "secret"})
	if want := `"/services/orders/…", "session:…", "…"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
