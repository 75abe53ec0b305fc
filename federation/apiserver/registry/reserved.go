package registry

import (
	"fmt"

	"pentad.dev/pentad/crds/v1alpha1"
)

// reservedKeyWarnings says what a change of reserved keys does. Pentad doesn't know the keys of real users, so it can't refuse a wrong range.
func reservedKeyWarnings(object, old v1alpha1.Object) (all []string) {
	keys, before := reservedKeys(object), reservedKeys(old)
	if keys == before {
		return nil
	}
	if keys.Prefix != "" {
		all = append(all, fmt.Sprintf("spec.reservedKeys: a real user whose key has %d characters and begins with %q gets 403 MARK_MISSING, "+
			"also while no test runs: check that your stores have no such user", keys.Length, keys.Prefix))
	}
	if before.Prefix != "" {
		all = append(all, fmt.Sprintf("spec.reservedKeys: keys of the previous range (%d characters, prefix %q) are real keys unless they stay reserved: "+
			"check that no queue still has messages of a test", before.Length, before.Prefix))
	}
	return all
}

func reservedKeys(object v1alpha1.Object) v1alpha1.ReservedKeys {
	if u, ok := object.(*v1alpha1.Unitization); ok && u.Spec.ReservedKeys != nil {
		return *u.Spec.ReservedKeys
	}
	return v1alpha1.ReservedKeys{}
}
