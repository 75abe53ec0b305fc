package registry

import (
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"pentad.dev/pentad/crds/v1alpha1"
)

func names(t testing.TB, template string, exceptions map[string]string) *Names {
	t.Helper()
	n, err := NewNames(v1alpha1.RegistryNames{Template: template, Exceptions: exceptions})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestNativeNamesBecomeServices(t *testing.T) {
	n := names(t, "old-{name}.shop", map[string]string{"订单": "orders.shop"})
	for native, want := range map[string]string{
		"ORDERS":                 "old-orders.shop",
		"/com.acme.Orders:1.0.0": "old-com-acme-orders-1-0-0.shop",
		"订单":                     "orders.shop",
		"支付":                     "",
	} {
		if got, err := n.Service(native); got != want || (err != nil) != (want == "") {
			t.Errorf("Service(%q) = %q, %v; want %q", native, got, err, want)
		}
	}
}

func TestLongNamesThatDifferAtTheEndStayDifferent(t *testing.T) {
	n, long := names(t, "", nil), strings.Repeat("com.acme.", 10)
	one, _ := n.Service(long + "Orders:1")
	two, _ := n.Service(long + "Orders:2")
	if one == two || !isServiceName(one) || !isServiceName(two) {
		t.Errorf("got %q and %q, want two valid names", one, two)
	}
}

func TestASinkFindsTheNativeName(t *testing.T) {
	n := names(t, "", map[string]string{"Pay": "payments.shop", "billing": "bills.shop"})
	for _, c := range []struct{ service, kept, want string }{
		{"payments.shop", "PAYMENTS", "Pay"},
		{"orders.default", "ORDERS", "ORDERS"},
		{"orders.default", "", "orders"},
		{"orders.shop", "", "orders.shop"},
		{"billing.default", "", "billing.default"}, // the name billing belongs to another service
	} {
		if got := n.Native(c.service, c.kept); got != c.want {
			t.Errorf("Native(%q, %q) = %q, want %q", c.service, c.kept, got, c.want)
		}
	}
}

func TestAWrongMappingIsRefusedWithItsField(t *testing.T) {
	for _, template := range []string{"orders.shop", "{name}", "{name}.{name}", "{name}.a.b", "{name}.Shop"} {
		if _, err := NewNames(v1alpha1.RegistryNames{Template: template}); err == nil || !strings.Contains(err.Error(), "names.template") {
			t.Errorf("template %q: got %v, want an error about names.template", template, err)
		}
	}
	if _, err := NewNames(v1alpha1.RegistryNames{Exceptions: map[string]string{"a": "B"}}); err == nil || !strings.Contains(err.Error(), `"B"`) {
		t.Errorf("got %v, want an error with the value", err)
	}
}

// checkName checks that a native name gives a valid service or an error, and that the way back leads to the same service.
func checkName(t interface{ Fatalf(string, ...any) }, template, native string) {
	n, err := NewNames(v1alpha1.RegistryNames{Template: template})
	if err != nil {
		return
	}
	service, err := n.Service(native)
	if err != nil {
		return
	}
	if !isServiceName(service) {
		t.Fatalf("%q gives the invalid name %q", native, service)
	}
	if again, err := n.Service(n.Native(service, "")); again != service {
		t.Fatalf("%q leads back to %q, %v", service, again, err)
	}
}

func TestEveryMappedNameIsValidAndLeadsBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		template := rapid.StringMatching(`([a-z]{1,55}[-.]?)?\{name\}(-[a-z]{1,9})?(\.[a-z]{1,9})?`).Draw(t, "template")
		checkName(t, template, rapid.StringMatching(`[-a-cA-C0-2.:/é]{0,90}`).Draw(t, "native"))
	})
}

func TestPatternsMatchAsRegularExpressionsDo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pattern, name := rapid.StringMatching(`[ab.*]{0,6}`).Draw(t, "pattern"), rapid.StringMatching(`[ab.]{0,6}`).Draw(t, "name")
		want := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$").MatchString(name)
		if got := Match([]string{pattern}, name); got != want {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func FuzzNames(f *testing.F) {
	f.Add("{name}.default", "com.acme.Orders:1.0.0")
	f.Add("a.b-{name}", "\xff"+strings.Repeat("x", 70))
	f.Fuzz(func(t *testing.T, template, native string) {
		checkName(t, template, native)
		if !Match([]string{native}, native) {
			t.Fatalf("%q doesn't match itself", native)
		}
	})
}
