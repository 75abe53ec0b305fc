package serve

import (
	"bytes"
	"slices"
	"time"

	"pentad.dev/pentad/federation/feed"
)

// A data plane that rejects a resource because of a policy also misses the owners of shards in it. So the feed has each such resource
// in two forms: full, and bare, which is without the policy (rule 11). The table's entry has the content that most streams get, and
// the others have an exception. This file keeps both up to date. trial.go and verdict.go decide which stream gets which form.
//
// Everything here needs the table's write lock.

// Bare is a resource without the policy of its service.
type Bare struct {
	// Type is the type URL.
	Type string
	// Service and Version identify the policy. Body is an encoded google.protobuf.Any. All three are empty for a deleted record.
	Service, Version string
	Body             []byte
}

type resourceID struct{ url, name string }

type policyID struct{ service, version string }

// policy is one version of a service's policy.
type policy struct {
	policyID
	resources map[*forms]struct{}
	// trial is set while most streams wait for the first ones to accept the policy.
	trial *trial
	// without contains the streams that get the bare forms. The value is nil as long as the policy is only a suspect.
	without map[*inbox]*Rejection
	// first contains the first rejection of up to two identities. With two, the whole view gets the bare forms.
	first []*Rejection
}

func (p *policy) rejected() bool { return len(p.first) == rejecters }

// forms contains both forms of a resource.
type forms struct {
	resourceID
	full, bare *resource
	policy     *policy
	// held says that the table's entry keeps the previous content until the policy's trial ends.
	held bool
	// streams contains the streams with an exception for the resource.
	streams map[*inbox]struct{}
}

// receiver is what policies know of a stream.
type receiver struct {
	// number is lower for older streams.
	number         uint64
	node, identity string
	// exceptions contains the content that the stream gets instead of the table's entries.
	exceptions map[resourceID]*resource
	// policies contains those that the stream tries, or does not get.
	policies map[*policy]struct{}
}

// change contains the records of one batch for a resource that has or gets two forms. Either may be nil.
type change struct {
	full *feed.Record
	bare *Bare
}

// applyPolicies applies the records for resources with two forms, and returns the other records.
func (t *table) applyPolicies(b feed.Batch, now time.Time) []*feed.Record {
	if t.bareOf == nil {
		return b.Records
	}
	changes := map[resourceID]change{}
	if b.Reset {
		for id := range t.forms {
			changes[id] = change{full: &feed.Record{}, bare: &Bare{}}
		}
	}
	var usual, others []*feed.Record
	for _, r := range b.Records {
		if bare, ok := t.bareOf(r.Kind, r.Value); ok {
			id := resourceID{bare.Type, r.Key}
			changes[id] = change{changes[id].full, &bare}
		} else {
			usual = append(usual, r)
		}
	}
	for _, r := range usual {
		id := resourceID{r.Kind, r.Key}
		if c, ok := changes[id]; ok || t.forms[id] != nil {
			changes[id] = change{r, c.bare}
		} else {
			others = append(others, r)
		}
	}
	known := map[*policy]bool{}
	for id, c := range changes {
		t.change(id, c, known, now)
	}
	for p, old := range known {
		if !old {
			t.beginTrial(p, now)
		}
	}
	// Routes that wait for a trial may name a cluster that is removed now, and removals never wait.
	if slices.ContainsFunc(b.Records, func(r *feed.Record) bool { return r.Kind == ClusterType && r.Value == nil }) {
		for p := range t.trials {
			t.endTrial(p, now)
		}
	}
	return others
}

// change applies the records of one resource. It adds the resource's policy to known, with false if this batch has brought it.
func (t *table) change(id resourceID, c change, known map[*policy]bool, now time.Time) {
	sh := t.shelf(id.url)
	content := func(body []byte) *resource {
		if body == nil {
			return nil
		}
		return t.resource(sh, id.name, body, hashOf(body), t.at)
	}
	f := t.forms[id]
	if f == nil {
		f = &forms{resourceID: id, streams: map[*inbox]struct{}{}}
		if sh.has(id.name) {
			f.full, f.bare = sh.entries[id.name].res, sh.entries[id.name].res
		}
		t.forms[id] = f
	}
	if c.full != nil {
		f.full = content(c.full.Value)
	}
	switch {
	case f.full == nil, c.bare != nil && c.bare.Body == nil:
		t.moveTo(f, nil)
		f.held = false
		delete(t.forms, id)
	case c.bare != nil:
		before := f.bare
		f.bare = content(c.bare.Body)
		p := t.policyOf(policyID{c.bare.Service, c.bare.Version}, known)
		t.moveTo(f, p)
		// Only a change of nothing but the policy may wait. Anything else may be a freeze.
		f.held = (f.held && p.trial != nil || !known[p]) && alike(before, f.bare) && !alike(t.get(id.url, id.name), f.full)
	}
	t.show(f, now)
}

