package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/actor"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/internal/foundation/audit"
)

// ErrNotWritten means that a Backend didn't apply a command, and never will.
var ErrNotWritten = errors.New("nothing was written")

// ErrNoQuorum is an ErrNotWritten whose cause is that no leader has a majority.
var ErrNoQuorum error = noQuorum{}

type noQuorum struct{}

func (noQuorum) Error() string { return "no quorum" }

// Is makes errors.Is match ErrNotWritten too. The error's text doesn't mention it, because reads also fail with this
// error.
func (noQuorum) Is(target error) bool { return target == ErrNotWritten }

// readTimeout limits a linearizable read, so that a caller soon gets an error if there is no quorum.
const readTimeout = time.Second

// Backend gives one server access to the replicated intent.
type Backend interface {
	// Propose replicates a command. It works on any server, and needn't wait until State has applied the command. It
	// may return ErrNoQuorum or ErrNotWritten. After any other error the command may or may not have been applied.
	Propose(ctx context.Context, command *intentpb.Command) (intent.Result, error)
	// ReadRevision returns a revision that includes every write acknowledged before the call.
	ReadRevision(ctx context.Context) (uint64, error)
	// State returns this server's replica.
	State() *intent.FSM
}

// Intent implements State for one kind of the replicated intent. A key consists of Prefix and the object's name.
type Intent struct {
	Backend Backend
	Kind    string
	Prefix  string
	// Resource is the kind's name in the API. Errors contain it.
	Resource schema.GroupVersionResource
}

var _ State = Intent{}

func (s Intent) name(key string) string { return strings.TrimPrefix(key, s.Prefix) }

// Local implements State.
func (s Intent) Local() View { return intentView{state: s, view: s.Backend.State().View()} }

