package registry

import (
	"cmp"
	"fmt"

	"pentad.dev/pentad/crds/v1alpha1"
)

// UnitKey is the key of the metadata that names an instance's unit. Every registry can store this key, unlike v1alpha1.LabelUnit, which
// means the same.
const UnitKey = "pentad-unit"

// Unit returns the unit in an instance's metadata, or "". It fails if the two keys name different units.
func (i *Instance) Unit() (string, error) {
	plain, label := i.Metadata[UnitKey], i.Metadata[v1alpha1.LabelUnit]
	if plain != "" && label != "" && plain != label {
		return "", fmt.Errorf("the metadata %s=%.100q and %s=%.100q name different units: remove one", UnitKey, plain, v1alpha1.LabelUnit, label)
	}
	return cmp.Or(plain, label), nil
}

// SetUnit adds a unit to the metadata, unless it is empty.
func (i *Instance) SetUnit(unit string) {
	if unit == "" {
		return
	}
	if i.Metadata == nil {
		i.Metadata = map[string]string{}
	}

	i.Metadata[UnitKey] = unit
	delete(i.Metadata, v1alpha1.LabelUnit)
}
