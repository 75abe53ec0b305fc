package stores

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/unitization/fence"
)

// checkMaintenanceAge is the name of the check that a maintenance has not been forgotten.
const checkMaintenanceAge = "maintenanceAge"

func hasCheck(f *modelpb.StoreFindings, name string) bool {
	return slices.ContainsFunc(f.GetChecks(), func(c *modelpb.StoreCheck) bool { return c.GetName() == name })
}

// maintenance compares what the spec asks of a member with what its keeper reports. It returns nil if neither has a maintenance.
func (e Evidence) maintenance(m Member) *answers.StoreMaintenance {
	asked := e.Store.Spec.MaintenanceOf(m.Center)
	report, reported := notGreenCheck(m.Findings, fence.CheckMaintenance)
	switch {
	case asked == nil && !reported:
		return nil
	case asked == nil:
		return &answers.StoreMaintenance{State: answers.MaintenanceEnding}
	}
	found := &answers.StoreMaintenance{
		State: answers.MaintenanceRequested, Since: asked.Since.UTC(), Reason: printable(asked.Reason),
		Long: e.Now.Sub(asked.Since.Time) > v1alpha1.LongMaintenance,
	}
	switch {
	case !m.current():
		found.State = answers.MaintenanceUnknown
	case hasCheck(m.Findings, fence.CheckKeeper):
		found.State = answers.MaintenanceUnsupported
	case reason.ConfirmsMaintenance(report.GetFinding(), found.Since): // not a late report about an earlier one
		found.State = answers.MaintenanceConfirmed
	}
	return found
}

// DescribeMaintenance says in a sentence without a subject whether a member is in maintenance.
func DescribeMaintenance(m answers.StoreMaintenance) string {
	since := m.Since.Format(time.RFC3339)
	if m.Reason != "" {
		since += " (" + m.Reason + ")"
	}
	text := "is in maintenance since " + since
	switch m.State {
	case answers.MaintenanceEnding:
		return "is leaving its maintenance, but its keeper has not confirmed that"
	case answers.MaintenanceRequested:
		text = "should be in maintenance since " + since + ", but its keeper has not confirmed that"
	case answers.MaintenanceUnknown:
		text = "should be in maintenance since " + since + ", but its keeper doesn't report"
	case answers.MaintenanceUnsupported:
		text = "is NOT in maintenance, although that was requested at " + since + ": its keeper is of an earlier release, and goes on repairing it"
	}
	if m.Long {
		text += fmt.Sprintf("; WARNING: that is over %.0f hours ago", v1alpha1.LongMaintenance.Hours())
	}
	return text
}

// maintenanceChecks returns what a keeper's own check can't say: that it has not confirmed the maintenance, and that the maintenance lasts long.
func (c checker) maintenanceChecks(m Member) (all []answers.StoreCheck) {
	found := c.maintenance(m)
	if found == nil || found.State == answers.MaintenanceEnding {
		return nil
	}
	end := fmt.Sprintf("run `pentad store maintenance end %s --member %s`", c.Store.Name, m.Center)
	if found.State != answers.MaintenanceConfirmed {
		all = append(all, check(m.Center, fence.CheckMaintenance, answers.Red, "it "+DescribeMaintenance(*found), "don't work on its database yet; or "+end))
	}
	if found.Long {
		all = append(all, check(m.Center, checkMaintenanceAge, answers.Yellow,
			fmt.Sprintf("its maintenance began %s ago, and nothing restarts its database after a crash", c.Now.Sub(found.Since).Truncate(time.Minute)),
			"if the work is done, "+end))
	}
	return all
}

// takesPart reports whether a member can carry out orders. In maintenance, it carries out only those of a Disaster.
func (c checker) takesPart(m Member) bool {
	if c.Store.Spec.MaintenanceOf(m.Center) == nil {
		return m.up()
	}
	return c.disaster && c.usable(m)
}

// usable reports whether a member is up, or its keeper would start it for a Disaster. Keepers don't start Patroni or etcd.
func (c checker) usable(m Member) bool {
	driver := c.Store.Spec.Driver()
	return m.up() || m.current() && hasCheck(m.Findings, fence.CheckMaintenance) && driver != v1alpha1.DriverPatroni && driver != v1alpha1.DriverQuorum
}

// despiteMaintenance turns the checks yellow that a maintenance may have made red at the target of a Disaster, and says what is unknown then.
func (c checker) despiteMaintenance(all []answers.StoreCheck, target Member) []answers.StoreCheck {
	if target.up() || !c.usable(target) {
		return all
	}
	all = yellowIf(all, func(found answers.StoreCheck) bool {
		return found.Member == target.Center && hasCheck(target.Findings, found.Name)
	})
	return append(all, check(target.Center, answers.CheckLossLimit, answers.Yellow,
		"it is stopped for maintenance, so it is unknown how far it is behind, and whether it starts",
		"tell its administrator that the keeper will start it, or choose another target"))
}

// MaintenanceCondition returns the condition KeepersInCharge for a state, without a time.
func MaintenanceCondition(state answers.Store) metav1.Condition {
	c := metav1.Condition{Type: v1alpha1.ConditionKeepersInCharge, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonMaintenance}
	var lines []string
	for _, m := range state.Members {
		if m.Maintenance == nil {
			continue
		}
		lines = append(lines, "member "+m.Center+" "+DescribeMaintenance(*m.Maintenance))
		if m.Maintenance.State != answers.MaintenanceConfirmed {
			c.Reason = v1alpha1.ReasonMaintenanceUnconfirmed
		} else if m.Maintenance.Long && c.Reason == v1alpha1.ReasonMaintenance {
			c.Reason = v1alpha1.ReasonLongMaintenance
		}
	}
	if c.Message = strings.Join(lines, "; "); len(lines) == 0 {
		c.Status, c.Reason, c.Message = metav1.ConditionTrue, v1alpha1.ReasonNoMaintenance, "no member is in maintenance"
	}
	return c
}