// Consistent implements State. It takes at most a second. Its error explains how to read this server's copy instead.
func (s Intent) Consistent(ctx context.Context) (View, error) {
	bounded, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	revision, err := s.Backend.ReadRevision(bounded)
	confirmed := err == nil
	if confirmed {
		err = s.Backend.State().WaitRevision(bounded, revision)
	}
	if err == nil {
		return s.Local(), nil
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if confirmed {
		return nil, apierrors.NewServiceUnavailable(fmt.Sprintf(
			"no consistent read: this server has not yet received revision %d from the leader. Repeat the request, "+
				"ask another server, or read this server's outdated copy: kubectl get --raw '/apis/%s/%s?resourceVersion=0'",
			revision, s.Resource.GroupVersion(), s.Resource.Resource))
	}
	if bounded.Err() != nil {
		err = fmt.Errorf("no leader answered within %s", readTimeout)
	}
	return nil, apierrors.NewServiceUnavailable(fmt.Sprintf(
		"no consistent read (%v): it requires a quorum of the federation's servers, as writes do. To read this server's copy, "+
			"which may be outdated, use resourceVersion=0: kubectl get --raw '/apis/%s/%s?resourceVersion=0'",
		err, s.Resource.GroupVersion(), s.Resource.Resource))
}

// At implements State.
func (s Intent) At(revision uint64) (View, error) {
	view, err := s.Backend.State().ViewAt(s.Kind, revision)
	if errors.Is(err, intent.ErrCompacted) {
		return nil, ErrCompacted
	}
	if err != nil {
		return nil, err
	}
	return intentView{state: s, view: view}, nil
}

// Reach implements State.
func (s Intent) Reach(ctx context.Context, revision uint64) error {
	return s.Backend.State().WaitRevision(ctx, revision)
}

// Compacted implements State.
func (s Intent) Compacted() uint64 { return s.Backend.State().Compacted(s.Kind) }

// Watch implements State.
func (s Intent) Watch(revision uint64) (Cursor, error) {
	cursor, err := s.Backend.State().Watch(s.Kind, revision)
	if errors.Is(err, intent.ErrCompacted) {
		return nil, ErrCompacted
	}
	if err != nil {
		return nil, err
	}
	return intentCursor{state: s, cursor: cursor}, nil
}

// Propose implements State. It returns 422 Invalid with the fields if the state machine refuses the write, 503 if the
// write couldn't be replicated, and 504 if it may or may not have been. So a client knows whether it can repeat the
// request.
func (s Intent) Propose(ctx context.Context, w Write) (Outcome, error) {
	limit := intent.MaxValue
	if w.Expect != 0 {
		limit = intent.MaxUpdate(s.Kind)
	}
	if len(w.Value) > limit {
		return Outcome{}, apierrors.NewRequestEntityTooLargeError(fmt.Sprintf(
			"%s %q has %d bytes as stored, at most %d are allowed", s.Kind, s.name(w.Key), len(w.Value), limit))
	}
	result, err := s.Command(ctx, s.name(w.Key), s.command(w))
	if err != nil {
		return Outcome{}, err
	}
	if len(result.Refused) > 0 {
		kind := schema.GroupKind{Group: s.Resource.Group, Kind: s.Kind}
		return Outcome{}, apierrors.NewInvalid(kind, s.name(w.Key), result.Errors())
	}
	outcome := Outcome{OK: result.OK, Revision: result.Revision}
	if result.Current != nil {
		current := s.item(result.Current)
		outcome.Current = &current
	}
	return outcome, nil
}

// Command replicates a command about the named object, after adding an id, the time and the actor. The result contains the
// refusals of the state machine. The errors are the same as those of Propose.
func (s Intent) Command(ctx context.Context, name string, command *intentpb.Command) (intent.Result, error) {
	id := uuid.New()
	command.Id, command.ProposedAtUnixMs = id[:], time.Now().UnixMilli()
	result, err := s.Backend.Propose(ctx, WithActor(ctx, s.Backend.State().View(), command))
	switch {
	case errors.Is(err, ErrNoQuorum):
		return result, apierrors.NewServiceUnavailable(fmt.Sprintf("nothing was written: %v. A write requires a majority "+
			"of the federation's servers: check which of them run and can reach each other, then repeat the request", err))
	case errors.Is(err, ErrNotWritten):
		return result, apierrors.NewServiceUnavailable(fmt.Sprintf("%v: repeat the request", err))
	case err != nil:
		return result, apierrors.NewTimeoutError(fmt.Sprintf(
			"outcome unknown: the write may or may not have been applied (%v). Read %s %q before you repeat the request",
			err, s.Kind, name), 0)
	}
	return result, nil
}

// fewGroups is how many groups an actor keeps in any case. A token may have a thousand, and then only the groups with rights enter the log.
const fewGroups = 16

// WithActor gives a command the user of the request in ctx as its actor, and returns it in the form that the view's level allows.
func WithActor(ctx context.Context, view intent.View, command *intentpb.Command) *intentpb.Command {
	if who := actor.From(ctx); who != nil {
		if len(who.GetGroups()) > fewGroups {
			who.Groups = slices.DeleteFunc(who.Groups, func(group string) bool {
				return !strings.HasPrefix(group, "pentad:") && !v1alpha1.HasRoleAnywhere(view.Lookup(), []string{group}, v1alpha1.RoleViewer)
			})
		}
		command.Actor = who
	}
	return view.Compatible(command)
}

func (s Intent) command(w Write) *intentpb.Command {
	command := &intentpb.Command{Diff: audit.Diff(w.before, w.Value)}
	name := s.name(w.Key)
	switch {
	case w.Value == nil:
		command.Operation = &intentpb.Command_Delete{
			Delete: &intentpb.Delete{Kind: s.Kind, Name: name, ExpectRevision: w.Expect},
		}
	case w.Expect == 0:
		command.Operation = &intentpb.Command_Create{Create: &intentpb.Create{Kind: s.Kind, Name: name, Value: w.Value}}
	default:
		command.Operation = &intentpb.Command_Update{
			Update: &intentpb.Update{Kind: s.Kind, Name: name, Value: w.Value, ExpectRevision: w.Expect},
		}
	}
	return command
}

func (s Intent) item(object *intent.Object) Item {
	return Item{Key: s.Prefix + object.Name, Value: object.Value, Revision: object.Revision}
}

type intentView struct {
	state Intent
	view  intent.View
}

func (v intentView) Revision() uint64 { return v.view.Revision() }

func (v intentView) Get(key string) (Item, bool) {
	object, found := v.view.Get(v.state.Kind, v.state.name(key))
	if !found {
		return Item{}, false
	}
	return v.state.item(object), true
}

func (v intentView) Range(prefix, start string, yield func(Item) bool) {
	names := v.state.name(prefix)
	if start == "" {
		start = prefix
	}
	v.view.Range(v.state.Kind, v.state.name(start), func(object *intent.Object) bool {
		return strings.HasPrefix(object.Name, names) && yield(v.state.item(object))
	})
}

type intentCursor struct {
	state  Intent
	cursor *intent.Cursor
}

func (c intentCursor) Next(ctx context.Context, tick <-chan time.Time) ([]Event, uint64, error) {
	changes, reached, err := c.cursor.Next(ctx, tick)
	if errors.Is(err, intent.ErrCompacted) {
		return nil, 0, ErrCompacted
	}
	if err != nil {
		return nil, 0, err
	}
	events := make([]Event, 0, len(changes))
	for _, change := range changes {
		event := Event{Revision: change.Revision, Key: c.state.Prefix + change.Name}
		if change.Object != nil {
			event.Value = change.Object.Value
		}
		if change.Prev != nil {
			event.Prev = change.Prev.Value
		}
		events = append(events, event)
	}
	return events, reached, nil
}
