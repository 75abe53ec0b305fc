package v1alpha1

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Limits of a TrafficShift.
const (
	// MaxShiftServices is the longest list in spec.services.
	MaxShiftServices = 100
	// MaxShiftCenters is the most centers in spec.weights.
	MaxShiftCenters = 32
	// MaxShiftChecks is the longest list in spec.checks, and MaxQuery the longest query in bytes.
	MaxShiftChecks = 16
	MaxQuery       = 4096
	// maxShiftName leaves room for the suffixes of the shift's Switchovers.
	maxShiftName = validation.DNS1123SubdomainMaxLength - 20
)

// ValidateTrafficShift validates a TrafficShift.
func ValidateTrafficShift(shift *TrafficShift) field.ErrorList {
	path, spec := field.NewPath("spec"), &shift.Spec
	errs := slices.Concat(
		validateMeta(shift, apivalidation.NameIsDNSSubdomain),
		validatePeriod(path, spec.TimeZone, spec.Start, spec.End, "everything goes back"),
		validateShiftServices(path.Child("services"), spec.Services),
		validateShiftWeights(path.Child("weights"), spec.Weights),
		validateBetween(path.Child("ramp", "stepPercent"), spec.Ramp.StepPercent, 1, 100),
		validateMoves(path.Child("moves"), spec.Moves),
		validateShiftChecks(path.Child("checks"), spec.Checks),
	)
	if len(shift.Name) > maxShiftName {
		errs = append(errs, field.TooLong(field.NewPath("metadata", "name"), "", maxShiftName))
	}
	return append(errs, validateRampHold(path, spec.Ramp)...)
}

func validateRampHold(path *field.Path, ramp Ramp) (errs field.ErrorList) {
	if hold := ramp.HoldFor(); hold < time.Second || hold > time.Hour {
		errs = append(errs, field.Invalid(path.Child("ramp", "hold"), hold.String(), "must be from 1s to 1h, as in 5m"))
	}
	return errs
}

func validatePeriod(path *field.Path, zone, from, to, atEnd string) (errs field.ErrorList) {
	if len(zone) > maxZoneName {
		errs = append(errs, field.TooLong(path.Child("timeZone"), "", maxZoneName))
	}
	start, badStart := time.Parse(time.RFC3339, from)
	if from != "" && badStart != nil {
		errs = append(errs, field.Invalid(path.Child("start"), from, timeForm))
	}
	switch end, badEnd := time.Parse(time.RFC3339, to); {
	case to == "":
		errs = append(errs, field.Required(path.Child("end"), "must be the time at which "+atEnd+", as in 2027-11-12T02:00"))
	case badEnd != nil:
		errs = append(errs, field.Invalid(path.Child("end"), to, timeForm))
	case badStart == nil && !end.After(start):
		errs = append(errs, field.Invalid(path.Child("end"), to, "must be after spec.start, "+from))
	}
	return errs
}

func validateShiftServices(path *field.Path, services []ShiftService) (errs field.ErrorList) {
	switch {
	case len(services) == 0:
		return field.ErrorList{field.Required(path, "must list a service with its peak, as in {name: catalog, peak: 90000}")}
	case len(services) > MaxShiftServices:
		return field.ErrorList{field.TooMany(path, len(services), MaxShiftServices)}
	}
	for i, service := range services {
		path := path.Index(i)
		errs = slices.Concat(errs, validateSubdomain(path.Child("name"), service.Name, "catalog"), validateCalls(path.Child("peak"), service.Peak),
			validatePercents(path.Child("mix"), service.Mix), validatePercents(path.Child("drop"), service.Drop))
		if slices.ContainsFunc(services[:i], func(other ShiftService) bool { return other.Name == service.Name }) {
			errs = append(errs, duplicate(path.Child("name"), service.Name, "list each service once"))
		}
		if service.Protect != nil {
			errs = append(errs, validateBetween(path.Child("protect"), *service.Protect, 0, LeastImportant)...)
		}
		var sum int64
		for _, part := range service.Mix {
			sum += int64(part.Percent)
		}
		if len(service.Mix) > 0 && sum != 100 {
			errs = append(errs, field.Invalid(path.Child("mix"), sum, "the percentages must sum to 100"))
		}
	}
	return errs
}

