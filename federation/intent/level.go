package intent

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/control/joblease"
)

const (
	// Level is the highest level of the estate that this build knows. Commands, kinds and fields are only ever added,
	// each with the level from which it exists. A server that knows only a lower level would stop at them.
	Level = level.Known
	// firstLevel is the level of a new estate, and of snapshots without a level.
	firstLevel = 1
	// levelInFeedFrom is the lowest level that has a record in the intent feed. Older relays don't know this kind of
	// record.
	levelInFeedFrom = 4
)

// levelOf returns the lowest level at which a command may be used. The object in it may need a higher one.
func levelOf(command *intentpb.Command) uint32 {
	switch o := command.GetOperation().(type) {
	case *intentpb.Command_SetLiveness, *intentpb.Command_Reconcile:
		return 2
	case *intentpb.Command_RevokeToken:
		return 3
	case *intentpb.Command_SetConditions:
		for _, c := range o.SetConditions.GetConditions() {
			switch c.GetType() {
			case v1alpha1.ConditionServed, v1alpha1.ConditionWritable, v1alpha1.ConditionAddressesUnique, v1alpha1.ConditionKeepersInCharge:
				return 5
			}
		}
		return v1alpha1.ConditionsLevel
	case *intentpb.Command_CreateInvitation, *intentpb.Command_NoteCertificate, *intentpb.Command_UseCertificate, *intentpb.Command_SetRevocation:
		if command.GetNoteCertificate().GetAttestedAtUnixMs() != 0 {
			return attestedLevel
		}
		return identitiesLevel
	case *intentpb.Command_StepShift, *intentpb.Command_DecideShift:
		return v1alpha1.ShiftsLevel
	case *intentpb.Command_UpdateStatus:
		return actsFrom(o.UpdateStatus.GetKind())
	case *intentpb.Command_Act:
		return actsFrom(o.Act.GetKind())
	case *intentpb.Command_SetMeasured:
		if slices.ContainsFunc(o.SetMeasured.GetMeasurements(), (*intentpb.Measurement).GetByWebhook) {
			return model.WebhookFindingsLevel
		}
		for _, m := range o.SetMeasured.GetMeasurements() {
			if m.GetLost().GetSpanUs() != 0 {
				return v1alpha1.RecoveriesLevel
			}
		}
		return MeasuredLevel
	case *intentpb.Command_Converged:
		if o.Converged.GetReconnectSeconds() > 0 {
			return ReconnectLevel
		}
	case *intentpb.Command_Approve:
		if o.Approve.GetIgnorePrecheck() {
			return v1alpha1.TenantsLevel
		}
	case *intentpb.Command_StoreReports:
		if len(o.StoreReports.GetObservations()) > 0 {
			return v1alpha1.AdoptionLevel
		}
	case *intentpb.Command_ChangeLease:
		return joblease.Level
	case *intentpb.Command_Resync:
		return degradedLevel
	case *intentpb.Command_RaiseLevel:
		return o.RaiseLevel.GetLevel() // a server that doesn't know the new level stops here, before it meets later commands
	}
	kind, _ := subject(command)
	return v1alpha1.LevelOfKind(kind)
}

// actsFrom returns the lowest level at which a kind makes steps and takes actions.
func actsFrom(kind string) uint32 {
	if kind == v1alpha1.KindStore {
		return v1alpha1.FailoverLevel
	}
	return max(contract.Level, v1alpha1.LevelOfKind(kind))
}

// beyond returns which part of a command needs more than a level, or nil. To save time, it decodes the object only
// while the estate doesn't know all fields of the kind.
func beyond(command *intentpb.Command, level uint32) *LevelError {
	if needs := levelOf(command); needs > level {
		return &LevelError{What: whatOf(command), Needs: needs, Has: level}
	}
	if (command.GetActor() != nil || command.GetDiff() != "") && level < contract.Level {
		return &LevelError{What: "the actor of a command", Needs: contract.Level, Has: level}
	}
	for _, owned := range command.GetUpdateStatus().GetOwned() {
		if above := beyond(&intentpb.Command{Operation: &intentpb.Command_Create{Create: owned}}, level); above != nil {
			return above
		}
	}
	kind, _ := subject(command)
	if v1alpha1.LevelOfFields(kind) <= level {
		return nil
	}
	value := command.GetCreate().GetValue()
	if value == nil {
		value = command.GetUpdate().GetValue()
	}
	object := v1alpha1.New(kind)
	if json.Unmarshal(value, object) != nil {
		return nil // an invalid object is refused elsewhere
	}
	return fieldBeyond(object, level)
}

// fieldBeyond returns which field of an object needs more than a level, or nil.
func fieldBeyond(object v1alpha1.Object, level uint32) *LevelError {
	if needs, field := v1alpha1.LevelOf(object); needs > level {
		return &LevelError{What: field + " of kind " + v1alpha1.KindOf(object), Needs: needs, Has: level}
	}
	return nil
}

