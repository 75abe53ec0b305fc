package entries

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/entry"
	"pentad.dev/pentad/process/outbound"
)

// These addresses are only written to DNS. No test connects to them.
const shop, one, two, six = "shop.example.com", "192.0.2.1", "192.0.2.2", "2001:db8::1"

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func file(t testing.TB, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func runner(file string) *Runner {
	r := &Runner{Estate: "pentad.test", Cluster: "a", Center: "a", File: file, Network: outbound.System(), Log: slog.New(slog.DiscardHandler)}
	resolveAt(r, "")
	return r
}

func order(token uint64, answer ...string) entry.Order {
	return entry.Order{Version: "u/1", Token: token, Answer: answer, Writer: "a", Spec: v1alpha1.EntrySpec{
		Names: []string{shop}, TTL: &metav1.Duration{Duration: 20 * time.Second}, ExternalDNS: "cloud",
		Addresses: []v1alpha1.EntryAddress{{IP: one}, {IP: two}, {IP: six}},
	}}
}

func wantOutcome(t testing.TB, got entry.Outcome, reason entry.Reason, text string) entry.Outcome {
	t.Helper()
	if got.Reason != reason || !strings.Contains(got.Message, text) {
		t.Fatalf("got %+v, want %s with %q", got, reason, text)
	}
	return got
}

func TestAKeyFileIsReadHoweverItWasSaved(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	gaps := []string{" ", "\r\n\t", " # a \"b\n", " // key {\r\n", " /* ;\n */ "}
	for range 200 {
		want := key{"shop-dns.", algorithms[random.IntN(len(algorithms))], "////" + base64.StdEncoding.EncodeToString(fmt.Append(nil, random.Uint64()))}
		fields, first := []string{"algorithm " + strings.TrimSuffix(want.algorithm, "."), `secret "` + want.secret + `"`}, random.IntN(2)
		var text string
		for word := range strings.FieldsSeq(`key "Shop-DNS" { ` + fields[first] + "; " + fields[1-first] + " ; };") {
			text += gaps[random.IntN(len(gaps))] + word
		}
		wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		check(t, err)
		s := settings{Keys: map[string]string{"k": file(t, []string{text, "\ufeff" + text, wide}[random.IntN(3)])}}
		if got, err := s.key("k"); err != nil || got != want {
			t.Fatalf("%q: got %v, %v, want %v", text, got, err, want)
		}
	}
}

const goodKey = `key "k" { algorithm hmac-sha256; secret "c2VjcmV0"; };`

func FuzzParseKey(f *testing.F) {
	f.Add(goodKey)
	f.Fuzz(func(t *testing.T, text string) {
		k, err := parseKey(text)
		if err == nil && (k.secret == "" || !strings.Contains(text, k.secret)) || err != nil && strings.Contains(err.Error(), "c2VjcmV0") {
			t.Errorf("got %v, %v", k, err)
		}
	})
}

func TestWrongSettingsAreRefusedWithoutTheirSecret(t *testing.T) {
	keys := func(text string) string { return "keys: {k: " + file(t, text) + "}" }
	for text, want := range map[string]string{
		keys("c2VjcmV0"):        "tsig-keygen k",
		keys(goodKey + goodKey): "exactly one",
		keys(strings.Replace(goodKey, "sha256", "md5", 1)): "the algorithm must",
		keys(strings.Replace(goodKey, "V0", "V0!", 1)):     "base64",
		"keys: {k: c2VjcmV0}":                              "keys.k: no such file",
		"externalDNS: {p: 'http://u:c2VjcmV0@p'}":          "externalDNS.p: must be",
		"allow: [10.0.0.0/8]":                              "allow[0]",
		"ca: " + file(t, "c2VjcmV0"):                       "no certificate",
		"kees: {}":                                         "kees",
	} {
		if err := CheckFile(file(t, text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "c2VjcmV0") {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestAllowingLoopbackAllowsNoOtherRestrictedAddress(t *testing.T) {
	s, err := loadSettings(file(t, "allow: [127.0.0.1/32]"))
	check(t, err)
	for ip, want := range map[string]bool{"127.0.0.1": true, one: true, "::1": false, "169.254.169.254": false, "fe80::1": false, "100.100.100.200": false} {
		if err := s.allowed.Check(netip.MustParseAddr(ip)); (err == nil) != want {
			t.Errorf("%s: got %v, want allowed: %v", ip, err, want)
		}
	}
}

func TestAProbeJudgesTheAddressAndNotTheAgent(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Host != "example.com" || r.TLS.ServerName != r.Host:
			w.WriteHeader(http.StatusNotFound)
		case r.URL.Path == "/moved":
			http.Redirect(w, r, "/", http.StatusFound)
		case r.URL.Path == "/slow":
			time.Sleep(slowAfter)
		}
	}))
	defer server.Close()
	at := netip.MustParseAddrPort(server.Listener.Addr().String())
	const allow = "allow: [127.0.0.1/32, '::1/128']\n"
	trusting := file(t, allow+"ca: "+file(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))))
	spec := &v1alpha1.EntrySpec{Health: &v1alpha1.EntryHealth{Port: int32(at.Port()), Scheme: "HTTPS"}}
	for _, c := range []struct{ file, name, path, want string }{
		{trusting, "example.com", "/", "Healthy"},
		{trusting, "example.com", "/slow", "Slow"},
		{trusting, "example.com", "/moved", "Dead status 302"},
		{trusting, "other.test", "/", "Dead tls: failed to verify"},
		{file(t, allow), "example.com", "/", "Unknown the agent doesn't know the CA"},
		{"", "example.com", "/", "Unknown entriesFile: 127.0.0.1 is a loopback"},
	} {
		spec.Names, spec.Health.Path = []string{c.name}, c.path
		for attempt, got := 0, ""; !strings.Contains(got, c.want); attempt++ { // a busy machine may be late
			if attempt == 20 {
				t.Fatalf("got %s, want %s", got, c.want)
			}
			got = fmt.Sprint(runner(c.file).probe(t.Context(), spec, at.Addr()))
		}
	}
	r := runner(trusting)
	r.Network.Connect = func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ENETUNREACH }
	if got := r.probe(t.Context(), spec, netip.IPv6Loopback()); got.Health != v1alpha1.AddressUnknown {
		t.Errorf("without IPv6: got %v, want no judgement", got)
	}
}