func validatePercents(path *field.Path, parts []ImportancePercent) (errs field.ErrorList) {
	if len(parts) > LeastImportant {
		return field.ErrorList{field.TooMany(path, len(parts), LeastImportant)}
	}
	for i, part := range parts {
		path := path.Index(i)
		errs = slices.Concat(errs, validateImportance(path.Child("importance"), part.Importance), validateBetween(path.Child("percent"), part.Percent, 1, 100))
		if slices.ContainsFunc(parts[:i], func(other ImportancePercent) bool { return other.Importance == part.Importance }) {
			errs = append(errs, duplicate(path.Child("importance"), part.Importance, "list each importance once"))
		}
	}
	return errs
}

func validateShiftWeights(path *field.Path, weights map[string]int32) (errs field.ErrorList) {
	if len(weights) > MaxShiftCenters {
		return field.ErrorList{field.TooMany(path, len(weights), MaxShiftCenters)}
	}
	var sum int64
	for _, center := range slices.Sorted(maps.Keys(weights)) {
		errs = append(errs, validateLabel(path.Key(center), center, "hz-a")...)
		if weight := weights[center]; weight < 1 || weight > 100 {
			errs = append(errs, field.Invalid(path.Key(center), weight,
				"must be a percentage from 1 to 100: each center keeps some calls, so that it stays warm. To empty a center, drain it"))
		}
		sum += int64(weights[center])
	}
	if len(weights) > 0 && sum != 100 {
		errs = append(errs, field.Invalid(path, weights, fmt.Sprintf("are percentages and must sum to 100, not %d", sum)))
	}
	return errs
}

func validateShiftChecks(path *field.Path, checks []ShiftCheck) (errs field.ErrorList) {
	if len(checks) > MaxShiftChecks {
		return field.ErrorList{field.TooMany(path, len(checks), MaxShiftChecks)}
	}
	for i, check := range checks {
		errs = append(errs, validateShiftCheck(path.Index(i), check)...)
	}
	return errs
}

func validateShiftCheck(path *field.Path, check ShiftCheck) field.ErrorList {
	errs := slices.Concat(validateDecimal(path.Child("maxErrorPercent"), check.MaxErrorPercent, "0.5"),
		validateDecimal(path.Child("min"), check.Min, "0.98"), validateDecimal(path.Child("max"), check.Max, "250"))
	limited := check.Min != nil || check.Max != nil
	switch {
	case len(errs) > 0:
	case len(check.Query) > MaxQuery:
		errs = append(errs, field.TooLong(path.Child("query"), "", MaxQuery))
	case check.MaxMeanLatency != nil:
		if limit := check.MaxMeanLatency.Duration; limit < time.Millisecond || limit > time.Hour {
			errs = append(errs, field.Invalid(path.Child("maxMeanLatency"), limit.String(), "must be from 1ms to 1h, as in 250ms"))
		}
		if limited || check.Query != "" || check.MaxErrorPercent != nil {
			errs = append(errs, field.Forbidden(path, "a check with maxMeanLatency has no other field: list each limit as a check of its own"))
		}
	case !exactlyOne(check.MaxErrorPercent != nil, strings.TrimSpace(check.Query) != ""):
		errs = append(errs, field.Invalid(path, check, "must have exactly one of maxErrorPercent and query, or only maxMeanLatency"))
	case check.MaxErrorPercent != nil:
		if percent := check.MaxErrorPercent.Float(); percent <= 0 || percent >= 100 {
			errs = append(errs, field.Invalid(path.Child("maxErrorPercent"), check.MaxErrorPercent.Text, "must be above 0 and below 100"))
		}
		if limited || check.Query != "" {
			errs = append(errs, field.Forbidden(path, "a check with maxErrorPercent has no query, min or max"))
		}
	case !limited:
		errs = append(errs, field.Required(path.Child("min"), "a query needs min, max or both"))
	case check.Min != nil && check.Max != nil && check.Min.Float() > check.Max.Float():
		errs = append(errs, field.Invalid(path.Child("max"), check.Max.Text, "must be at least min, "+check.Min.Text))
	}
	return errs
}