// policyOf returns a policy, which it adds if necessary.
func (t *table) policyOf(id policyID, known map[*policy]bool) *policy {
	p, old := t.policies[id]
	if !old {
		p = &policy{policyID: id, resources: map[*forms]struct{}{}, without: map[*inbox]*Rejection{}}
		t.policies[id] = p
	}
	if _, ok := known[p]; !ok {
		known[p] = old
	}
	return p
}

// moveTo gives a resource another policy, or none. A policy without resources is forgotten.
func (t *table) moveTo(f *forms, p *policy) {
	old := f.policy
	if old == p {
		return
	}
	if f.policy = p; p != nil {
		p.resources[f] = struct{}{}
	}
	if old == nil {
		return
	}
	if delete(old.resources, f); len(old.resources) == 0 {
		delete(t.policies, old.policyID)
		delete(t.trials, old)
		for _, ib := range old.involved() {
			delete(ib.policies, old)
		}
		old.trial = nil
		clear(old.without)
	}
}

// involved returns the streams that try the policy or don't get it, possibly twice. p may be nil.
func (p *policy) involved() (all []*inbox) {
	if p == nil {
		return nil
	}
	for ib := range p.without {
		all = append(all, ib)
	}
	if p.trial != nil {
		all = append(all, p.trial.canaries...)
	}
	return all
}

// show updates the table's entry and all exceptions for a resource, and wakes the streams whose content changes.
func (t *table) show(f *forms, now time.Time) {
	for _, ib := range f.policy.involved() {
		f.except(ib, t.contentFor(ib, f.resourceID)) // so that put doesn't mark it
	}
	if !f.held {
		r := &feed.Record{Kind: f.url, Key: f.name, At: t.at}
		if f.policy != nil && f.policy.rejected() {
			r.Value, r.Hash = f.bare.body(), f.bare.hash
		} else if f.full != nil {
			r.Value, r.Hash = f.full.body(), f.full.hash
		}
		wake(t.put(r, now, nil))
	}
	for ib := range f.streams {
		t.showTo(ib, f, now)
	}
}

// showTo updates the exception of one stream, and wakes the stream if its content changes.
func (t *table) showTo(ib *inbox, f *forms, now time.Time) {
	had, usual := t.contentFor(ib, f.resourceID), t.get(f.url, f.name)
	gets := usual
	if p := f.policy; p != nil {
		switch _, without := p.without[ib]; {
		case without:
			gets = f.bare
		case p.trial.has(ib):
			gets = f.full
		case f.held:
			gets = had
		}
	}
	delete(ib.exceptions, f.resourceID)
	if !alike(had, gets) {
		wake(ib.mark(f.url, f.name, now, nil))
	}
	if alike(gets, usual) {
		delete(f.streams, ib)
	} else {
		f.except(ib, gets)
	}
}

func (f *forms) except(ib *inbox, res *resource) {
	if ib.exceptions == nil {
		ib.exceptions = map[resourceID]*resource{}
	}
	ib.exceptions[f.resourceID], f.streams[ib] = res, struct{}{}
}

// contentFor returns what a stream gets for a name, like get. The read lock is enough.
func (t *table) contentFor(ib *inbox, id resourceID) *resource {
	if res := ib.exceptions[id]; res != nil {
		return res
	}
	if ib.demand != nil && ib.demand.own[id] != nil {
		return ib.demand.own[id]
	}
	return t.sampleFor(ib, t.get(id.url, id.name))
}

// update applies a change of what one stream gets of a policy.
func (t *table) update(ib *inbox, p *policy, now time.Time) {
	if _, without := p.without[ib]; without || p.trial.has(ib) {
		if ib.policies == nil {
			ib.policies = map[*policy]struct{}{}
		}
		ib.policies[p] = struct{}{}
	} else {
		delete(ib.policies, p)
	}
	for f := range p.resources {
		t.showTo(ib, f, now)
	}
}

// forget removes a stream that has ended. It takes the write lock.
func (t *table) forget(ib *inbox) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range ib.policies {
		delete(p.without, ib)
		p.trial.drop(ib)
	}
	for id := range ib.exceptions {
		delete(t.forms[id].streams, ib)
	}
	ib.policies, ib.exceptions = nil, nil
}

// alike reports whether two resources have the same content. Either may be nil.
func alike(a, b *resource) bool {
	return a == b || a != nil && b != nil && a.missing == b.missing && bytes.Equal(a.body(), b.body())
}

func wake(all []*inbox) {
	for _, ib := range all {
		ib.signal()
	}
}
