package apply

import "slices"

// maxPastJobs limits inventory.PastJobs.
const maxPastJobs = 1000

// hasCompleted reports whether a Job with this name and pod template has completed in the cluster, or is another cluster's to run.
func (i *inventory) hasCompleted(o *object) bool {
	template := o.templateHash()
	key := hash(o.id + template)
	return i.Objects[o.id].Completed == template || slices.Contains(i.PastJobs, key) || slices.Contains(i.Elsewhere, key)
}

// rememberJob keeps a Job's completion beyond its entry. It does nothing without the hash of a template.
func (i *inventory) rememberJob(id, template string) {
	if key := hash(id + template); template != "" && !slices.Contains(i.PastJobs, key) {
		i.PastJobs = append(i.PastJobs, key)
		i.PastJobs = i.PastJobs[max(len(i.PastJobs)-maxPastJobs, 0):]
	}
}

// recordJob updates the entry of a Job that is applied or about to be.
func (p *pass) recordJob(o *object) {
	if o.completed {
		return
	}

	e := p.inventory.Objects[o.id]
	e.Started = o.templateHash()
	if o.action == none && condition(o.live, "Complete") != nil {
		p.inventory.rememberJob(o.id, e.Completed)
		e.Completed = e.Started
		p.again = true // to apply the TTL
	}
	p.inventory.Objects[o.id] = e
}

// skipJob keeps a rollback from starting or replacing a Job. The release was good, so its Jobs have completed,
// even if that was in other clusters or the inventory has no record of it.
func (p *pass) skipJob(o *object) {
	if !o.is(kindJob) || o.role != roleRun || !p.rollingBack() || o.action == none || field(o.declared, "spec", "suspend") == true {
		return
	}

	p.inventory.rememberJob(o.id, o.templateHash())
	o.action = none
	o.completed = true
	o.live = nil // a Job of this name may be the one that made the later release fail
}
