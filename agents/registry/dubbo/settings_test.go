package dubbo

import (
	"fmt"
	"strings"
	"testing"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/federation/model"
)

// imported returns what an export gets from the catalog for a URL.
func imported(t *testing.T, url string) registry.Entry {
	t.Helper()
	p, err := ParseProvider(url)
	if err != nil || strings.Contains(fmt.Sprint(p), "s3cret") || len(p.Instance.Dubbo) > model.MaxDubboSettings {
		t.Fatalf("got %.200v and %v, want a provider with short settings and without secrets", p, err)
	}
	p.Instance.Metadata = nil
	return registry.Entry{Service: p.Name.String(), Instance: p.Instance}
}

func TestAnExportKeepsPathAndParameters(t *testing.T) {
	got, err := FormatProvider("dubbo", imported(t, "dubbo://10.0.0.1:20880/app/orders?interface=shop.Orders&retries=0&default.timeout=10000"+
		"&resetPassword.timeout=5&token=false&dubbo.tag=grey&mine=a,b&pid=7&timestamp=9&warmup=60&dynamic=true&default.version=1"))
	want := "dubbo://10.0.0.1:20880/app/orders?category=providers&default.timeout=10000&dubbo.tag=grey&dynamic=false&interface=shop.Orders&mine=a,b" +
		"&resetPassword.timeout=5&retries=0&side=provider&timestamp=9&token=false&version=1&warmup=60&weight=100"
	if got != want {
		t.Errorf("got %s and %v, want %s", got, err, want)
	}
}

func TestEqualProvidersShareTheirSettings(t *testing.T) {
	if a, b := imported(t, orders+"?pid=1&timestamp=1&weight=1").Dubbo, imported(t, orders+"?pid=2&timestamp=2").Dubbo; a != b {
		t.Errorf("got %s and %s", a, b)
	}
}

func TestWhatCannotBeCarriedOverIsRefusedByName(t *testing.T) {
	for url, want := range map[string]string{
		orders + "?token=s3cret":                             `"token"`,
		orders + "?default.token=s3cret&my.API-Key=s3cret":   `"default.token, my.API-Key"`,
		"dubbo://u:s3cret@10.0.0.1:1/shop.Orders":            `"password"`,
		"tri://10.0.0.1:1/shop.Orders":                       `protocol "tri"`,
		orders + "?version=2":                                `version "2"`,
		orders + "?prefer.serialization=hessian2,java":       "prefer.serialization",
		orders + "?note=a#b":                                 `"note"`,
		orders + "? category=routers":                        `" category"`,
		orders + "?methods=" + strings.Repeat("x", MaxURL/2): "simplified",
	} {
		entry := imported(t, url)
		entry.Service = "shop.Orders"
		if got, err := FormatProvider("dubbo", entry); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: got %.80s and %v, want an error with %s", url, got, err, want)
		}
	}
}

func FuzzSettings(f *testing.F) {
	f.Add("protocol=dubbo&category=routers&default.enabled=false&pentad-origin=x/y/z&interface=other&default.group=x")
	f.Add("protocol=dubbo&z=1%26category%3Drouters")
	f.Add("protocol=dubbo&path=a%3Fenabled%3Dfalse")
	f.Fuzz(func(t *testing.T, settings string) {
		text, err := FormatProvider("dubbo", registry.Entry{Service: "shop.Orders", Instance: registry.Instance{Host: "10.0.0.1", Port: 1, Dubbo: settings}})
		if got := directory.Parse(text); err == nil &&
			(got.Service != "shop.Orders" || got.ID != "10.0.0.1:1" || got.State != ready || got.Metadata["category"] != "providers") {
			t.Errorf("%s: the settings have changed the entry to %+v", text, got)
		}
	})
}

func FuzzRevision(f *testing.F) {
	f.Add([]byte(`{"services":{"a":{"name":"A","protocol":"dubbo","port":1,"params":{"token":"x"}},"b":{"name":"B","protocol":"dubbo","port":-1},"c":null}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, got := range ParseRevision(data, "dubbo") {
			if got.Service == "" || got.Port <= 0 || Protocol(got.Dubbo) != "dubbo" || strings.Contains(got.Dubbo, "&token=x") {
				t.Errorf("got %+v", got)
			}
		}
	})
}
