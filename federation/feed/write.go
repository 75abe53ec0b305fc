package feed

import (
	"fmt"
	"unicode/utf8"
)

// Begin makes this process the feed's writer. It starts a new incarnation with a single commit of the whole set (rule
// 2). Keys that aren't in whole are deleted, and every reader gets a reset. The incarnation comes from
// NextIncarnation. Begin returns ErrPosition if it isn't above every position that was heard of. Call Begin only
// after the source has answered completely (rule 3). The log owns the values afterwards.
func (l *Log) Begin(incarnation uint64, whole []Change) (Position, error) {
	return l.begin(incarnation, whole, false)
}

// BeginAgain does the same as Begin for a writer whose clock was far ahead. Readers refuse the incarnation from that
// time (rule 5), so the writer goes back to a lower one, and forgets the positions that it heard of. Only a reader
// whose clock was ahead too has accepted anything above.
func (l *Log) BeginAgain(incarnation uint64, whole []Change) (Position, error) {
	return l.begin(incarnation, whole, true)
}

func (l *Log) begin(incarnation uint64, whole []Change, again bool) (Position, error) {
	nodes, err := l.nodes(whole, Position{Incarnation: incarnation, Seq: 1})
	if err != nil {
		return Position{}, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.removed {
		return Position{}, fmt.Errorf("feed %s: begin: %w", l.id, ErrRemoved)
	}
	if again {
		l.pos, l.highest = Position{}, Position{}
		l.generation++
	}
	if h := l.highestLocked(); incarnation <= h.Incarnation {
		return l.pos, fmt.Errorf("feed %s: begin incarnation %d: %w, %s", l.id, incarnation, ErrPosition, h)
	}
	l.role = writing
	l.replace(nodes, Position{Incarnation: incarnation, Seq: 1}, Position{Incarnation: incarnation})
	return l.pos, nil
}

// Commit writes changes as one step, which raises the sequence number by one. It ignores a change that equals the
// present record. If no change is left, nothing is committed. If there are several changes of one key, the last one
// counts. The log owns the values afterwards. Commit returns ErrNotWriter before Begin.
func (l *Log) Commit(changes ...Change) (Position, error) {
	if err := l.check(changes); err != nil {
		return Position{}, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.role != writing {
		return l.pos, fmt.Errorf("feed %s: commit: %w", l.id, ErrNotWriter)
	}
	to := Position{Incarnation: l.pos.Incarnation, Seq: l.pos.Seq + 1}
	if l.write(to, changes) > 0 {
		l.advance(to)
	}
	return l.pos, nil
}

// CommitAt writes changes as one step that ends at to, a later sequence number of the same incarnation. Without
// changes only the position moves. The intent feed is written this way. Its sequence number is the revision, and rule
// 4 doesn't apply to it. The first call on an empty log begins the incarnation.
func (l *Log) CommitAt(to Position, changes ...Change) error {
	if err := l.check(changes); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pos.IsZero() {
		l.floor = Position{Incarnation: to.Incarnation}
	} else if to.Incarnation != l.pos.Incarnation || to.Seq <= l.pos.Seq {
		return fmt.Errorf("feed %s: commit at %s: %w, %s", l.id, to, ErrPosition, l.pos)
	}
	l.role = following
	l.write(to, changes)
	l.advance(to)
	return nil
}

// Restart replaces the content with the state at to. It is used if no older changes are known, as after a Raft
// snapshot. So the floor is to (rule 6), and every reader in the process starts again, whatever its position. The log
// owns the values afterwards.
func (l *Log) Restart(to Position, whole []Change) error {
	nodes, err := l.nodes(whole, to)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.role = following
	l.generation++
	l.replace(nodes, to, to)
	return nil
}

// Resign ends the writing, as after the loss of a leader lease. Later commits fail with ErrNotWriter, and the log
// becomes an ordinary copy.
func (l *Log) Resign() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.role != copied {
		l.role, l.heard, l.alive, l.confirmed = copied, true, l.opts.Now(), true
		l.notify(homed)
	}
}

// write stores the changes that differ from the present records, with position to. It returns their number.
func (l *Log) write(to Position, changes []Change) int {
	now, written := l.opts.Now(), 0
	for _, c := range changes {
		old := l.table.get(c.Kind, c.Key)
		if c.Value == nil && (old == nil || old.Value == nil) {
			continue
		}
		hash := hashValue(c.Value)
		if old != nil && old.Value != nil && c.Value != nil && old.Hash == hash && string(old.Value) == string(c.Value) {
			continue
		}
		l.table.put(&node{Record: Record{Kind: c.Kind, Key: c.Key, Value: c.Value, At: to, Hash: hash}}, now)
		written++
	}
	return written
}

// advance sets the position to to, at the end of a step.
func (l *Log) advance(to Position) {
	l.pos = to
	l.forget()
	l.notify(moved)
}

// forget drops old tombstones, and raises the floor.
func (l *Log) forget() {
	if floor := l.table.forget(l.opts.Tombstones, l.opts.Now()); l.floor.Before(floor) {
		l.floor = floor
	}
}

// replace replaces the whole content with nodes.
func (l *Log) replace(nodes []*node, to, floor Position) {
	now := l.opts.Now()
	l.table = newTable()
	for _, n := range nodes {
		l.table.put(n, now)
	}
	l.floor = floor
	l.advance(to)
}

func (l *Log) nodes(whole []Change, at Position) ([]*node, error) {
	if err := l.check(whole); err != nil {
		return nil, err
	}
	nodes := make([]*node, 0, len(whole))
	for _, c := range whole {
		if c.Value == nil {
			return nil, fmt.Errorf("feed %s: whole set: %s %q: must have a value", l.id, c.Kind, c.Key)
		}
		nodes = append(nodes, &node{Record: Record{
			Kind: c.Kind, Key: c.Key, Value: c.Value, At: at, Hash: hashValue(c.Value),
		}})
	}
	return nodes, nil
}

func (l *Log) check(changes []Change) error {
	for _, c := range changes {
		if !utf8.ValidString(c.Kind) || !utf8.ValidString(c.Key) {
			return fmt.Errorf("feed %s: %q %q: %w", l.id, c.Kind, c.Key[:min(len(c.Key), 64)], ErrNotText)
		}
		if n := len(c.Kind) + len(c.Key); n > maxName {
			return fmt.Errorf("feed %s: %s %q…: %w: kind and key have %d bytes, at most %d are allowed",
				l.id, c.Kind[:min(len(c.Kind), 64)], c.Key[:min(len(c.Key), 64)], ErrTooLarge, n, maxName)
		}
		if len(c.Value) > l.opts.MaxValue {
			return fmt.Errorf("feed %s: %s %q: %w: its value has %d bytes, at most %d are allowed",
				l.id, c.Kind, c.Key[:min(len(c.Key), 64)], ErrTooLarge, len(c.Value), l.opts.MaxValue)
		}
	}
	return nil
}

// maxName is the largest length of kind and key together, in bytes.
const maxName = 4096

// published reports whether this process is the feed's only writer. That is never so for the intent feed.
func (l *Log) published() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.role == writing
}

// ahead returns the highest position that was heard of if it is above that of this process's own feed (rule 4).
// Otherwise it returns zero.
func (l *Log) ahead() Position {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.role == writing && l.pos.Before(l.highest) {
		return l.highest
	}
	return Position{}
}
