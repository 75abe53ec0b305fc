package v1alpha1

import (
	"slices"
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// AdminGroup always has the role admin in the Estate, and ViewerGroup the role viewer.
	AdminGroup  = "pentad:admins"
	ViewerGroup = "pentad:viewers"
	// MaxGroups limits the members of a Tenant or of the Estate, and MaxGroupName the bytes of a group's name.
	MaxGroups    = 256
	MaxGroupName = 512
)

// Role says what a member may do.
//
// +enum
type Role string

const (
	// RoleViewer reads the objects of all tenants. Every role includes it.
	RoleViewer Role = "viewer"
	// RoleEditor writes ServicePolicies, Applications and Unitizations.
	RoleEditor Role = "editor"
	// RoleOperator writes Switchovers, TrafficShifts and Recoveries, and posts decisions such as approve and rollback.
	RoleOperator Role = "operator"
	// RoleResponder may break the glass.
	RoleResponder Role = "responder"
	// RoleAdmin may do everything. Only the Estate has admins.
	RoleAdmin Role = "admin"
)

// Member is a group of users with its roles.
type Member struct {
	// group is an organization (O) in a client certificate, or "oidc:" and a group in a token.
	Group string `json:"group"`
	// roles has at least one of viewer, editor, operator and responder, or in the Estate also admin.
	// +listType=set
	Roles []Role `json:"roles"`
}

// Grants reports whether members give one of the groups a role, or a role that includes it.
func Grants(members []Member, groups []string, role Role) bool {
	return slices.ContainsFunc(members, func(m Member) bool {
		return (role == RoleViewer || slices.Contains(m.Roles, role) || slices.Contains(m.Roles, RoleAdmin)) && slices.Contains(groups, m.Group)
	})
}

// HasEstateRole reports whether one of the groups has a role for the whole estate.
func HasEstateRole(lookup Lookup, groups []string, role Role) bool {
	if slices.Contains(groups, AdminGroup) || role == RoleViewer && slices.Contains(groups, ViewerGroup) {
		return true
	}
	estate, ok := Get[*Estate](lookup, EstateName)
	return ok && estate.Spec.Members != nil && Grants(*estate.Spec.Members, groups, role)
}

// HasRoleAnywhere reports whether one of the groups has a role in the Estate or in any Tenant.
func HasRoleAnywhere(lookup Lookup, groups []string, role Role) bool {
	return HasEstateRole(lookup, groups, role) || slices.ContainsFunc(groups, func(group string) bool {
		return FirstTenant(lookup, TenantKey{string(role), group}) != nil
	})
}

// HasRoleFor reports whether one of the groups has a role in the Estate, or in the Tenant to which an object belongs.
func HasRoleFor(lookup Lookup, groups []string, role Role, object Object) bool {
	return HasEstateRole(lookup, groups, role) || slices.ContainsFunc(ScopeOf(object, lookup).Owners(lookup), func(t *Tenant) bool {
		return Grants(t.Spec.Members, groups, role)
	})
}

func validateRoles(path *field.Path, members []Member, allowed ...Role) field.ErrorList {
	seen := map[string]bool{}
	return validateItems(path, members, MaxGroups, func(path *field.Path, m Member) field.ErrorList {
		errs := ValidateGroupName(path.Child("group"), m.Group)
		if seen[m.Group] {
			errs = append(errs, duplicate(path.Child("group"), m.Group, "list all roles of a group in one entry"))
		}
		seen[m.Group] = true
		if len(m.Roles) == 0 {
			errs = append(errs, field.Required(path.Child("roles"), "must list a role, as in [viewer]"))
		}
		return append(errs, validateDistinct(path.Child("roles"), m.Roles, len(allowed), func(path *field.Path, role Role) field.ErrorList {
			return validateEnum(path, role, allowed...)
		})...)
	})
}

// ValidateGroupName checks the group of a Member.
func ValidateGroupName(path *field.Path, group string) field.ErrorList {
	switch {
	case len(group) > MaxGroupName:
		return field.ErrorList{field.TooLong(path, "", MaxGroupName)}
	case group == "" || strings.TrimSpace(group) != group || strings.ContainsFunc(group, unicode.IsControl):
		return field.ErrorList{field.Invalid(path, group, `must be a group's name without control characters or spaces around it, as in "oidc:shop-ci"`)}
	case strings.HasPrefix(group, "system:"):
		return field.ErrorList{field.Invalid(path, group, `must not begin with "system:", because every user has such a group: name the team's own group`)}
	}
	return nil
}
