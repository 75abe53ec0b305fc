package v1alpha1

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Limits of an Application.
const (
	// MaxResources is the longest list in spec.resources.
	MaxResources = 1000
	// maxEntries limits the overrides, the operations of a patch, the shares, and each list in a selector.
	maxEntries = 1000
	// maxStages limits the steps, the percentages and partitions of a step, and the entries of a schedule.
	maxStages = 64
	// maxShare limits weights and numbers of replicas.
	maxShare = 1_000_000
	// longestWait limits soak, deadline and coverAfter.
	longestWait = 7 * 24 * time.Hour
)

var (
	timeOfDay      = regexp.MustCompile(`^([01][0-9]|2[0-3]):[0-5][0-9]$`)
	standbyPercent = regexp.MustCompile(`^(100|[1-9]?[0-9])%$`)
)

// ValidateApplication validates an Application. Its errors contain no value from resources or patches.
func ValidateApplication(app *Application) field.ErrorList {
	path, spec := field.NewPath("spec"), &app.Spec
	rollout := path.Child("rollout")
	errs := slices.Concat(
		validateMeta(app, apivalidation.NameIsDNSLabel),
		validateContent(path, spec),
		validatePerCell(path.Child("perCell"), spec),
		validateDivision(path.Child("division"), spec.Division),
		validateItems(rollout.Child("steps"), spec.Rollout.Steps, maxStages, validateRolloutStep),
		validateShiftChecks(rollout.Child("checks"), spec.Rollout.Checks),
		validateWait(rollout.Child("deadline"), spec.Rollout.Deadline, time.Second),
	)
	if spec.Placement != nil {
		errs = append(errs, validateClusterSelector(path.Child("placement"), *spec.Placement)...)
	}
	if spec.Adopt != "" {
		errs = append(errs, validateEnum(path.Child("adopt"), spec.Adopt, AdoptNever, AdoptIfSame, AdoptAlways)...)
	}
	if spec.Deletion != "" {
		errs = append(errs, validateEnum(path.Child("deletion"), spec.Deletion, DeletionDelete, DeletionOrphan)...)
	}
	return errs
}

// validateItems checks the length of a list, and then each item.
func validateItems[T any](path *field.Path, items []T, limit int, validate func(*field.Path, T) field.ErrorList) (errs field.ErrorList) {
	if len(items) > limit {
		return field.ErrorList{field.TooMany(path, len(items), limit)}
	}
	for i, item := range items {
		errs = append(errs, validate(path.Index(i), item)...)
	}
	return errs
}

func validateWait(path *field.Path, d *metav1.Duration, least time.Duration) field.ErrorList {
	if d != nil && (d.Duration < least || d.Duration > longestWait) {
		return field.ErrorList{field.Invalid(path, d.Duration.String(), "must be from "+least.String()+" to 168h, as in 10m")}
	}
	return nil
}

func validateClusterSelector(path *field.Path, s ClusterSelector) field.ErrorList {
	names := func(name string, list []string, example string) field.ErrorList {
		if list != nil && len(list) == 0 { // it would be stored as absent
			return field.ErrorList{field.Required(path.Child(name), "an empty list would select every cluster: add a name, or leave the field out")}
		}
		return validateItems(path.Child(name), list, maxEntries, func(path *field.Path, value string) field.ErrorList {
			return validateSubdomain(path, value, example)
		})
	}
	errs := slices.Concat(names("units", s.Units, "rz01"), names("cells", s.Cells, "rz01.hz-a"), names("regions", s.Regions, "hangzhou"),
		names("centers", s.Centers, "hz-a"), names("names", s.Names, "hz-a-1"))
	if s.Unitization != "" {
		errs = append(errs, validateSubdomain(path.Child("unitization"), s.Unitization, "users")...)
	}
	labels := metavalidation.ValidateLabelSelector(s.Clusters, metavalidation.LabelSelectorValidationOptions{}, path.Child("clusters"))
	slices.SortFunc(labels, func(a, b *field.Error) int { return strings.Compare(a.Error(), b.Error()) }) // they come in the order of a map
	return append(errs, labels...)
}

