package redis

import (
	"encoding/json"
	"net"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
)

func layoutOf(settings v1alpha1.RedisCustom) *layout {
	settings.Keys = "s:{service}"
	return customLayout(*(&v1alpha1.RedisRegistry{Custom: &settings}).WithDefaults().Custom, 1)
}

func TestAPatternFindsTheServiceOfAKey(t *testing.T) {
	for _, c := range []struct{ pattern, key, service, glob, prefix string }{
		{"s:{service}", "s:orders:eu", "orders:eu", "s:*", "s:"},
		{"s:{service}:*", "s:orders:10.0.0.1:80", "orders", "s:*:*", "s:"},
		{"*/{service}", "eu/1/orders", "orders", "*/*", ""},
		{"[a].{service}?", "[a].orders?", "orders", `\[a\].*\?`, "[a]."},
		{"a.{service}", "abc", "", "a.*", "a."},
	} {
		p := newKeyPattern(c.pattern)
		if got, _ := p.service(c.key); got != c.service || p.glob("*") != c.glob || p.prefix() != c.prefix {
			t.Errorf("%+v: got %q, %q and %q", c, got, p.glob("*"), p.prefix())
		}
	}
}

func TestEveryEncodingGivesTheInstanceBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		host := rapid.SampledFrom([]string{"10.0.0.1", "fd00::1"}).Draw(t, "host")
		port, weight := rapid.IntRange(1, 65535).Draw(t, "port"), rapid.IntRange(0, 1000).Draw(t, "weight")
		value := rapid.String().Draw(t, "value")
		address := net.JoinHostPort(host, strconv.Itoa(port))
		query := "?" + url.Values{"weight": {strconv.Itoa(weight)}, "k": {value}}.Encode()
		asJSON := func(object map[string]any) string {
			text, _ := json.Marshal(object)
			return string(text)
		}
		metadata := map[string]string{"k": value}
		for text, settings := range map[string]v1alpha1.RedisCustom{
			address:                           {Encoding: v1alpha1.RedisAddress},
			address + query:                   {Encoding: v1alpha1.RedisURL},
			"moa://" + address + "/x" + query: {Encoding: v1alpha1.RedisURL},
			asJSON(map[string]any{"host": host, "port": port, "weight": weight, "metadata": metadata}): {Encoding: v1alpha1.RedisJSON},
			asJSON(map[string]any{"at": map[string]any{"addr": address}, "w": strconv.Itoa(weight), "tags": metadata}): {
				Encoding: v1alpha1.RedisJSON, Fields: v1alpha1.RedisFields{Host: "at.addr", Weight: "w", Metadata: "tags"},
			},
		} {
			got := layoutOf(settings).decode("s:orders", item{text: text})
			if got.Err != nil || got.Service != "orders" || got.Host != host || got.Port != port {
				t.Fatalf("%s: got %+v", text, got)
			}
			draining := got.State == modelpb.EndpointState_ENDPOINT_STATE_DRAINING
			if text != address && (got.Weight != uint32(weight) || draining != (weight == 0) || got.Metadata["k"] != value) {
				t.Fatalf("%s: got %+v", text, got)
			}
		}
	})
}

func TestTheTimeOfAnEntryGivesItsDeadline(t *testing.T) {
	at := time.Unix(1.8e9, 0)
	for _, c := range []struct {
		meaning v1alpha1.RedisTimeMeaning
		field   string
		it      item
		want    time.Time
	}{
		{v1alpha1.RedisDeadline, "", item{text: `{"host":"a:1"}`, beside: "1800000000"}, at},
		{v1alpha1.RedisLastRenewal, "", item{text: `{"host":"a:1"}`, beside: "1800000000000"}, at.Add(time.Minute)},
		{v1alpha1.RedisDeadline, "end", item{text: `{"host":"a:1","end":1800000000.5}`, beside: "1"}, at.Add(time.Second / 2)},
	} {
		l := layoutOf(v1alpha1.RedisCustom{
			Encoding: v1alpha1.RedisJSON, Fields: v1alpha1.RedisFields{Time: c.field}, Expiry: &v1alpha1.RedisExpiry{Seconds: 60, Time: c.meaning},
		})
		if got := l.decode("s:orders", c.it); !got.deadline.Equal(c.want) {
			t.Errorf("%+v: got %v and %v, want %v", c.it, got.deadline, got.Err, c.want)
		}
	}
}

var encodings = map[v1alpha1.RedisEncoding]string{
	v1alpha1.RedisAddress: "10.0.0.1:80",
	v1alpha1.RedisURL:     "http://10.0.0.1:80/a?weight=0.5&pentad-origin=a/b/c",
	v1alpha1.RedisJSON:    `{"host":"10.0.0.1","port":"80","weight":1e2,"metadata":{"a":true,"b":[]}}`,
}

// A wrong pattern may match keys with secrets. Errors go into the Registry's status, which many people can read.
func TestErrorsDoNotRepeatAnEntry(t *testing.T) {
	for encoding := range encodings {
		for _, text := range []string{"secret", "secret:secret", "%secret", `{"host":"secret"}`, `{"secret":1} x`, strings.Repeat("secret", maxEntry)} {
			got := layoutOf(v1alpha1.RedisCustom{Encoding: encoding}).decode("s:orders", item{text: text})
			if got.Err == nil || strings.Contains(got.Err.Error(), "secret") {
				t.Errorf("%s, %.20s: got %v, want an error without the entry", encoding, text, got.Err)
			}
		}
	}
}

func FuzzCustomEntry(f *testing.F) {
	var layouts []*layout
	for encoding, example := range encodings {
		f.Add(example, "1800000000")
		layouts = append(layouts, layoutOf(v1alpha1.RedisCustom{Encoding: encoding, Expiry: &v1alpha1.RedisExpiry{Seconds: 1, Time: v1alpha1.RedisDeadline}}))
	}
	f.Fuzz(func(t *testing.T, text, beside string) {
		for _, l := range layouts {
			got := l.decode("s:orders", item{text: text, beside: beside})
			if got.ID == "" || got.Service != "orders" || (got.Err == nil) == got.deadline.IsZero() {
				t.Fatalf("got %+v, want an ID, the service, and either an error or a deadline", got)
			}
		}
	})
}
