package stream

import (
	"slices"

	"pentad.dev/pentad/unitization/permit/permitpb"
)

// rulesFor returns the rules for a receiver that knows these forms of keys. It doesn't change its argument.
//
// A receiver ignores all rules if it can't compile one. But leaving that one out is unsafe: a guard would judge the service's writes by the
// map of another Unitization, and a client would pass on whatever shard its caller has set. So the receiver gets the services and their reads,
// which is all that a guard needs, with a header that no request can have. A client then computes no shard, and its error quotes the header.
func rulesFor(forms []string, all *permitpb.RulesResponse) *permitpb.RulesResponse {
	out := &permitpb.RulesResponse{Rules: slices.Clone(all.GetRules()), LoadTest: all.GetLoadTest()}
	for i, r := range out.Rules {
		if r.GetKeyForm() != "" && !slices.Contains(forms, r.GetKeyForm()) {
			out.LoadTest = nil // the receiver can't read every key
			out.Rules[i] = &permitpb.Rules{
				Unitization: r.GetUnitization(), Shards: r.GetShards(), Services: r.GetServices(), Function: permitpb.KeyFunction_KEY_FUNCTION_MODULO,
				Header: r.GetHeader() + " (this program can't read such keys: update its module pentad.dev/pentad)",
			}
		}
	}
	return out
}