// Admits returns a LevelError if a write of an object would be refused, because the estate's present level is too low for it.
func (f *FSM) Admits(object v1alpha1.Object) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	members, kind := f.state.members, v1alpha1.KindOf(object)
	above := fieldBeyond(object, members.level)
	if needs := v1alpha1.LevelOfKind(kind); needs > members.level {
		above = &LevelError{What: "kind " + kind, Needs: needs, Has: members.level}
	}
	if above == nil {
		return nil
	}
	above.Behind = members.behind(above.Needs)
	return above
}

// LevelError means that a command can't be proposed yet, because not all servers, agents and relays know it.
type LevelError struct {
	// What names the part of the command, such as "kind Estate".
	What string
	// Needs is the level that the command needs. Has is the estate's level.
	Needs, Has uint32
	// Behind names the servers that keep the level low, each with the remedy.
	Behind []string
}

// Error names the servers that must be upgraded.
func (e *LevelError) Error() string {
	text := fmt.Sprintf("%s needs level %d, the estate is at %d: ", e.What, e.Needs, e.Has)
	if len(e.Behind) == 0 {
		return text + "all servers know it. The leader raises it once all agents and relays do: `pentad status` names those that don't"
	}
	return text + strings.Join(e.Behind, "; ")
}

// ErrLevel means that a snapshot or an entry of the log needs a higher level than this server knows.
type ErrLevel struct{ Has, Knows uint32 }

func (e *ErrLevel) Error() string {
	return fmt.Sprintf("level %d: this server knows up to %d: it must run the version of Pentad that the others run",
		e.Has, e.Knows)
}

// Refusal returns the answer to a command that was refused because of its level. Nothing was changed, and a retry
// fails until the servers are upgraded. ok is false if err has another cause.
func (f *FSM) Refusal(err error) (result []byte, ok bool) {
	var behind *LevelError
	var unknown *ErrLevel
	if !errors.As(err, &behind) && !errors.As(err, &unknown) {
		return nil, false
	}
	refused := field.ErrorList{field.Forbidden(field.NewPath("kind"), err.Error())}
	return Result{Revision: f.Revision(), Refused: refusals(refused)}.encode(), true
}

// allowed returns an error if the estate's present level doesn't allow a valid command.
func (m membership) allowed(command *intentpb.Command) error {
	if command.GetRaiseLevel() != nil {
		return nil
	}
	above := beyond(command, m.level)
	if above == nil {
		return nil
	}
	above.Behind = m.behind(above.Needs)
	return above
}

// Behind names the servers that don't know a level, each with the remedy.
func (f *FSM) Behind(level uint32) []string {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.members.behind(level)
}

// behind names the servers that don't know a level, each with the remedy.
func (m membership) behind(level uint32) []string {
	var names []string
	for _, s := range m.list() {
		if s.GetLevel() < level {
			names = append(names, fmt.Sprintf("server %s knows %d (version %s): upgrade it, or remove it",
				s.GetName(), s.GetLevel(), s.GetVersion()))
		}
	}
	return names
}

func whatOf(command *intentpb.Command) string {
	if kind, _ := subject(command); kind != "" {
		return "kind " + kind
	}
	m := command.ProtoReflect()
	return "command " + string(m.WhichOneof(m.Descriptor().Oneofs().ByName("operation")).Name())
}

// Level returns the estate's level: the highest level of commands that may be in the log.
func (f *FSM) Level() uint32 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.members.level
}

// Knows returns the highest level that this replica knows.
func (f *FSM) Knows() uint32 { return f.config.Level }

// Raisable returns the highest level that all servers know, and whether it is above the estate's level. The leader
// then proposes to raise the estate's level.
func (f *FSM) Raisable() (level uint32, higher bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	servers := f.state.members.list()
	if len(servers) == 0 {
		return f.state.members.level, false
	}
	lowest := slices.MinFunc(servers, func(a, b *intentpb.Server) int { return int(a.GetLevel()) - int(b.GetLevel()) })
	level = min(lowest.GetLevel(), f.config.Level)
	return level, level > f.state.members.level
}

// levelChanges returns the feed record of the estate's level if an entry raised the level.
func levelChanges(was, now uint32) []feed.Change {
	if was == now || now < levelInFeedFrom {
		return nil
	}
	value, err := model.Encode(&modelpb.Level{Level: now})
	if err != nil {
		panic(fmt.Sprintf("intent: level %d cannot be encoded: %v", now, err))
	}
	return []feed.Change{{Kind: model.KindLevel, Key: model.LevelKey, Value: value}}
}

// lookup gives access to what is declared, and to the estate's level, which some rules depend on.
type lookup struct {
	objects
	level uint32
}

var _ v1alpha1.Lister = lookup{}

// Level implements v1alpha1.EstateLevel.
func (l lookup) Level() uint32 { return l.level }

func (s *state) lookup() v1alpha1.Lookup { return lookup{s.objects, s.members.level} }
