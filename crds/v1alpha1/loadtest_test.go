package v1alpha1

import (
	"fmt"
	"strings"
	"testing"
)

func TestMistakesInLoadTestsAndTheirDeclarationsAreNamed(t *testing.T) {
	reserving := func(form KeyForm, prefix string, length int32) Object {
		return users(func(s *UnitizationSpec) {
			if s.ReservedKeys = (&ReservedKeys{prefix, length}); form != "" {
				s.Key.Function, s.Key.Form = KeyCRC32, form
			}
		})
	}
	shadowed := func(shadow StoreShadow) Object {
		s := store("db", "hz-a")
		s.Spec.Shadow = &shadow
		if shadow.Address == "elastic:5432" {
			s.Spec.ElasticMember = &StoreMember{Center: "sz-a", Cluster: "sz-a-vm", Postgres: &DatabaseDriver{Address: shadow.Address, Keeper: "elastic:7450"}}
		}
		return s
	}
	test := &LoadTest{Spec: LoadTestSpec{Services: []string{"a", "a"}, CredentialSHA256: "secret"}}
	measured := policy("orders")
	measured.Spec.Capacity = &Capacity{CallsPerInstance: 1, Measured: &CapacityMeasurement{Release: "a\nb"}}
	for i, c := range []struct {
		object Object
		want   string
	}{
		{reserving("", "99", 12), ""},
		{reserving(KeyFormUUID, "ffffffff-ffff-4f", 36), ""},
		{reserving("", "09", 12), "leading zero"},
		{reserving("", "99", 3), "each shard has keys"},
		{reserving("", "99", -1), "each shard has keys"},
		{reserving(KeyFormUUID, "ffff", 36), "real user"},
		{reserving(KeyFormLowercase, "", 12), "beginning of a key"},
		{reserving(KeyFormLowercase, "TEST", 12), "beginning of a key"},
		{shadowed(StoreShadow{Database: "orders_shadow"}), ""},
		{shadowed(StoreShadow{}), "spec.shadow.database"},
		{shadowed(StoreShadow{Address: "app:secret@db:5432"}), "spec.shadow.address"},
		{shadowed(StoreShadow{Address: "elastic:5432"}), "is a member of the store"},
		{test, "spec.services[1]"}, {test, "spec.checks"}, {test, "spec.maxDuration"}, {test, "spec.credentialSHA256"},
		{measured, "measured.at"}, {measured, "measured.release"},
	} {
		errs := Validate(c.object)
		if got := fmt.Sprint(errs); !strings.Contains(got, c.want) || (len(errs) == 0) != (c.want == "") || strings.Contains(got, "secret") {
			t.Errorf("case %d: got %s, want %q", i, got, c.want)
		}
	}
}
