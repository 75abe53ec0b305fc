package model

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// KindRegistryReport is what an agent does with a Registry, in the feed ReportsFeed(cluster); the key is the Registry's name.
	KindRegistryReport = "RegistryReport"

	// MaxRegistryReportItems limits each list of a RegistryReport, and MaxRegistryReportText each of its texts, in bytes.
	MaxRegistryReportItems = 10
	MaxRegistryReportText  = 1024
)

// DecodeRegistryReport decodes and validates the Value of a record of KindRegistryReport.
func DecodeRegistryReport(key string, value []byte) (*modelpb.RegistryReport, error) {
	r := &modelpb.RegistryReport{}
	if err := unmarshal(KindRegistryReport, key, value, r); err != nil {
		return nil, err
	}
	if r.GetRegistry() != key {
		return nil, misplaced(KindRegistryReport, key, "registry", r.GetRegistry())
	}
	errs := ValidateSourceName(field.NewPath("registry"), key)
	texts := func(path *field.Path, texts ...string) {
		switch {
		case len(texts) > MaxRegistryReportItems:
			errs = append(errs, field.TooMany(path, len(texts), MaxRegistryReportItems))
		case slices.ContainsFunc(texts, func(text string) bool { return len(text) > MaxRegistryReportText }):
			errs = append(errs, field.TooLong(path, "", MaxRegistryReportText))
		}
	}
	texts(field.NewPath("uid"), r.GetUid())
	texts(field.NewPath("import", "error"), r.GetImport().GetError())
	texts(field.NewPath("import", "reasons"), r.GetImport().GetReasons()...)
	texts(field.NewPath("import", "collisions"), r.GetImport().GetCollisions()...)
	texts(field.NewPath("export", "error"), r.GetExport().GetError())
	texts(field.NewPath("export", "removal_code"), r.GetExport().GetRemovalCode())
	if err := invalid(KindRegistryReport, key, errs); err != nil {
		return nil, err
	}
	return r, nil
}

// ImportStateName returns the state of an import as operators see it.
func ImportStateName(r *modelpb.ImportReport) string {
	return shownState(r.GetState(), r.GetInstances(), r.GetError())
}

// ExportStateName returns the state of an export as operators see it.
func ExportStateName(r *modelpb.ExportReport) string {
	return shownState(r.GetState(), r.GetEntries()+r.GetPending(), r.GetError())
}

// shownState returns Empty for a direction that runs, but has nothing and says why. Reports have no such state, so older servers can read them.
func shownState(state modelpb.RegistryState, count uint32, why string) string {
	if state == modelpb.RegistryState_REGISTRY_STATE_SYNCED && count == 0 && why != "" {
		return "Empty"
	}
	return RegistryStateName(state)
}

// RegistryStateName returns a state as operators see it, such as Synced.
func RegistryStateName(state modelpb.RegistryState) string {
	name, known := strings.CutPrefix(state.String(), "REGISTRY_STATE_")
	if !known {
		return fmt.Sprintf("State%d", uint32(state))
	}
	return name[:1] + strings.ToLower(name[1:])
}
