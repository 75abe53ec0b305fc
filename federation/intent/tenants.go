package intent

import (
	"iter"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
)

// tenants is an immutable index of Tenants by their keys and name. With it, a request reads only the Tenants that it concerns.
type tenants struct{ byKey tree[*v1alpha1.Tenant] }

func tenantPrefix(k v1alpha1.TenantKey) string { return k.Type + "\x00" + k.Name + "\x00" }

// after returns the index in which object replaces prev. One of them may be nil.
func (t tenants) after(prev, object *Object) tenants {
	if was, ok := prev.Declared().(*v1alpha1.Tenant); ok {
		for _, k := range was.Keys() {
			t.byKey = t.byKey.without(tenantPrefix(k) + was.Name)
		}
	}
	if now, ok := object.Declared().(*v1alpha1.Tenant); ok {
		for _, k := range now.Keys() {
			t.byKey, _, _ = t.byKey.with(tenantPrefix(k)+now.Name, now)
		}
	}
	return t
}

// TenantsWith is the index behind v1alpha1.TenantsWith.
func (o objects) TenantsWith(k v1alpha1.TenantKey) iter.Seq[*v1alpha1.Tenant] {
	return func(yield func(*v1alpha1.Tenant) bool) {
		prefix := tenantPrefix(k)
		o.tenants.byKey.from(prefix, func(found string, t *v1alpha1.Tenant) bool { return strings.HasPrefix(found, prefix) && yield(t) })
	}
}

// LookupAfter returns what would be declared if a valid object replaced old. Object is nil for a deletion, and old for a creation.
func (v View) LookupAfter(object, old v1alpha1.Object) v1alpha1.Lookup {
	if object != nil {
		v.objects = v.objects.with(&Object{Kind: v1alpha1.KindOf(object), Name: object.GetName(), decoded: object})
	} else if stored, ok := v.Get(v1alpha1.KindOf(old), old.GetName()); ok {
		v.objects = v.objects.without(stored)
	}
	return v.Lookup()
}
