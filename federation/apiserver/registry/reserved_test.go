package registry

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestOnlyAChangeOfReservedKeysWarns(t *testing.T) {
	with := func(prefix string) v1alpha1.Object {
		return &v1alpha1.Unitization{Spec: v1alpha1.UnitizationSpec{ReservedKeys: &v1alpha1.ReservedKeys{Prefix: prefix, Length: 12}}}
	}
	for name, c := range map[string]struct {
		object, old   v1alpha1.Object
		users, queues bool
	}{
		"created":      {with("99"), nil, true, false},
		"added":        {with("99"), &v1alpha1.Unitization{}, true, false},
		"changed":      {with("98"), with("99"), true, true},
		"removed":      {&v1alpha1.Unitization{}, with("99"), false, true},
		"unchanged":    {with("99"), with("99"), false, false},
		"another kind": {&v1alpha1.Store{}, nil, false, false},
	} {
		got := strings.Join(reservedKeyWarnings(c.object, c.old), "\n")
		if strings.Contains(got, "MARK_MISSING") != c.users || strings.Contains(got, "queue") != c.queues {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
