package etcd

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"pentad.dev/pentad/agents/registry"
)

func TestTheTargetIsTheKeyWithoutPrefixAndId(t *testing.T) {
	for key, want := range map[string]string{"rpc/orders/1": "orders", "rpc/shop/orders/a:1": "shop/orders", "rpc/orders": "", "rpc//1": "", "other/a/1": ""} {
		if got, ok := (layout{prefix: "rpc/"}).service(key); got != want || ok != (want != "") {
			t.Errorf("service(%q) = %q, %v; want %q", key, got, ok, want)
		}
	}
}

func TestMetadataHasTheSimpleFieldsOfAnObject(t *testing.T) {
	got := decode("k", []byte(`{"Op":0,"Addr":"[fd00::1]:90","Metadata":{"a":"x","b":2,"c":true,"d":[1],"pentad-origin":"e/c/r"}}`))
	want := map[string]string{"a": "x", "b": "2", "c": "true"}
	if got.Host != "fd00::1" || got.Port != 90 || !maps.Equal(got.Metadata, want) || got.Origin.String() != "e/c/r" {
		t.Errorf("got %+v", got)
	}
}

func TestAnErrorDoesNotQuoteTheValue(t *testing.T) {
	for _, value := range []string{`hunter2`, `{"Addr":"hunter2"}`, `{"Addr":"a:hunter2"}`, strings.Repeat("hunter2", maxValue)} {
		if got := decode("k", []byte(value)); got.Err == nil || strings.Contains(got.Err.Error(), "hunter2") {
			t.Errorf("%.30s: got the error %v, want one without the value", value, got.Err)
		}
	}
}

func TestAnEntryIsReadAsItWasWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := layout{prefix: rapid.StringMatching(`[a-z/]{0,5}`).Draw(t, "prefix"), self: "e/c/r"}
		want := registry.Entry{Service: rapid.StringMatching(`[a-z][a-z/]{0,9}`).Draw(t, "service"), Instance: registry.Instance{
			Host: rapid.SampledFrom([]string{"127.0.0.1", "fd00::1"}).Draw(t, "host"), Port: rapid.IntRange(1, 65535).Draw(t, "port"),
			Metadata: rapid.MapOf(rapid.StringMatching(`[a-z]{1,3}`), rapid.String()).Draw(t, "metadata"), Origin: registry.Origin{"x/y/z", l.self},
		}}
		value, err := encode(want.Instance)
		got := decode(l.key(want), value)
		service, _ := l.service(got.ID)
		if err != nil || service != want.Service || address(got) != address(want.Instance) ||
			!maps.Equal(got.Metadata, want.Metadata) || !slices.Equal(got.Origin, want.Origin) {
			t.Fatalf("got %q, %+v, %v; want %+v", service, got, err, want)
		}
	})
}

func TestARangeHasExactlyTheKeysWithItsPrefix(t *testing.T) {
	text := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 254, 255}), 0, 3)
	rapid.Check(t, func(t *rapid.T) {
		prefix, key := text.Draw(t, "prefix"), append(text.Draw(t, "key"), 0)
		from, to := keyRange(string(prefix))
		if got := bytes.Compare(from, key) <= 0 && (string(to) == "\x00" || bytes.Compare(key, to) < 0); got != bytes.HasPrefix(key, prefix) {
			t.Fatalf("the range from %v to %v has the key: %v", from, to, got)
		}
	})
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(`{"Op":0,"Addr":"127.0.0.1:80","Metadata":{"a":1e3,"pentad-origin":"e/c/r"}}`))
	f.Fuzz(func(t *testing.T, value []byte) {
		got := decode("k", value)
		if _, has := got.Metadata[registry.OriginKey]; has || got.ID != "k" || got.Port < 0 || got.Port > 65535 {
			t.Fatalf("got %+v", got)
		}
	})
}
