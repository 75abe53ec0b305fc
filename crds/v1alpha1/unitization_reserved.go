package v1alpha1

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ReservedKeys are the keys with a certain beginning and length. Leading zeros of a decimal key don't count.
type ReservedKeys struct {
	// prefix begins each reserved key, such as "99". No real key of this length may ever begin with it. For the forms UUID and Hex, whose
	// keys are often random, it has at least 16 characters.
	Prefix string `json:"prefix"`
	// length is the number of characters of a reserved key, at most 256. For the form UUID it is 36.
	Length int32 `json:"length"`
}

var decimalPrefix = regexp.MustCompile(`^[1-9][0-9]*$`)

// validateReservedKeys checks that reserved keys are valid keys, and that each shard has some.
func validateReservedKeys(path *field.Path, spec *UnitizationSpec) (errs field.ErrorList) {
	r, key := spec.ReservedKeys, spec.Key
	if r == nil {
		return nil
	}
	if key == nil || !spec.Guard {
		return field.ErrorList{field.Forbidden(path, "needs spec.key and spec.guard, because guards tell reserved keys from real ones")}
	}
	free := len(strconv.Itoa(int(spec.Shards))) + max(0, int(key.SkipDigits))
	if key.Function == KeyCRC32 {
		free = 8
	}
	if int(r.Length) < len(r.Prefix)+free || r.Length > maxKey || key.Form == KeyFormUUID && r.Length != 36 {
		return field.ErrorList{field.Invalid(path.Child("length"), r.Length,
			fmt.Sprintf("must leave %d characters after the prefix, so that each shard has keys, and be at most %d (for UUIDs, exactly 36)", free, maxKey))}
	}
	if want := r.wantOfPrefix(key); want != "" {
		return field.ErrorList{field.Invalid(path.Child("prefix"), r.Prefix, want)}
	}
	for _, o := range spec.Overrides {
		if len(o.Key) == int(r.Length) && strings.HasPrefix(o.Key, r.Prefix) {
			return field.ErrorList{field.Invalid(path.Child("prefix"), r.Prefix, fmt.Sprintf("would reserve the key %q of spec.overrides: choose another one", o.Key))}
		}
	}
	return nil
}

// wantOfPrefix says what is wrong with the prefix, or returns an empty string. The length must be valid.
func (r *ReservedKeys) wantOfPrefix(key *ShardingKey) string {
	zeros := strings.Repeat("0", int(r.Length))
	if key.Form == KeyFormUUID {
		zeros = "00000000-0000-0000-0000-000000000000"
	}
	switch form := keyForms[key.Form]; {
	case form == nil && !decimalPrefix.MatchString(r.Prefix):
		return `must be decimal digits without a leading zero, as in "99"`
	case form != nil && (r.Prefix == "" || !form.MatchString(r.Prefix+zeros[len(r.Prefix):])):
		return fmt.Sprintf("must be the beginning of a key of the form %s (%s)", key.Form, form)
	case (key.Form == KeyFormUUID || key.Form == KeyFormHex) && len(r.Prefix) < 16:
		return "must have at least 16 characters, or the random key of a real user could begin with it"
	}
	return ""
}
