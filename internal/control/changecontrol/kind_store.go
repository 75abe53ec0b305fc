package changecontrol

import "pentad.dev/pentad/crds/v1alpha1"

var storeRules = rules{
	writePasses: func(_ Request, object, old v1alpha1.Object) bool {
		if object == nil || old == nil {
			return false
		}

		rest := *as[*v1alpha1.Store](object)
		rest.Spec.Maintenance = as[*v1alpha1.Store](old).Spec.Maintenance
		return v1alpha1.SpecEqual(&rest, old)
	},
}
