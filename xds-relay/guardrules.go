package relay

import (
	"context"
	"encoding/json"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

// addLoadTest adds a test that prepares or runs to the rules of the declared Unitizations, with the units that have a shadow.
func (p *pipeline) addLoadTest(rules *permitpb.RulesResponse, declared []catalog.Rules, m *modelpb.Marking) {
	running := m.GetState() == modelpb.MarkingState_MARKING_STATE_RUNNING
	if !running && m.GetState() != modelpb.MarkingState_MARKING_STATE_PREPARING || p.feeds == nil {
		return
	}
	rules.LoadTest = &permitpb.LoadTest{Uid: m.GetUid(), CredentialSha256: m.GetCredentialSha256(), Services: m.GetServices(), Running: running}
	intent, ok := p.feeds.Get(feed.IntentID)
	if !ok {
		return
	}

	lacksShadow := func(name string) bool {
		var store v1alpha1.Store
		record, ok := intent.Get(v1alpha1.KindStore, name)
		return !ok || json.Unmarshal(record.Value, &store) != nil || store.Spec.Shadow == nil
	}

	for i, r := range rules.GetRules() {
		for _, unit := range declared[i].Spec.Units {
			// A guard doesn't know which store a request writes to, so each of them needs a shadow.
			if stores := unit.AllStores(); len(stores) > 0 && !slices.ContainsFunc(stores, lacksShadow) {
				r.ShadowedUnits = append(r.ShadowedUnits, unit.Name)
			}
		}
		slices.Sort(r.ShadowedUnits)
	}
}

// reservingLease tells a guard in each permit whether keys are reserved, because the permit may arrive before the rules.
type reservingLease struct {
	permit.Lease
	pipeline *pipeline
}

// Answer implements permit.Lease.
func (l reservingLease) Answer(ctx context.Context, ask *permitpb.Ask) (*permitpb.Answer, error) {
	answer, err := l.Lease.Answer(ctx, ask)
	for _, r := range l.pipeline.latest.Load().GetRules() {
		held := func(m *permitpb.Map) bool { return m.GetUnitization() == r.GetUnitization() }
		if r.GetReservedPrefix() != "" && slices.ContainsFunc(answer.GetMaps(), held) {
			answer.KeysReserved = true
		}
	}
	return answer, err
}

// storelessUnits returns the units whose late writes no fence stops, sorted.
func storelessUnits(spec *v1alpha1.UnitizationSpec) (names []string) {
	for _, unit := range spec.Units {
		if unit.Type.Owns() && unit.Store == "" {
			names = append(names, unit.Name)
		}
	}
	slices.Sort(names)
	return names
}
