package v1alpha1

import (
	"regexp"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// StoreShadow is the database for the writes of load tests. You create it. At least one field must be set.
type StoreShadow struct {
	// database is the name of the shadow database, such as orders_shadow.
	// +optional
	Database string `json:"database,omitempty"`
	// address is host:port of the shadow's own server. Empty: the shadow is at the store's primary, so a test also measures that server.
	// +optional
	Address string `json:"address,omitempty"`
}

var shadowDatabase = regexp.MustCompile(`^[0-9A-Za-z_-]{1,63}$`)

func validateShadow(path *field.Path, spec *StoreSpec) (errs field.ErrorList) {
	s := spec.Shadow
	if s == nil {
		return nil
	}
	if (s.Database != "" || s.Address == "") && !shadowDatabase.MatchString(s.Database) {
		errs = append(errs, field.Invalid(path.Child("database"), withoutUser(s.Database), "must be 1 to 63 letters, digits, _ or -, as in orders_shadow"))
	}
	if s.Address != "" && portOfServer(s.Address) == 0 {
		errs = append(errs, field.Invalid(path.Child("address"), withoutUser(s.Address),
			"must be host:port in lower case, without a scheme or a user, such as shadow.example.com:5432"))
	}
	for _, member := range spec.AllMembers() {
		if _, database := member.Driver(); database != nil && s.Address != "" && database.Address == s.Address {
			errs = append(errs, field.Invalid(path.Child("address"), withoutUser(s.Address), "is a member of the store: for a shadow at the primary, set only database"))
		}
	}
	return errs
}
