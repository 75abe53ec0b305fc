package route

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

const someUUID = "3f2b8c1e-7a4d-4e09-b5c6-0d91e8a7f234"

func hashing(t testing.TB, form Form) *Table {
	t.Helper()
	table, err := CompileTable(Rules{Unitization: "users", Shards: 1000, Header: "x-user-id", Function: CRC32, Form: form})
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// The checksums are those of Python's zlib.crc32.
func TestCRC32IsThatOfZlib(t *testing.T) {
	for _, c := range []struct {
		form Form
		key  string
		crc  uint32
	}{
		{UUID, "3f2b8c1e-7a4d-4e09-b5c6-0d91e8a7f234", 1566982350},
		{Hex, "65a1f0c2e4b09d3377aa10fe", 400411133},
		{Lowercase, "li.wei+shop@example.com", 3557594356},
		{Uppercase, "01HQ3V8K2M9XW4T6ZB7N5RCDEF", 1818405047},
		{CaseSensitive, "login|oX7_kQ-2", 596837554},
	} {
		got, err := hashing(t, c.form).Explain(c.key, nil)
		if want := int(c.crc % 1000); err != nil || got.Shard != want || got.Rule != "crc32" {
			t.Errorf("%s: got %+v, %v, want the shard %d", c.key, got, err, want)
		}
	}
}

func TestOtherSpellingsOfAUUIDAreRefused(t *testing.T) {
	for _, key := range []string{
		"", strings.ToUpper(someUUID), strings.ReplaceAll(someUUID, "-", ""), "{" + someUUID + "}", "urn:uuid:" + someUUID, someUUID + "\n",
		strings.Replace(someUUID, "-0", "-", 1), strings.Replace(someUUID, "e-", "-e", 1),
	} {
		_, err := hashing(t, UUID).Shard(key)
		if _, ok := errors.AsType[*KeyError](err); !ok || !strings.Contains(err.Error(), "must be a UUID in lower case") {
			t.Errorf("%q: got %v, want an error that names the form", key, err)
		}
	}
}

// agreeOnKey fails unless the API, the rules and the table accept a key alike. Guards would ignore all rules for an override that only the API accepts.
func agreeOnKey(t *testing.T, key string) {
	for _, form := range Forms() {
		errs := v1alpha1.ValidateUnitization(&v1alpha1.Unitization{Spec: v1alpha1.UnitizationSpec{
			Shards: 2, Key: &v1alpha1.ShardingKey{Header: "k", Function: v1alpha1.KeyCRC32, Form: v1alpha1.KeyForm(form)},
			Overrides: []v1alpha1.KeyOverride{{Key: key}},
		}})
		want := !strings.Contains(errs.ToAggregate().Error(), "spec.overrides[0].key")
		_, asKey := hashing(t, form).Shard(key)
		asOverride := Rules{Unitization: "u", Shards: 2, Header: "k", Function: CRC32, Form: form, Overrides: map[string]int{key: 0}}.Validate()
		if (asKey == nil) != want || (asOverride == nil) != want {
			t.Fatalf("%s %q: got %v and %v, but the API says %v", form, key, asKey, asOverride, errs)
		}
	}
}

func TestFormsAgreeWithTheAPI(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, seed := range []string{someUUID, "7", strings.Repeat("a", 15), strings.Repeat("a", 16), strings.Repeat("1", 256), strings.Repeat("1", 257)} {
		for c := range 256 {
			key := []byte(seed)
			key[random.IntN(len(key))] = byte(c)
			agreeOnKey(t, string(key))
		}
	}
}

func FuzzForms(f *testing.F) {
	f.Add(someUUID)
	f.Fuzz(agreeOnKey)
}

func TestAPreflightNamesNoUser(t *testing.T) {
	const asks = " origin:a access-control-request-method:PUT"
	for request, want := range map[string]bool{
		"OPTIONS /a%2Fb?c=d" + asks: true, "OPTIONS / content-length:0" + asks: true,
		"OPTIONS / origin:a": false, "POST /" + asks: false, "OPTIONS /?_method=PUT" + asks: false, "OPTIONS /?é&_method=PUT" + asks: false,
		"OPTIONS / cookie:a" + asks: false, "OPTIONS / authorization:a" + asks: false, "OPTIONS / x-pentad-shard:1" + asks: false,
		"OPTIONS / content-length:1" + asks: false, "OPTIONS / x-http-method-override:PUT" + asks: false,
	} {
		words, headers := strings.Fields(request), http.Header{}
		for _, header := range words[2:] {
			name, value, _ := strings.Cut(header, ":")
			headers.Add(name, value)
		}
		if got := Preflight(words[0], words[1], headers.Values); got != want {
			t.Errorf("%s: got %v, want %v", request, got, want)
		}
	}
}
