package registry

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

// earlyHooks refuses hooks while an agent may be too old for them. It would apply them as ordinary objects, in any order.
func earlyHooks(level uint32, content manifest.Content) field.ErrorList {
	if level >= v1alpha1.CellsLevel {
		return nil
	}

	i := content.FirstHook()
	if i < 0 {
		return nil
	}
	return field.ErrorList{field.Forbidden(resourcesPath.Index(i).Child("metadata", "annotations").Key(manifest.HookEvents), fmt.Sprintf(
		"hooks need level %d, and the estate has level %d: finish the upgrade, or pack without --hooks", v1alpha1.CellsLevel, level))}
}