func validateDivision(path *field.Path, d *Division) field.ErrorList {
	if d == nil {
		return nil
	}
	errs := slices.Concat(
		validateItems(path.Child("shares"), d.Shares, maxEntries, validateReplicaShare),
		validateItems(path.Child("schedule"), d.Schedule, maxStages, validateScheduledShares),
		validateWait(path.Child("coverAfter"), d.CoverAfter, time.Second),
	)
	switch s := d.Standby; {
	case s == nil:
	case s.Type == intstr.Int:
		errs = append(errs, validateBetween(path.Child("standby"), s.IntVal, 0, maxShare)...)
	case !standbyPercent.MatchString(s.StrVal):
		errs = append(errs, field.Invalid(path.Child("standby"), s.StrVal, "must be a whole percentage from 0% to 100%, or a number without quotes"))
	}
	switch {
	case len(d.TimeZone) > maxZoneName:
		errs = append(errs, field.TooLong(path.Child("timeZone"), "", maxZoneName))
	case len(d.Schedule) > 0 && d.TimeZone == "":
		errs = append(errs, field.Required(path.Child("timeZone"), "must be the time zone of the schedule, as in Asia/Shanghai or UTC"))
	}
	return errs
}

func validateReplicaShare(path *field.Path, s ReplicaShare) field.ErrorList {
	errs := append(validateClusterSelector(path.Child("in"), s.In), validateBetween(path.Child("min"), s.Min, 0, maxShare)...)
	if s.Weight != nil {
		errs = append(errs, validateBetween(path.Child("weight"), *s.Weight, 0, maxShare)...)
	}
	if s.Max != nil {
		errs = append(errs, validateBetween(path.Child("max"), *s.Max, s.Min, math.MaxInt32)...)
	}
	return errs
}

func validateScheduledShares(path *field.Path, s ScheduledShares) field.ErrorList {
	errs := validateItems(path.Child("shares"), s.Shares, maxEntries, validateReplicaShare)
	if len(s.Shares) == 0 {
		errs = append(errs, field.Required(path.Child("shares"), "must list the shares for this time of the day"))
	}
	if !timeOfDay.MatchString(s.From) {
		errs = append(errs, field.Invalid(path.Child("from"), s.From, `must be a time from "00:00" to "23:59"`))
	}
	if !timeOfDay.MatchString(s.To) || s.To == s.From {
		errs = append(errs, field.Invalid(path.Child("to"), s.To, `must be a time from "00:00" to "23:59", and differ from the field from`))
	}
	return errs
}

func validateRolloutStep(path *field.Path, s RolloutStep) field.ErrorList {
	upTo := func(limit int32) func(*field.Path, int32) field.ErrorList {
		return func(path *field.Path, n int32) field.ErrorList { return validateBetween(path, n, 0, limit) }
	}
	errs := slices.Concat(
		validateClusterSelector(path.Child("in"), s.In),
		validateWait(path.Child("soak"), s.Soak, 0),
		validateItems(path.Child("traffic"), s.Traffic, maxStages, upTo(100)),
		validateItems(path.Child("partitions"), s.Partitions, maxStages, upTo(maxShare)),
	)
	for i := 1; i < min(len(s.Traffic), maxStages); i++ {
		if s.Traffic[i] <= s.Traffic[i-1] {
			errs = append(errs, field.Invalid(path.Child("traffic").Index(i), s.Traffic[i], "the percentages must rise, as in [5, 25, 100]"))
		}
	}
	for i := 1; i < min(len(s.Partitions), maxStages); i++ {
		if s.Partitions[i] >= s.Partitions[i-1] {
			errs = append(errs, field.Invalid(path.Child("partitions").Index(i), s.Partitions[i], "the partitions must fall, as in [4, 2]"))
		}
	}
	if len(s.Traffic) > 0 && len(s.Partitions) > 0 {
		errs = append(errs, field.Forbidden(path.Child("partitions"), "a step has either traffic or partitions: remove one of them"))
	}
	return errs
}
