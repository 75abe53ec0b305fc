package outage

import (
	"fmt"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/targets"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/stores"
)

func (f *finder) ofStores() (all []answers.Outage) {
	for _, e := range f.Stores {
		if o := f.ofStore(e); o != nil {
			o.Kind, o.Name = v1alpha1.KindStore, e.Store.Name
			all = append(all, *o)
		}
	}
	return all
}

// unseen describes each former primary that has not reported since a Disaster replaced it. It may be open.
func (f *finder) unseen() (all []string) {
	for _, e := range f.Stores {
		for _, finding := range stores.Unseen(e) {
			all = append(all, "store "+e.Store.Name+": "+finding)
		}
	}
	return all
}

func (f *finder) ofStore(e stores.Evidence) *answers.Outage {
	s := e.Store
	at := slices.IndexFunc(s.Spec.Members, func(m v1alpha1.StoreMember) bool { return m.Center == s.Status.Primary })
	switch {
	case f.leaderless():
		return f.noLeader(s.Spec.HoldsPermit && !s.Promises(f.Declared))
	case s.Status.State != v1alpha1.StoreOpen || at < 0:
		return moving(s.Status.Switchover)
	case s.Status.Unproven == v1alpha1.UnprovenPrimary:
		return unadopted(e)
	}
	cluster := s.Spec.Members[at].Cluster
	var o *answers.Outage
	if s.Spec.HasKeepers() {
		if o = stores.Outage(e); o == nil || o.Unknown && !f.heard(cluster) && stores.SeenWriting(e) {
			return nil
		}
	} else {
		o = f.ofWebhook(e, cluster)
	}
	if !f.heard(cluster) {
		silent := f.silent([]string{cluster})
		silent.Message += ", where the primary is"
		if !silent.Unknown && !f.used(s.Name) { // an evacuation moves only the stores of units
			if plan := f.planFor(f.lostAround(s.Status.Primary)); plan.advice == "" || slices.Contains(plan.left, "store "+s.Name) {
				silent.Remedy = f.replacement(e)
			}
		}
		return silent
	}
	return o
}

// unadopted is the outage of a store whose primary was never seen open. Its remedy suggests no Disaster.
func unadopted(e stores.Evidence) *answers.Outage {
	finding, remedy := stores.Unproven(e.Store)
	o := &answers.Outage{Reason: answers.OutagePrimary, Unknown: true, Message: finding, Remedy: remedy}

	if !e.Store.Spec.HasKeepers() {
		return o
	}
	if known := stores.Outage(e); known != nil && !known.Unknown {
		o.Message = "the adoption is unfinished: " + known.Message
		o.Unknown = false
	}
	return o
}

// ofWebhook judges a store by its agent's last call. A webhook that fails may stand beside a database that works.
func (f *finder) ofWebhook(e stores.Evidence, cluster string) *answers.Outage {
	s, o := e.Store, &answers.Outage{Reason: answers.OutagePrimary, Unknown: true}

	for _, m := range f.OpenWebhooks[s.Name] {
		if m.Center != s.Status.Primary && f.heard(m.Cluster) {
			o.Reason = answers.OutageTwoWriters
			o.Message = "TWO WRITERS are possible: the webhook in " + m.Center +
				" reports an open primary, but the primary is in " + s.Status.Primary
			o.Remedy = "close the member in " + m.Center + ", and compare the data of both"
			return o
		}
	}

	switch failure, reported := f.Drivers[s.Name]; {
	case !reported:
		o.Message, o.Remedy = "the agent of cluster "+cluster+" has not reported on the primary", "see the agent's log"
	case failure != "":
		o.Message = "the webhook of the primary in " + s.Status.Primary + " fails: " + failure
		o.Remedy = f.replacement(e)
	default:
		return nil
	}
	return o
}

// replacement returns the remedy for a primary that may be lost.
func (f *finder) replacement(e stores.Evidence) string {
	return "repair the primary" + stores.OrMove(e, f.heard)
}

// used reports whether a unit has the store.
func (f *finder) used(store string) bool {
	for u := range f.Declared.Unitizations() {
		if slices.ContainsFunc(u.Spec.Units, func(unit v1alpha1.Unit) bool { return unit.HasStore(store) }) {
			return true
		}
	}
	return false
}