func TestHealthWorsensFastAndImprovesSlowly(t *testing.T) {
	health := map[rune]v1alpha1.AddressHealth{'H': v1alpha1.AddressHealthy, 'S': v1alpha1.AddressSlow, 'D': v1alpha1.AddressDead}
	for results, want := range map[string]string{"HDHDDHHHHH": "HHHHDDDDDH", "DH": "-H", "DDHHDHHHH": "-DDDDDDDD", "HSDSD": "HHSSS", "DDSHHHHH": "-DDDDDSH"} {
		var tr trend
		var got string
		for _, r := range results {
			tr.add(entry.Probe{Health: health[r]})
			got += string(tr.Health + "-")[:1]
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", results, got, want)
		}
	}
}

func TestOldAddressesStayWhileAProviderDropsTheNewOnes(t *testing.T) {
	var mu sync.Mutex
	var updates []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		var changes map[string][]recordSet
		if json.NewDecoder(r.Body).Decode(&changes) == nil && len(changes["updateNew"])+len(changes["delete"]) > 0 {
			updates = append(updates, fmt.Sprint(changes["updateNew"][0].Targets, string(changes["updateNew"][0].ProviderSpecific), changes["delete"]))
		}
		fmt.Fprintf(w, `[{"dnsName":%q,"recordType":"A","targets":[%q],"providerSpecific":[{"name":"n"}]}]`, shop, one)
	}))
	defer server.Close()
	settings := "externalDNS: {cloud: '" + server.URL + "'}\n"
	wantOutcome(t, runner("").sync(t.Context(), order(1, two), true, time.Now()), entry.NotConfigured, "externalDNS.cloud")
	wantOutcome(t, runner(file(t, settings)).sync(t.Context(), order(1, two), true, time.Now()),
		entry.Unconfirmed, "add 127.0.0.1/32 to allow")
	wantOutcome(t, runner(file(t, settings+"allow: [127.0.0.1/32]")).sync(t.Context(), order(1, two), true, time.Now()),
		entry.Differs, "--domain-filter")
	mu.Lock()
	defer mu.Unlock()
	if want := `[192.0.2.1 192.0.2.2][{"name":"n"}][]`; strings.Join(updates, "") != want+want {
		t.Errorf("got the updates %q, want twice %s", updates, want)
	}
}
