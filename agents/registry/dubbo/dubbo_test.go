package dubbo

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	ready    = modelpb.EndpointState_ENDPOINT_STATE_READY
	draining = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	orders   = "dubbo://10.0.0.1:20880/shop.Orders"
)

var directory = Directory{Interface: "shop.Orders", Protocol: "dubbo"}

func TestAURLGivesNameStateAndWeight(t *testing.T) {
	for _, c := range []struct {
		url, name string
		state     modelpb.EndpointState
		weight    uint32
	}{
		{orders, "shop.Orders", ready, 100},
		{orders + "?group=eu&version=2.0&weight=7", "eu/shop.Orders:2.0", ready, 7},
		{orders + "?default.group=eu&default.version=1&version=2&default.weight=3", "eu/shop.Orders:2", ready, 3},
		{"dubbo://admin:secret@[fd00::1]:20880/context/other?interface=shop.Orders", "shop.Orders", ready, 100},
		{orders + "?weight=0", "shop.Orders", draining, 0},
		{orders + "?weight=-1", "shop.Orders", draining, 0},
		{orders + "?enabled=false", "shop.Orders", draining, 100},
		{orders + "?disabled=TRUE", "shop.Orders", draining, 100},
	} {
		got := directory.Parse(c.url)
		if got.Err != nil || got.Service != c.name || got.State != c.state || got.Weight != c.weight || got.Port != 20880 {
			t.Errorf("%s: got %+v, want %s, %s and the weight %d", c.url, got, c.name, c.state, c.weight)
		}
	}
}

func TestABadURLIsReportedWithoutItsSecrets(t *testing.T) {
	for url, want := range map[string]string{
		"secret":                                     "not a provider's URL",
		"dubbo://u:secret@10.0.0.1/shop.Orders":      "host:port",
		orders + "?weight=much&token=secret":         `weight "much"`,
		orders + "?version=a/b":                      "ambiguous",
		orders + "?interface=shop.Payments":          "listed under",
		orders + "?x=" + strings.Repeat("x", MaxURL): "at most 65536",
		"tri://10.0.0.1:50051/shop.Orders?x=secret":  `protocol "tri"`,
	} {
		got := directory.Parse(url)
		if got.Err == nil || !strings.Contains(got.Err.Error(), want) || strings.Contains(got.Err.Error()+got.ID, "secret") {
			t.Errorf("%.80s: got %v, want an error with %q", url, got.Err, want)
		}
	}
}

func TestGroupsAndVersionsAreDifferentServices(t *testing.T) {
	got := directory.Services([]string{orders + "?version=1", orders + "?version=2", orders + "?version=2&group=eu"})
	if want := []string{"eu/shop.Orders:2", "shop.Orders:1", "shop.Orders:2"}; !slices.Equal(slices.Sorted(maps.Keys(got)), want) {
		t.Errorf("got %v, want the services %v", got, want)
	}
}

func TestAProviderWithSeveralURLsIsOneInstance(t *testing.T) {
	got := directory.Services([]string{
		orders + "?timestamp=9&enabled=false", orders + "?timestamp=10&weight=5", "tri://10.0.0.1:50051/shop.Orders?timestamp=10",
	})["shop.Orders"]
	if len(got) != 1 || got[0].Weight != 5 || got[0].State != ready {
		t.Errorf("got %+v, want only the newer URL of the protocol dubbo", got)
	}
}

func TestOurEntryDoesNotHideANativeOneAtTheSameAddress(t *testing.T) {
	if got := directory.Services([]string{orders, orders + "?pentad-origin=a/b/c"})["shop.Orders"]; len(got) != 2 {
		t.Errorf("got %+v, want both", got)
	}
}

func TestLabelsDoNotBecomeSettingsOfConsumers(t *testing.T) {
	got, err := FormatProvider("dubbo", registry.Entry{Service: "shop.Orders:1", Instance: registry.Instance{
		Host: "10.0.0.1", Port: 20880, Weight: 100, Origin: registry.Origin{"a/b/c"}, Metadata: map[string]string{"version": "2&mock=force:throw"},
	}})
	want := orders + "?category=providers&dynamic=false&interface=shop.Orders&pentad-label.version=2%26mock%3Dforce%3Athrow" +
		"&pentad-origin=a%2Fb%2Fc&side=provider&version=1&weight=100"
	if got != want {
		t.Errorf("got %s and %v, want %s", got, err, want)
	}
}