// moving is the outage of shards or a store that Pentad itself has closed. Without a switchover, a restore has.
func moving(switchover string) *answers.Outage {
	if switchover == "" {
		return &answers.Outage{
			Reason: answers.OutageMoving, Message: "closed until the owner is decided", Remedy: `see "Open the units" in docs/guides/run/backup.md`,
		}
	}
	return &answers.Outage{
		Reason: answers.OutageMoving, Message: "closed by switchover " + switchover,
		Remedy: "`pentad switchover explain " + switchover + "` says what it waits for",
	}
}

// ofUnitizations returns one outage for all ranges that have the same unit, cells and state.
func (f *finder) ofUnitizations(ofStores []answers.Outage) (all []answers.Outage) {
	for u := range f.Declared.Unitizations() {
		var found []*answers.Outage
		byOwner := map[string]*answers.Outage{}
		for _, r := range u.Status.Ranges {
			owner := fmt.Sprint(r.Unit, r.Cells, r.State, " ", r.Switchover)
			o, known := byOwner[owner]
			if !known {
				if o = f.ofRange(u, r, ofStores); o != nil {
					o.Kind, o.Name, o.Unit = v1alpha1.KindUnitization, u.Name, r.Unit
					found = append(found, o)
				}
				byOwner[owner] = o
			}
			if o != nil {
				o.Shards = withRange(o.Shards, r.ShardRange)
			}
		}
		for _, o := range found {
			all = append(all, *o)
		}
	}
	return all
}

// withRange appends a range, or extends the last one.
func withRange(shards []answers.Shards, r v1alpha1.ShardRange) []answers.Shards {
	if n := len(shards); n > 0 && shards[n-1].To+1 == int(r.From) {
		shards[n-1].To = int(r.To)
		return shards
	}
	return append(shards, answers.Shards{From: int(r.From), To: int(r.To)})
}

// ofRange returns the first cause that is certain, or else the first that is possible. Failing calls make a possible cause certain.
func (f *finder) ofRange(u *v1alpha1.Unitization, r v1alpha1.OwnedRange, ofStores []answers.Outage) *answers.Outage {
	switch {
	case f.leaderless():
		return f.noLeader(u.Spec.Isolation == v1alpha1.IsolationStop)
	case r.State != v1alpha1.RangeOpen:
		return moving(r.Switchover)
	}
	var centers []string
	for _, cell := range r.Cells {
		centers = append(centers, strings.TrimPrefix(cell, r.Unit+"."))
	}
	ofStore := ofUnitStore(u, r.Unit, ofStores)
	lost := f.lost(centers)
	if lost != nil && u.Spec.Guard && u.Spec.Isolation == v1alpha1.IsolationStop {
		lost.Unknown = false // guards take no promises, so they refuse writes even if their center still runs
	}
	causes := []*answers.Outage{lost, ofStore, f.ofCells(u, r, ofStore), f.ofRelays(u, centers), f.ofGuards(u, r)}
	for _, service := range u.Spec.Services {
		causes = append(causes, f.unserved(service.Name))
	}
	causes = slices.DeleteFunc(causes, func(o *answers.Outage) bool { return o == nil })
	if at := slices.IndexFunc(causes, func(o *answers.Outage) bool { return !o.Unknown }); at >= 0 {
		return causes[at]
	}
	if len(causes) == 0 {
		o := f.ofUnitCalls(u, r.Unit, nearlyAll)
		if o != nil {
			o.Remedy += f.distantPrimary(u, r.Unit, centers)
		}
		return o
	}
	if f.ofUnitCalls(u, r.Unit, many) != nil {
		causes[0].Unknown, causes[0].Message = false, "calls fail, and "+causes[0].Message
	}
	return causes[0]
}

// distantPrimary continues the remedy for failing calls if a store of the unit has moved without it.
func (f *finder) distantPrimary(u *v1alpha1.Unitization, unit string, centers []string) string {
	at := slices.IndexFunc(u.Spec.Units, func(declared v1alpha1.Unit) bool { return declared.Name == unit })
	for s := range f.Declared.Stores() {
		if at >= 0 && u.Spec.Units[at].HasStore(s.Name) && !slices.Contains(centers, s.Status.Primary) {
			return fmt.Sprintf("; the primary of store %s is in %s: if the instances in %s don't follow it, move the unit there",
				s.Name, s.Status.Primary, listed(centers))
		}
	}
	return ""
}

