// Package changecontrol has the rules for second approvals, change freezes and break-glass. They are pure, and the state machine applies
// them at the time of each command. See DESIGN.md.
package changecontrol

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// maxGlasses limits the users who break the glass within an hour.
	maxGlasses = 100
	glassHint  = "`pentad break-glass --reason TEXT`"
)

// Request holds the user and the time of a change.
type Request struct {
	// Lookup and Incarnation describe the state before the change.
	Lookup      v1alpha1.Lookup
	Incarnation string
	// User and Groups are the authenticated user's, also under impersonation.
	User   string
	Groups []string
	At     time.Time
}

// samePerson ignores case, because a provider and a certificate may spell one address differently.
func samePerson(a, b string) bool { return strings.EqualFold(a, b) }

// estateOf returns the Estate, or the defaults if there is none.
func estateOf(lookup v1alpha1.Lookup) *v1alpha1.Estate {
	estate, ok := v1alpha1.Get[*v1alpha1.Estate](lookup, v1alpha1.EstateName)
	if !ok {
		estate = &v1alpha1.Estate{}
		v1alpha1.DefaultEstate(estate)
	}
	return estate
}

// Glass returns a user's broken glass, or nil if there is none at that time.
func Glass(lookup v1alpha1.Lookup, user string, at time.Time) *v1alpha1.BrokenGlass {
	for _, g := range estateOf(lookup).Status.BreakGlass {
		if samePerson(g.User, user) && at.Before(g.Until.Time) {
			return &g
		}
	}
	return nil
}

// glassFor returns the user's broken glass if the user is a responder for all the objects that aren't nil.
func (r Request) glassFor(objects ...v1alpha1.Object) *v1alpha1.BrokenGlass {
	glass := Glass(r.Lookup, r.User, r.At)
	for _, o := range objects {
		if glass == nil || o != nil && !v1alpha1.HasRoleFor(r.Lookup, r.Groups, v1alpha1.RoleResponder, o) {
			return nil
		}
	}
	return glass
}

// recentGlasses returns a copy of the entries of the last hour. One that was ended early stays, so that its alert fires.
func recentGlasses(lookup v1alpha1.Lookup, at time.Time) []v1alpha1.BrokenGlass {
	return slices.DeleteFunc(slices.Clone(estateOf(lookup).Status.BreakGlass), func(g v1alpha1.BrokenGlass) bool {
		return at.Sub(g.At.Time) >= v1alpha1.BreakGlassFor
	})
}

// BreakGlass returns the Estate's status.breakGlass after a valid request.
func (r Request) BreakGlass(body *v1alpha1.BreakGlassRequest) ([]v1alpha1.BrokenGlass, field.ErrorList) {
	all, now := recentGlasses(r.Lookup, r.At), metav1.NewTime(r.At.Truncate(time.Second))
	own := slices.IndexFunc(all, func(g v1alpha1.BrokenGlass) bool { return samePerson(g.User, r.User) })
	glass := v1alpha1.BrokenGlass{User: r.User, Reason: body.Reason, At: now, Until: metav1.NewTime(now.Add(v1alpha1.BreakGlassFor))}
	switch {
	case body.End:
		if own >= 0 && now.Before(&all[own].Until) {
			all[own].Until = now
		}
	case !v1alpha1.HasRoleAnywhere(r.Lookup, r.Groups, v1alpha1.RoleResponder):
		return nil, forbid("user", r.User+" needs the role responder or admin to break the glass")
	case own >= 0:
		all[own] = glass
	case len(all) >= maxGlasses && !v1alpha1.HasEstateRole(r.Lookup, r.Groups, v1alpha1.RoleAdmin):
		return nil, forbid("user", fmt.Sprintf("%d users have broken the glass within an hour: ask one of them, or an admin", len(all)))
	default:
		all = append(all, glass)
	}
	return all, nil
}

func forbid(path, why string) field.ErrorList {
	return field.ErrorList{field.Forbidden(field.NewPath(path), why)}
}