func TestNamesThatAURLCannotHoldAreRefused(t *testing.T) {
	for _, name := range []string{"", "..", "/a", "a:", "a:1&mock=x", "*", "a b", "a?b"} {
		if got, err := FormatProvider("dubbo", registry.Entry{Service: name, Instance: registry.Instance{Host: "10.0.0.1", Port: 1}}); err == nil {
			t.Errorf("%q: got %s, want an error", name, got)
		}
	}
}

func TestAnEntryOfAnotherProtocolIsOursButDiffers(t *testing.T) {
	entry := registry.Entry{Service: "shop.Orders", Instance: registry.Instance{Host: "10.0.0.1", Port: 1, Origin: registry.Origin{"a/b/c"}}}
	text, _ := FormatProvider("tri", entry)
	want, _ := Stored("dubbo", entry)
	if got, ok := directory.Own(text, "a/b/c"); !ok || maps.Equal(got.Metadata, want.Metadata) {
		t.Errorf("got %+v and %v, want an entry that the writer replaces", got, ok)
	}
}

func TestEveryEntryIsReadAsItWasWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		part := rapid.StringMatching(`[a-zA-Z0-9_$.-]{0,8}`)
		name := Name{Group: part.Draw(t, "group"), Interface: "I" + part.Draw(t, "interface"), Version: part.Draw(t, "version")}
		want := registry.Entry{Service: name.String(), Instance: registry.Instance{
			Host:     rapid.SampledFrom([]string{"10.0.0.1", "fd00::1"}).Draw(t, "host"),
			Port:     rapid.IntRange(1, 65535).Draw(t, "port"),
			State:    modelpb.EndpointState(rapid.IntRange(0, 2).Draw(t, "state")),
			Weight:   rapid.Uint32Range(1, 10_000).Draw(t, "weight"),
			Origin:   append(rapid.SliceOfN(rapid.StringMatching(`[a-z.]+/[a-z]+/[a-z]+`), 0, 3).Draw(t, "origin"), "us/east/old"),
			Metadata: rapid.MapOfN(rapid.String(), rapid.String(), 1, 4).Draw(t, "metadata"),
		}}
		settings := rapid.MapOf(rapid.StringMatching(`[a-c.]{1,4}`), rapid.StringMatching(`[a-c,:=%+?/ 好]{1,6}`)).Draw(t, "settings")
		want.Dubbo = parameters(settings).takeSettings(name, "tri", part.Draw(t, "path"))
		text, err := FormatProvider("tri", want)
		if err != nil {
			t.Fatal(err)
		}
		d := Directory{Interface: name.Interface, Protocol: "tri"}
		got, ok := d.Own(text, "us/east/old")
		if got.ID = ""; !ok || !reflect.DeepEqual(got, want) || !d.Parse(text).Static {
			t.Fatalf("%s: got %+v, want %+v", text, got, want)
		}
		if d.Holds(text, "us/west/old", want) {
			t.Fatalf("%s belongs to another sink too", text)
		}
	})
}

func TestAnApplicationHasThePortOfTheProtocol(t *testing.T) {
	instance := registry.Instance{Port: 50051, Metadata: map[string]string{
		endpointsKey: `[{"port":50051,"protocol":"tri"},{"port":20880,"protocol":"dubbo"}]`,
	}}
	if got, err := Application(instance, "dubbo"); err != nil || got.Port != 20880 || got.Weight != 100 {
		t.Errorf("got %+v and %v, want the port 20880 and the weight 100", got, err)
	}
	if _, err := Application(instance, "rest"); err == nil {
		t.Error("got no error for a protocol that the instance lacks")
	}
}

func FuzzProvider(f *testing.F) {
	f.Add(orders + "?group=eu&version=2.0&weight=7&dynamic=false&timestamp=1")
	f.Add("dubbo://u:p@[fd00::1]:1/x?interface=shop.Orders&pentad-origin=a%2Fb%2Fc&pentad-label.a=%zz&enabled=false")
	f.Fuzz(func(t *testing.T, text string) {
		first := directory.Parse(text)
		if first.ID == "" || first.Service == "" {
			t.Fatalf("got %+v, want an ID and a service", first)
		}
		if first.Err != nil {
			return
		}
		// FormatProvider may refuse the entry, but must not write a URL with another meaning.
		if written, err := FormatProvider("dubbo", first.Entry); err == nil {
			if got := directory.Parse(written); got.Err != nil || got.Service != first.Service || got.ID != first.ID || got.State != first.State {
				t.Fatalf("%s: got %+v, want %+v", written, got, first)
			}
		}
	})
}
