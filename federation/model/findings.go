package model

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// KindStoreFindings is what the keeper of a store's member has found, in the feed ReportsFeed(cluster); the key is the Store's name.
	KindStoreFindings = "StoreFindings"

	// StoreFindingsRefresh is the longest time between two StoreFindings of a member, while its agent runs. The agent writes the record sooner
	// if something important has changed.
	StoreFindingsRefresh = 10 * time.Second

	// MaxStoreChecks and MaxStoreMoves limit the lists of a StoreFindings, and MaxStoreParts the parts of each move.
	MaxStoreChecks = 32
	MaxStoreMoves  = 8
	MaxStoreParts  = 32
	// MaxStoreSteps limits the steps of each move.
	MaxStoreSteps = 8
	// MaxStoreSettings limits the settings of a StoreFindings.
	MaxStoreSettings = 64
	// MaxStoreName limits the names in a StoreFindings, and MaxStoreText all its other texts. Both are in bytes.
	MaxStoreName = 64
	MaxStoreText = 1024
	// MaxStoreTime limits the durations in a StoreFindings, so that their sums can't overflow.
	MaxStoreTime = 365 * 24 * time.Hour
)

// DecodeStoreFindings decodes and validates the Value of a record of KindStoreFindings.
func DecodeStoreFindings(key string, value []byte) (*modelpb.StoreFindings, error) {
	f := &modelpb.StoreFindings{}
	if err := unmarshal(KindStoreFindings, key, value, f); err != nil {
		return nil, err
	}
	if f.GetStore() != key {
		return nil, misplaced(KindStoreFindings, key, "store", f.GetStore())
	}
	if err := invalid(KindStoreFindings, key, validateStoreFindings(f)); err != nil {
		return nil, err
	}
	return f, nil
}

// findingsErrors collects the mistakes in a StoreFindings.
type findingsErrors struct{ field.ErrorList }

func (e *findingsErrors) text(parent *field.Path, name, text string, most int) {
	if len(text) > most {
		e.ErrorList = append(e.ErrorList, field.TooLong(parent.Child(name), "", most))
	}
}

func (e *findingsErrors) duration(parent *field.Path, name string, value uint64, unit time.Duration) {
	if most := uint64(MaxStoreTime / unit); value > most {
		e.ErrorList = append(e.ErrorList, field.Invalid(parent.Child(name), value, fmt.Sprintf("must be at most %d, which is one year", most)))
	}
}

func validateStoreFindings(f *modelpb.StoreFindings) field.ErrorList {
	checks, moves := field.NewPath("checks"), field.NewPath("moves")
	if n := len(f.GetChecks()); n > MaxStoreChecks {
		return field.ErrorList{field.TooMany(checks, n, MaxStoreChecks)}
	}
	if n := len(f.GetMoves()); n > MaxStoreMoves {
		return field.ErrorList{field.TooMany(moves, n, MaxStoreMoves)}
	}
	settings := field.NewPath("settings")
	if n := len(f.GetSettings()); n > MaxStoreSettings {
		return field.ErrorList{field.TooMany(settings, n, MaxStoreSettings)}
	}
	e := findingsErrors{append(validateName(field.NewPath("store"), f.GetStore()), validateMember(field.NewPath("member"), f.GetMember())...)}
	e.text(nil, "error", f.GetError(), MaxStoreText)
	e.text(nil, "version", f.GetVersion(), MaxStoreName)
	e.text(nil, "lineage", f.GetLineage(), MaxStoreText)
	e.text(nil, "instance", f.GetInstance(), MaxStoreText)
	e.text(nil, "doing", f.GetDoing(), MaxStoreText)
	e.duration(nil, "lag_ms", f.GetLagMs(), time.Millisecond)
	e.duration(nil, "clock_ahead_ms", uint64(max(f.GetClockAheadMs(), -f.GetClockAheadMs())), time.Millisecond)
	for i, check := range f.GetChecks() {
		e.check(checks.Index(i), check)
	}
	for i, move := range f.GetMoves() {
		e.move(moves.Index(i), move)
	}
	for i, setting := range f.GetSettings() {
		e.text(settings.Index(i), "name", setting.GetName(), MaxStoreName)
		e.text(settings.Index(i), "value", setting.GetValue(), MaxStoreText)
	}
	return e.ErrorList
}

func (e *findingsErrors) check(path *field.Path, c *modelpb.StoreCheck) {
	if c.GetName() == "" {
		e.ErrorList = append(e.ErrorList, field.Required(path.Child("name"), "a check has a name"))
	}
	if light := c.GetLight(); light < modelpb.StoreLight_STORE_LIGHT_GREEN || light > modelpb.StoreLight_STORE_LIGHT_RED {
		e.ErrorList = append(e.ErrorList, field.NotSupported(path.Child("light"), light.String(),
			[]string{"STORE_LIGHT_GREEN", "STORE_LIGHT_YELLOW", "STORE_LIGHT_RED"}))
	}
	e.text(path, "name", c.GetName(), MaxStoreName)
	e.text(path, "finding", c.GetFinding(), MaxStoreText)
	e.text(path, "remedy", c.GetRemedy(), MaxStoreText)
}

func (e *findingsErrors) move(path *field.Path, m *modelpb.StoreMove) {
	e.text(path, "switchover", m.GetSwitchover(), MaxStoreText)
	e.text(path, "switchover_uid", m.GetSwitchoverUid(), MaxStoreName)
	e.text(path.Child("loss"), "uncounted", m.GetLoss().GetUncounted(), MaxStoreText)
	e.text(path.Child("loss"), "saved", m.GetLoss().GetSaved(), MaxStoreText)
	if n := len(m.GetParts()); n > MaxStoreParts {
		e.ErrorList = append(e.ErrorList, field.TooMany(path.Child("parts"), n, MaxStoreParts))
		return
	}
	for i, part := range m.GetParts() {
		at := path.Child("parts").Index(i)
		e.text(at, "action", part.GetAction(), MaxStoreName)
		e.text(at, "name", part.GetName(), MaxStoreName)
		e.duration(at, "took_us", part.GetTookUs(), time.Microsecond)
	}

	if n := len(m.GetSteps()); n > MaxStoreSteps {
		e.ErrorList = append(e.ErrorList, field.TooMany(path.Child("steps"), n, MaxStoreSteps))
		return
	}
	for i, step := range m.GetSteps() {
		at := path.Child("steps").Index(i)
		e.text(at, "action", step.GetAction(), MaxStoreName)
		e.duration(at, "signing_us", step.GetSigningUs(), time.Microsecond)
		e.duration(at, "took_us", step.GetTookUs(), time.Microsecond)
	}
}
