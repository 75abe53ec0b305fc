package changecontrol

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Warnings says what the author of a valid object may not expect. lookup has the state before the write.
func Warnings(lookup v1alpha1.Lookup, object v1alpha1.Object, now time.Time) []string {
	if warnings := rulesOf(object).warnings; warnings != nil {
		return warnings(lookup, object, now)
	}
	return nil
}

// unknownEnvironments finds a name such as "prod". That is no error, because its Tenant may be applied later.
func unknownEnvironments(lookup v1alpha1.Lookup, rule string, names []string) []string {
	unknown := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		if name == v1alpha1.Production {
			return true
		}
		for tenant := range v1alpha1.List[*v1alpha1.Tenant](lookup) {
			if tenant.Spec.Environment == name {
				return true
			}
		}
		return false
	})
	if len(unknown) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s has NO EFFECT in %.200s, because no Tenant has such an environment: name production, or a Tenant's spec.environment",
		rule, strings.Join(unknown, ", "))}
}
