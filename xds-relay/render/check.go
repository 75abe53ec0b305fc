package render

import (
	"fmt"
	"regexp/syntax"
	"unicode"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Check returns the reasons why relays can't render a valid policy, or why Envoy would reject the result. They differ between versions, so
// servers call it when they admit a policy, never when they apply an entry of the log.
func Check(policy *v1alpha1.ServicePolicySpec) (errs field.ErrorList) {
	path := field.NewPath("spec")
	for i, r := range policy.Routes {
		errs = append(errs, CheckMatch(path.Child("routes").Index(i).Child("match"), r.Match)...)
	}
	s := &catalog.Service{Name: policy.Service, Policy: policy, Ports: []*modelpb.Port{{Name: "port", Number: 80}}}
	s.Clusters = weightedCenters(policy)
	v := View{Class: ClassEnvoy, Region: "any", Center: "any"}
	if n := len(v.policyPools(s)); n > maxPolicyPools {
		return append(errs, field.Forbidden(path, fmt.Sprintf(
			"each port would need %d clusters, one for each subset in each center of spec.weights, but may have %d: use fewer subsets or centers", n, maxPolicyPools)))
	}
	resources, err := Service(s, v)
	for _, r := range resources {
		if err == nil {
			err = validateResource(r)
		}
	}
	if err != nil {
		errs = append(errs, field.Forbidden(path, fmt.Sprintf("Envoy would reject this policy: %v", err)))
	}
	return errs
}

// validateResource applies the rules that Envoy's API declares for its fields.
func validateResource(r Resource) error {
	packed := &anypb.Any{}
	if err := proto.Unmarshal(r.Body, packed); err != nil {
		return err
	}
	m, err := packed.UnmarshalNew()
	if checked, ok := m.(interface{ Validate() error }); ok {
		return checked.Validate()
	}
	return err
}

// maxProgram is Envoy's limit for a compiled regular expression: the default of its runtime key re2.max_program_size.error_level.
const maxProgram = 100

// CheckMatch returns the regular expressions in a valid match that Envoy may reject.
func CheckMatch(path *field.Path, m v1alpha1.RouteMatch) (errs field.ErrorList) {
	check := func(path *field.Path, expression string) {
		if size := ProgramSize(expression); size > maxProgram {
			errs = append(errs, field.Invalid(path.Child("regex"), expression, fmt.Sprintf(
				"is too complex for Envoy, whose default limit is %d instructions: use + in place of counts such as {32}, ASCII in classes, or several routes", maxProgram)))
		}
	}
	if m.Path != nil {
		check(path.Child("path"), m.Path.Regex)
	}
	for i, h := range m.Headers {
		check(path.Child("headers").Index(i), h.Regex)
	}
	for i, q := range m.Query {
		check(path.Child("query").Index(i), q.Regex)
	}
	return errs
}

// ProgramSize returns an upper bound of the size that RE2 reports for an expression, or a number above Envoy's limit if it knows none.
// RE2 has an instruction for each range of bytes, where Go has one for a whole class of characters.
func ProgramSize(expression string) int {
	const unknown = maxProgram + 1
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return unknown
	}
	program, err := syntax.Compile(parsed.Simplify())
	if err != nil {
		return unknown
	}
	const beyondASCII = 6 // all sequences of two to four bytes in UTF-8
	size := 3             // the search for the start of a match
	for _, in := range program.Inst {
		switch {
		case in.Op == syntax.InstAlt:
			size += 2
		case len(in.Rune) == 0:
			size++
		case len(in.Rune) == 1 && in.Rune[0] > unicode.MaxASCII:
			return unknown
		case len(in.Rune) == 1:
			if size++; syntax.Flags(in.Arg)&syntax.FoldCase != 0 && unicode.SimpleFold(unicode.ToLower(in.Rune[0])) > unicode.MaxASCII {
				size += 3 // k and s have a third case
			}
		}
		for i := 0; i+1 < len(in.Rune); i += 2 {
			switch from, to := in.Rune[i], in.Rune[i+1]; {
			case to <= unicode.MaxASCII:
				size++
			case from <= unicode.MaxASCII+1 && to == unicode.MaxRune:
				size += 1 + beyondASCII
			case from == to:
				size += 4
			default:
				return unknown
			}
		}
	}
	return size
}