// ofUnitStore returns a copy of the first certain outage of a unit's stores, or else of the first possible one.
func ofUnitStore(u *v1alpha1.Unitization, unit string, ofStores []answers.Outage) *answers.Outage {
	at := slices.IndexFunc(u.Spec.Units, func(declared v1alpha1.Unit) bool { return declared.Name == unit })

	var worst *answers.Outage
	for _, o := range ofStores {
		if at < 0 || !u.Spec.Units[at].HasStore(o.Name) {
			continue
		}
		if worst == nil || worst.Unknown && !o.Unknown {
			o.Message = "store " + o.Name + ": " + o.Message
			worst = &o
		}
	}
	return worst
}

// ofCells returns an outage if no active cell is known to have a ready instance of some service. ofStore may be nil.
func (f *finder) ofCells(u *v1alpha1.Unitization, r v1alpha1.OwnedRange, ofStore *answers.Outage) *answers.Outage {
	var lacking, silent []string
	for _, service := range u.Spec.Services {
		var clusters []string
		for _, cell := range r.Cells {
			clusters = append(clusters, f.Services[service.Name].Cells[cell]...)
		}
		if len(clusters) == 0 {
			lacking = append(lacking, service.Name)
		} else if !slices.ContainsFunc(clusters, f.heard) {
			silent = append(silent, clusters...)
		}
	}
	switch {
	case len(lacking) > 0:
		o := &answers.Outage{
			Reason: answers.OutageNoInstance, Message: fmt.Sprintf("no instance of %s is ready in %s", listed(lacking), listed(r.Cells)),
			Remedy: "start the instances (`pentad service show " + lacking[0] + "`), or move the unit (`pentad switchover create --help`)",
		}
		if store := f.awaitedStore(lacking, r.Cells); store != "" {
			return blameStore(o, ofStore, store)
		}
		if cause := f.ofPrograms(u, r); cause != nil && !cause.Unknown {
			o.Message, o.Remedy = o.Message+": "+cause.Message, cause.Remedy+", or move the unit (`pentad switchover create --help`)"
		}
		return o
	case len(silent) > 0:
		return f.silent(silent)
	}
	return f.ofPrograms(u, r)
}

// ofPrograms returns an outage if the instances of some service are ready, but only hold requests.
func (f *finder) ofPrograms(u *v1alpha1.Unitization, r v1alpha1.OwnedRange) *answers.Outage {
	for _, service := range u.Spec.Services {
		var all targets.Programs
		for _, cell := range r.Cells {
			all = all.With(f.Services[service.Name].Programs[cell])
		}

		if problem, unknown := all.Problem(service.Name); problem != "" {
			message, remedy, _ := strings.Cut(problem, ": ")
			return &answers.Outage{Reason: answers.OutageNoInstance, Unknown: unknown, Message: message, Remedy: remedy}
		}
	}
	return nil
}

// ofGuards returns an outage if callers may choose a cell in which no guard runs. Health checks are reads, which need no guard.
func (f *finder) ofGuards(u *v1alpha1.Unitization, r v1alpha1.OwnedRange) *answers.Outage {
	for _, cell := range r.Cells {
		called := func(s v1alpha1.ServiceBinding) bool {
			return slices.ContainsFunc(f.Services[s.Name].Cells[cell], f.heard)
		}
		if u.Spec.Guard && f.Load.Guarded.Lacks(cell) && slices.ContainsFunc(u.Spec.Services, called) {
			return &answers.Outage{
				Reason: answers.OutageNoGuard, Unknown: true, Message: "no guard of cell " + cell + " asks for permits",
				Remedy: "check the sidecars of " + cell + ", and their way to the relays",
			}
		}
	}
	return nil
}

// ofRelays returns an outage if guards may get no permits. A silent center doesn't count, because callers prefer the other cells.
func (f *finder) ofRelays(u *v1alpha1.Unitization, centers []string) *answers.Outage {
	if !u.Spec.Guard || u.Spec.Isolation != v1alpha1.IsolationStop || v1alpha1.EstateLevel(f.Declared) < load.Level {
		return nil
	}
	for _, center := range centers {
		if silence, ok := f.Load.Relays[center]; (!ok || silence > silentAfter) && f.quiet[center] < silentAfter {
			return &answers.Outage{
				Reason: answers.OutageNoRelay, Unknown: true, Since: f.Now.Add(-silence), Remedy: "start the relays in " + center,
				Message: "no relay is heard in center " + center + ", and guards that reach no other one refuse writes",
			}
		}
	}
	return nil
}
