package intent

import (
	"fmt"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// Apply applies the command at an index of the Raft log and returns its encoded Result. The result depends only on
// the state and the command. Apply panics if the entry isn't a valid command: a replica that skipped it would differ
// from the others for ever, without any sign.
func (f *FSM) Apply(index uint64, encoded []byte) []byte {
	command, err := f.decode(encoded)
	if err != nil {
		if f.config.broken.has(brokenDecode) {
			return Result{Revision: f.Revision()}.encode()
		}
		panic(fmt.Sprintf("intent: cannot apply entry %d of the Raft log: %v: "+
			"this server stops, because it would differ from the others: run the version of Pentad that wrote the entry", index, err))
	}
	if result, ok := f.answers.get(command.GetId()); ok && !f.config.broken.has(brokenNoDedup) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.state.applied = index
		f.notifyProgress()
		return result
	}
	// Only Apply and Restore write, one at a time. So this code may read the state without the lock.
	e := f.begin(index, command)
	result := e.execute(command)
	if result.OK && e.actor != nil {
		e.auditCommand(command)
	}
	answer := result.encode()
	f.publish(e, command.GetId(), answer)
	return answer
}

// begin starts an entry on a copy of the state.
func (f *FSM) begin(index uint64, command *intentpb.Command) *entry {
	e := &entry{f: f, state: f.state, at: proposedAt(command), actor: command.GetActor()}
	e.state.applied = index
	if e.state.incarnation == 0 {
		e.state.begin(uint64(unixSeconds(command)))
		if f.config.broken.has(brokenEpochStart) {
			e.state.ownership.Epoch = 0
		}
	}
	e.before = e.state.ownership
	return e
}

// begin starts a new incarnation. Revisions and epochs count from it.
func (s *state) begin(incarnation uint64) {
	s.incarnation = incarnation
	s.revision = incarnation << revisionBits
	s.ownership.Epoch = incarnation << revisionBits
}

// publish makes an entry visible to readers. The state, the history and the feed change together, so no reader sees
// half an entry, or sees it in one of them but not in the others.
func (f *FSM) publish(e *entry, id, answer []byte) {
	records := e.records()
	f.mu.Lock()
	defer f.mu.Unlock()
	moved := e.state.revision != f.state.revision
	f.checkpoint(e.state.revision)
	f.state = e.state
	f.answers.add(id, answer)
	for _, event := range e.events {
		f.histories[event.Kind].add(event)
		if f.config.broken.has(brokenOneHistory) {
			f.compact(f.histories[event.Kind].compacted)
		}
	}
	if moved {
		f.commitFeed(records)
	}
	if e.owned {
		f.notifyOwnership()
	}
	if e.membersMoved {
		f.notifyMembers()
	}
	f.notifyProgress()
}

// commitFeed moves the feed to the present revision, in a single commit for the whole entry. The caller holds the
// lock, so no reader sees the state without the feed.
func (f *FSM) commitFeed(changes []feed.Change) {
	if f.config.broken.has(brokenFeedProgress) && f.same(changes) {
		return
	}
	if f.config.broken.has(brokenFeedPieces) {
		f.commitPieces(&changes)
	}
	if err := f.feed.CommitAt(f.state.position(), changes...); err != nil {
		panic(fmt.Sprintf("intent: cannot commit revision %d to the feed: %v", f.state.revision, err))
	}
}
