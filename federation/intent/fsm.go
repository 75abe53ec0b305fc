package intent

import (
	"fmt"
	"slices"
	"sync"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers"
)

// Config holds the settings that may differ between replicas. Only Unchecked affects what commands decide.
type Config struct {
	// History is the number of changes of each kind that readers can watch from the past. 0 means 2048.
	History int
	// Unchecked names further kinds, whose values are stored as they are. The storage tests of the API machinery use
	// kinds of their own. A server has none.
	Unchecked []string
	// Feed holds the options of the intent feed.
	Feed feed.Options
	// Level is the highest level of commands that this replica knows. Tests lower it to imitate an older build. 0
	// means the constant Level.
	Level uint32

	// acting holds the rules of the kinds that act. Nil means controllers.All. Only tests set it.
	acting []*contract.Any
	// broken breaks rules on purpose. Only tests set it.
	broken breakage
	// answers limits the answers that are kept. Zero means the normal limits, which must be the same on every
	// replica.
	answers limits
}

const defaultHistory = 2048

// Validate returns an error for every invalid setting.
func (c Config) Validate() error {
	if c.History < 0 {
		return fmt.Errorf("intent: history %d: must not be negative", c.History)
	}
	if c.Level > Level {
		return fmt.Errorf("intent: level %d: this version knows up to %d", c.Level, Level)
	}
	for _, kind := range c.Unchecked {
		if kind == "" || slices.Contains(v1alpha1.Kinds(), kind) {
			return fmt.Errorf("intent: unchecked kind %q: must be a name other than %q", kind, v1alpha1.Kinds())
		}
	}
	return nil
}

// FSM is the state machine. Only the Raft log calls Apply, Snapshot and Restore, one at a time. All other methods
// only read, and may be called from any goroutine at any time.
type FSM struct {
	config Config
	feed   *feed.Log

	mu        sync.RWMutex
	state     state
	answers   *answers
	histories map[string]*history
	restores  uint64 // the number of restores so far
	// checksums holds the checksums of earlier revisions. See checkpoint.
	checksums []Checksum
	// wake is closed when revision or applied has grown.
	wake chan struct{}
	// owned is closed when the ownership has changed.
	owned chan struct{}
	// membersChanged is closed when servers, tokens, certificates or the level have changed.
	membersChanged chan struct{}
}

// New returns an empty FSM.
func New(config Config) (*FSM, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	if config.History == 0 {
		config.History = defaultHistory
	}
	if config.Level == 0 {
		config.Level = Level
	}
	if config.acting == nil {
		config.acting = controllers.All()
	}
	if config.answers == (limits{}) {
		config.answers = limits{count: maxAnswers, bytes: maxAnswerBytes}
	}
	f := &FSM{
		config:    config,
		feed:      feed.NewLog(feed.IntentID, feed.Filter{}, config.Feed),
		state:     newState(),
		answers:   newAnswers(config.answers),
		histories: map[string]*history{},
		wake:      make(chan struct{}),
		owned:     make(chan struct{}),

		membersChanged: make(chan struct{}),
	}
	for _, kind := range f.kinds() {
		f.histories[kind] = newHistory(config.History, f.state.revision)
	}
	return f, nil
}

// kinds returns all known kinds.
func (f *FSM) kinds() []string { return append(v1alpha1.Kinds(), f.config.Unchecked...) }

func (f *FSM) unchecked(kind string) bool { return slices.Contains(f.config.Unchecked, kind) }

// Check returns an error if an encoded command may not go into the log, because Apply would panic on it. A LevelError
// means that only servers of an older version would. The leader calls Check before it proposes a command.
func (f *FSM) Check(encoded []byte) error {
	command, err := f.decode(encoded)
	if err != nil || f.config.broken.has(brokenLevelGate) {
		return err
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.members.allowed(command)
}

func (f *FSM) decode(encoded []byte) (*intentpb.Command, error) {
	command, err := Decode(encoded)
	if err != nil {
		return nil, err
	}
	if above := beyond(command, f.config.Level); above != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrCommand, above.What, &ErrLevel{Has: above.Needs, Knows: f.config.Level})
	}
	kind, _ := subject(command)
	if kind == "" {
		return command, nil // a typed command
	}
	if _, ok := f.histories[kind]; !ok { // the map itself never changes after New
		return nil, fmt.Errorf("%w: kind %q is unknown: this version knows %q", ErrCommand, kind, f.kinds())
	}
	return command, nil
}

// Feed returns the intent feed. It contains specs, ownership maps and store orders, and its sequence number is the
// revision. Only the FSM writes it.
func (f *FSM) Feed() *feed.Log { return f.feed }

// Revision returns the present revision.
func (f *FSM) Revision() uint64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.revision
}

// Incarnation returns the incarnation of the intent, or 0 before the first command.
func (f *FSM) Incarnation() uint64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.incarnation
}

// AppliedIndex returns the Raft index of the last applied command, or 0 if there was none.
func (f *FSM) AppliedIndex() uint64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.applied
}
