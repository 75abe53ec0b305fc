package quorum

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/unitization/fence/access"
)

func TestATimeoutThatTheServerNoticesFirstMeansNoQuorum(t *testing.T) {
	if got := new(client).explain(status.Error(codes.Unknown, "context deadline exceeded")); !errors.Is(got, errNoQuorum) {
		t.Errorf("got %v, want %v", got, errNoQuorum)
	}
}

func TestValidateNamesTheWrongField(t *testing.T) {
	for want, edit := range map[string]func(*Config){
		"":                             func(*Config) {},
		"endpoint":                     func(c *Config) { c.Endpoint = "http://127.0.0.1:2379" },
		"key: has 256 bytes":           func(c *Config) { c.Key = strings.Repeat("k", 256) },
		"passwordFile: must be set":    func(c *Config) { c.Login = access.Login{} },
		`writers.role: "root"`:         func(c *Config) { c.Writers.Role = "root" },
		"writers.prefix: must have":    func(c *Config) { c.Writers.Prefix = "" },
		`writers.prefix: "/" would`:    func(c *Config) { c.Writers.Prefix = "/" },
		`writers.prefix: "/app/" woul`: func(c *Config) { c.Key = "/app/fence" },
	} {
		c := Config{Endpoint: "127.0.0.1:2379", Login: access.Login{User: "pentad", PasswordFile: "/p"}, Writers: &Writers{Role: "app", Prefix: "/app/"}}
		edit(&c)
		if got := c.Validate(); (got == nil) != (want == "") || got != nil && !strings.Contains(got.Error(), want) {
			t.Errorf("got %v, want %q", got, want)
		}
	}
}

func TestAPermissionBypassesTheFenceIfItAllowsAWriteBelowThePrefixOrToTheKey(t *testing.T) {
	w := &Writers{Prefix: "/app/"}
	for _, c := range []struct {
		from, to string
		want     bool
	}{
		{"/app/", "/app0", true}, {"/app/one", "", true}, {"/", "0", true}, {"/a", "\x00", true}, {"/fence", "", true},
		{"/app", "", false}, {"/app0", "/b", false}, {"/a", "/app/", false}, {"/g", "\x00", false},
	} {
		p := &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte(c.from), RangeEnd: []byte(c.to)}
		if got := w.bypassedBy(p, "/fence"); got != c.want {
			t.Errorf("%q to %q: got %t, want %t", c.from, c.to, got, c.want)
		}
		if p.PermType = authpb.Permission_READ; w.bypassedBy(p, "/fence") {
			t.Errorf("%q to %q: a permission to read bypasses the fence", c.from, c.to)
		}
	}
}

func TestARecordIsReadBack(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 7))
	for range 200 {
		want := record{Token: random.Uint64() | 1, State: []state{closing, closed, opening, open}[random.IntN(4)]}
		if want.Epoch = random.Uint64N(want.Token); want.State != closed {
			want.Member, want.Role = "hz-a", string(rune(random.IntN(0x3000)))
		}
		value, _ := json.Marshal(want)
		if got, err := decodeRecord(value); err != nil || got != want {
			t.Fatalf("%s: got %+v, %v", value, got, err)
		}
	}
}

func TestAForeignValueIsNoRecord(t *testing.T) {
	for _, value := range []string{"", "{}", "null", "42", `{"state":"open"}`, `{"state":"closed","epoch":"1"}`, `{"state":"closed","token":1}`} {
		if got, err := decodeRecord([]byte(value)); err == nil {
			t.Errorf("%q is read as %+v", value, got)
		}
	}
}

func FuzzDecodeRecord(f *testing.F) {
	f.Add([]byte(`{"token":"7","state":"open","member":"hz-a","epoch":"7","role":"pentad/orders/7/X"}`))
	f.Fuzz(func(t *testing.T, value []byte) {
		want, err := decodeRecord(value)
		again, _ := json.Marshal(want)
		if err != nil || len(again) > maxRecord {
			return
		}
		if got, err := decodeRecord(again); err != nil || got != want {
			t.Fatalf("%q is read as %+v, and then as %+v, %v", value, want, got, err)
		}
	})
}
