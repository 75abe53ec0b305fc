package registries

import (
	"errors"
	"strings"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Status is the state of a Registry, for the agent's admin page. The counts of an import are among the agent's sources.
type Status struct {
	Import *Direction `json:"import,omitempty"`
	Export *Direction `json:"export,omitempty"`
}

// Direction is the state of an import or of an export.
type Direction struct {
	State string `json:"state"`
	Error string `json:"error,omitempty"`
	// LeftOut is set for an import. Entries and Pending are set for an export.
	LeftOut uint32 `json:"leftOut,omitempty"`
	Entries uint32 `json:"entries,omitempty"`
	Pending uint32 `json:"pending,omitempty"`
}

func statusOf(report *modelpb.RegistryReport) (s Status) {
	if i := report.GetImport(); i != nil {
		s.Import = &Direction{State: model.ImportStateName(i), Error: i.GetError(), LeftOut: i.GetLeftOut()}
	}
	if e := report.GetExport(); e != nil {
		s.Export = &Direction{State: model.ExportStateName(e), Error: e.GetError(), Entries: e.GetEntries(), Pending: e.GetPending()}
	}
	return s
}

// failure returns the state and the text that a report has for an error.
func failure(err error) (modelpb.RegistryState, string) {
	if errors.Is(err, source.ErrLost) {
		return modelpb.RegistryState_REGISTRY_STATE_LOST, limited(err.Error())
	}
	return modelpb.RegistryState_REGISTRY_STATE_FAILED, limited(err.Error())
}

// limited returns a text as one line that fits into a report.
func limited(text string) string {
	text = strings.ReplaceAll(text, "\n", "; ")
	return strings.ToValidUTF8(text[:min(len(text), model.MaxRegistryReportText)], "")
}

// appendLimited appends a text to a list of a report, if the list has room.
func appendLimited(list []string, text string) []string {
	if len(list) == model.MaxRegistryReportItems {
		return list
	}
	return append(list, limited(text))
}

// shareLoss marks a synced export as lost while the import gets no answer from the same registry. An idle export asks only once a minute.
func shareLoss(report *modelpb.RegistryReport) {
	i, e := report.GetImport(), report.GetExport()
	if i.GetState() == modelpb.RegistryState_REGISTRY_STATE_LOST && model.ExportStateName(e) == "Synced" {
		e.State, e.Error = i.GetState(), i.GetError()
	}
}
