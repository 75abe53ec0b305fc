package registries

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// worstFirst orders the states of imports.
var worstFirst = []string{
	answers.RegistryFailed, answers.RegistryLost, answers.RegistrySilent, answers.RegistryWaiting, answers.RegistryEmpty, answers.RegistrySynced,
}

// Conditions returns the conditions Imported and Exported for a state, without times.
func Conditions(state answers.Registry) []metav1.Condition {
	return []metav1.Condition{imported(state), exported(state)}
}

func imported(state answers.Registry) metav1.Condition {
	if len(state.Imports) == 0 {
		return condition(v1alpha1.ConditionImported, v1alpha1.ReasonNotUsed, "the spec has no import")
	}
	worst := slices.MinFunc(state.Imports, func(a, b answers.RegistryImport) int {
		return slices.Index(worstFirst, a.State) - slices.Index(worstFirst, b.State)
	})
	// Several clusters may import one service, so their counts of services can't be added.
	var parts []string
	for _, i := range state.Imports {
		part := fmt.Sprintf("%s imports %s of %s", i.Cluster, count(i.Instances, "instance", "instances"), count(i.Services, "service", "services"))
		if i.LeftOut > 0 {
			part += fmt.Sprintf(", and leaves out %d", i.LeftOut)
		}
		if len(i.Collisions) > 0 {
			part += " (names collide: " + i.Collisions[0] + ")"
		}
		parts = append(parts, part)
	}
	if i := slices.IndexFunc(state.Imports, func(i answers.RegistryImport) bool { return i.State == worst.State && i.Error != "" }); i >= 0 {
		worst = state.Imports[i]
		parts = slices.Insert(parts, 0, worst.Cluster+": "+worst.Error)
	}
	return condition(v1alpha1.ConditionImported, worst.State, strings.Join(parts, "; "))
}

func exported(state answers.Registry) metav1.Condition {
	e := state.Export
	if e == nil {
		return condition(v1alpha1.ConditionExported, v1alpha1.ReasonNotUsed, "the spec has no export")
	}
	message := fmt.Sprintf("%s exports %s", e.Cluster, count(e.Entries, "entry", "entries"))
	if e.Removal > 0 {
		message = fmt.Sprintf("the removal of %d entries waits, with the code %s: run `pentad registry confirm %s`; %s",
			e.Removal, e.RemovalCode, state.Name, message)
	}
	if e.Error != "" {
		message = e.Cluster + ": " + e.Error + "; " + message
	}
	return condition(v1alpha1.ConditionExported, e.State, message)
}

// condition replaces control characters in the message, because it has text from a registry, and kubectl prints it.
func condition(kind, reason, message string) metav1.Condition {
	c := metav1.Condition{Type: kind, Status: metav1.ConditionFalse, Reason: reason, Message: strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, message)}
	if reason == answers.RegistrySynced || reason == answers.RegistryPurged {
		c.Status = metav1.ConditionTrue
	}
	return c
}

func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
