package loadtest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
	"pgregory.net/rapid"

	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/route"
)

const example = `name: rehearsal
services: [shop]
checks: [{maxErrorPercent: 1}]
gateways: {hz: "http://127.0.0.1:1", sh: "https://127.0.0.1:2/"}
steps: {from: 100, to: 200, hold: 1s}
descriptors: shop.pb
requests:
- {path: "/cart/{key}"}
- {grpc: shop.Orders/Place, body: '{"user": "{key}"}'}
`

// load reads a file beside the descriptors of shop.Orders.
func load(t *testing.T, text string) (*File, error) {
	set, dir := &descriptorpb.FileDescriptorSet{}, t.TempDir()
	wrong := prototext.Unmarshal([]byte(`file {name: "shop.proto" package: "shop"
		message_type {name: "Order" field {name: "user" number: 1 type: TYPE_STRING}}
		service {name: "Orders" method {name: "Place" input_type: "Order" output_type: "Order"}}}`), set)
	data, err := proto.Marshal(set)
	if err := errors.Join(wrong, err, os.WriteFile(dir+"/shop.pb", data, 0o600), os.WriteFile(dir+"/test.yaml", []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	return Load(dir + "/test.yaml")
}

func mustLoad(t *testing.T, text string) *File {
	t.Helper()
	f, err := load(t, text)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestAFileIsTheSameHoweverItWasSaved(t *testing.T) {
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(example)
	for _, text := range []string{"\ufeff" + example, strings.ReplaceAll(example, "\n", "\r\n"), wide} {
		if mustLoad(t, text).digest() != mustLoad(t, example).digest() {
			t.Errorf("%q gives another load", text)
		}
	}
}

func TestABadFileIsRefusedWithItsField(t *testing.T) {
	for _, c := range [][3]string{
		{"rehearsal", "Big Sale", `name: "Big Sale"`},
		{"[{maxErrorPercent: 1}]", "[]", "checks: Required"},
		{"to: 200", "to: 50", "steps.to: 50: must be from 100"},
		{"hold: 1s", "hold: 30m", "the 9 steps take 4h30m"},
		{"hold: 1s", "risePercent: 0", "steps.risePercent: 0"},
		{"hold: 1s", "holt: 1s", "steps.holt"},
		{"http://", "http://me:secret@", `gateways["hz"]`},
		{"rehearsal", "[&a " + strings.Repeat("x", 1_000_000) + strings.Repeat(", *a", 3000) + "]", "aliases expand"},
		{"/cart", "/my cart", "requests[0].path"},
		{"{path", `{headers: {a: "secret\n"}, path`, `requests[0].headers: "a"`},
		{"{path", "{headers: {X-Pentad-Load-Test: secret}, path", "the generator sets this header"},
		{"Place", "Plaice", "shop.Orders/Plaice is unknown"},
		{`"user"`, `"usr"`, "requests[1].body: must be a shop.Order"},
		{"shop.pb", "test.yaml", "must be a file from protoc"},
		{"descriptors:", "ca:", "certificates in PEM"},
	} {
		_, err := load(t, strings.Replace(example, c[0], c[1], 1))
		if _, usage := errors.AsType[*process.UsageError](err); !usage || !strings.Contains(err.Error(), c[2]) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%.100s: got %v, want %q", c[1], err, c[2])
		}
	}
}

func TestStepsRiseFromTheFirstLoadToTheLast(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		from, rise := rapid.IntRange(1, maxRate).Draw(r, "from"), rapid.IntRange(1, 100).Draw(r, "rise")
		to := rapid.IntRange(from, maxRate).Draw(r, "to")
		rates := mustLoad(t, strings.Replace(example, "100, to: 200", fmt.Sprintf("%d, to: %d, risePercent: %d", from, to, rise), 1)).Steps.rates()
		if rates[0] != float64(from) || rates[len(rates)-1] != float64(to) {
			r.Fatal(rates)
		}
		for i, rate := range rates[1:] {
			if more := rate - rates[i]; more < 1 || more > max(1, rates[i]*float64(rise)/100) {
				r.Fatal(rates)
			}
		}
	})
}

func FuzzLoad(f *testing.F) {
	f.Add(example)
	f.Fuzz(func(t *testing.T, text string) {
		file, err := load(t, text)
		if err != nil {
			return
		}
		if c, err := file.share(nil); err != nil || !slices.IsSorted(c.Rates) || (len(c.Rates) == 0) != (len(c.Requests) == 0) {
			t.Fatalf("rates %v: %v", c.Rates, err)
		}
	})
}

func TestACommandJoinsOnlyWithTheSameLoadAndOtherGateways(t *testing.T) {
	f, o := mustLoad(t, example), Options{CredentialFile: filepath.Join(t.TempDir(), "credential"), Gateways: []string{"sh", "sh"}}
	if c, err := f.share(o.Gateways); err != nil || c.Rates[0] != 50 {
		t.Errorf("one of two gateways gets %v: %v", c.Rates, err)
	}
	credential := mark.NewCredential()
	for want, written := range map[string]ticket{
		"<nil>":               {Credential: credential, Load: f.digest(), Taken: []string{"hz"}},
		"name other gateways": {Credential: credential, Load: f.digest(), Taken: []string{"sh"}},
		"the same file":       {Credential: credential, Load: mustLoad(t, strings.Replace(example, "200", "300", 1)).digest()},
		"must be a copy":      {Load: f.digest()},
	} {
		if err := written.write(o.CredentialFile); err != nil {
			t.Fatal(err)
		}
		if _, err := readTicket(f, o); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestEachHeaderGetsAKeyThatAllItsUnitizationsReserve(t *testing.T) {
	users := route.Rules{Header: "x-user", Function: route.Modulo, Shards: 100, Reserved: route.Reserved{Prefix: "99", Length: 8}}
	shops := users
	shops.Reserved.Prefix = "77"
	if _, err := reserve([]route.Rules{users, shops}, 0); err == nil {
		t.Error("a real key of one Unitization would be sent")
	}
	if _, err := reserve([]route.Rules{users}, 99); err == nil {
		t.Error("a shard would get no load")
	}
	shops.Header = "x-shop"
	if k, err := reserve([]route.Rules{users, shops, users}, 0); err != nil || !slices.Equal(k.rows[42], []string{"99000042", "77000042"}) {
		t.Errorf("got the headers %v: %v", k.headers, err)
	}
}

func TestAShortHoldNamesTheIntervalThatItNeeds(t *testing.T) {
	for hold, want := range map[string]string{"3s": "at most 500ms", "20s": "at most 3.333s", "30s": ""} {
		got := mustLoad(t, strings.Replace(example, "hold: 1s", "hold: "+hold, 1)).Steps.warning()
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", hold, got, want)
		}
	}
}
