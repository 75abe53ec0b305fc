package v1alpha1

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// KeyForm is the canonical spelling of the keys of CRC32. Another spelling of the same id would have another shard, so it is refused.
//
// +enum
type KeyForm string

const (
	// KeyFormUUID is a UUID in lower case, with its four hyphens.
	KeyFormUUID KeyForm = "UUID"
	// KeyFormHex is 16 to 256 hexadecimal digits in lower case, such as an ObjectId of MongoDB.
	KeyFormHex KeyForm = "Hex"
	// KeyFormLowercase is up to 256 small ASCII letters, digits and signs of -_.@:|+=, such as a login name.
	KeyFormLowercase KeyForm = "Lowercase"
	// KeyFormUppercase is like Lowercase with capital letters, such as a ULID.
	KeyFormUppercase KeyForm = "Uppercase"
	// KeyFormCaseSensitive is like Lowercase with both kinds of letters. Use it only if ids that differ in case are different users.
	KeyFormCaseSensitive KeyForm = "CaseSensitive"
)

// keyForms matches the keys of each form. A test of package route compares it with what guards accept.
var keyForms = map[KeyForm]*regexp.Regexp{
	KeyFormUUID:          regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`),
	KeyFormHex:           regexp.MustCompile(`^[0-9a-f]{16,}$`),
	KeyFormLowercase:     regexp.MustCompile(`^[0-9a-z_.@:|+=-]+$`),
	KeyFormUppercase:     regexp.MustCompile(`^[0-9A-Z_.@:|+=-]+$`),
	KeyFormCaseSensitive: regexp.MustCompile(`^[0-9a-zA-Z_.@:|+=-]+$`),
}

func hashesKeys(o Object) bool {
	key := o.(*Unitization).Spec.Key
	return key != nil && (key.Function == KeyCRC32 || key.Form != "")
}

// validateKeyForm checks spec.key.form, and that the keys of overrides have this form. path points to the spec.
func validateKeyForm(path *field.Path, spec *UnitizationSpec) (errs field.ErrorList) {
	key, form := spec.Key, path.Child("key", "form")
	switch {
	case key == nil || key.Function != KeyCRC32 && key.Form == "":
		return nil
	case key.Function != KeyCRC32:
		return field.ErrorList{field.Invalid(form, key.Form, "must not be set: it is for CRC32")}
	case keyForms[key.Form] == nil:
		return validateEnum(form, key.Form, slices.Sorted(maps.Keys(keyForms))...)
	}
	for i, o := range spec.Overrides[:min(len(spec.Overrides), MaxOverrides)] {
		if pattern := keyForms[key.Form]; !pattern.MatchString(o.Key) {
			errs = append(errs, field.Invalid(path.Child("overrides").Index(i).Child("key"), o.Key,
				fmt.Sprintf("must have the form %s of spec.key (%s): requests with other spellings are refused", key.Form, pattern)))
		}
	}
	return errs
}
