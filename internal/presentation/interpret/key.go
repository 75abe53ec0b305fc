package interpret

import (
	"cmp"
	"errors"
	"fmt"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/route"
)

// Key explains the key for one Unitization, or for all that accept it.
func Key(all []v1alpha1.Unitization, name, key string) (explanations []route.Explanation, err error) {
	var refusals []error
	for i := range all {
		u := &all[i]
		if name != "" && u.Name != name || name == "" && u.Spec.Key == nil {
			continue
		}
		e, err := explain(u, key)
		if _, refused := errors.AsType[*route.KeyError](err); refused {
			refusals = append(refusals, err)
			continue
		}
		if err != nil {
			return nil, err
		}
		explanations = append(explanations, e)
	}
	if len(explanations) == 0 {
		return nil, cmp.Or(errors.Join(refusals...), fmt.Errorf("unitization %q doesn't exist, or has no key: see kubectl get unitizations", name))
	}
	return explanations, nil
}

// Rules returns the rules for the keys of a Unitization.
func Rules(u *v1alpha1.Unitization) route.Rules {
	rules := route.Rules{Unitization: u.Name, Shards: int(u.Spec.Shards), Overrides: map[string]int{}}
	if r := u.Spec.ReservedKeys; r != nil {
		rules.Reserved = route.Reserved{Prefix: r.Prefix, Length: int(r.Length)}
	}
	if k := u.Spec.Key; k != nil {
		rules.Header, rules.Skip, rules.Form = k.Header, int(k.SkipDigits), route.Form(k.Form)
		rules.Function = map[v1alpha1.KeyFunction]route.Function{
			v1alpha1.KeyLastDigits: route.LastDigits, v1alpha1.KeyModulo: route.Modulo, v1alpha1.KeyCRC32: route.CRC32,
		}[k.Function]
	}
	for _, o := range u.Spec.Overrides {
		rules.Overrides[o.Key] = int(o.Shard)
	}
	return rules
}

// explain compiles the rules and the map of a Unitization, and looks up the key.
func explain(u *v1alpha1.Unitization, key string) (route.Explanation, error) {
	rules := Rules(u)
	table, err := route.CompileTable(rules)
	if err != nil {
		return route.Explanation{}, err
	}
	var ranges []route.Range
	for _, r := range u.Status.Ranges {
		var since uint64
		if _, err := fmt.Sscan(r.Since, &since); err != nil {
			return route.Explanation{}, fmt.Errorf("status.ranges: since %q: %w", r.Since, err)
		}
		ranges = append(ranges, route.Range{
			From: int(r.From), To: int(r.To), Unit: r.Unit, Cells: r.Cells, Frozen: r.State == v1alpha1.RangeFrozen, Since: since,
		})
	}
	owners, err := route.CompileMap(rules.Shards, ranges)
	if err != nil {
		return route.Explanation{}, err
	}
	return table.Explain(key, owners)
}
