// Package controllertest gives the tests of controllers a real state machine without Raft. Use it under synctest.
package controllertest

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/reconcile"
)

// Machine is the state machine of an estate with one server, at the highest level.
type Machine struct {
	*testing.T
	*intent.FSM
	resign context.CancelFunc

	mu    sync.Mutex
	index uint64
}

// New returns a Machine without objects and without a leader.
func New(t *testing.T) *Machine {
	fsm, err := intent.New(intent.Config{})
	m := &Machine{T: t, FSM: fsm, resign: func() {}}
	m.Must(err)

	m.Must(m.Do(&intentpb.Command{Operation: &intentpb.Command_SetServer{SetServer: &intentpb.SetServer{Server: Server()}}}))
	m.Must(m.Do(&intentpb.Command{Operation: &intentpb.Command_RaiseLevel{RaiseLevel: &intentpb.RaiseLevel{Level: intent.Level}}}))
	return m
}

// Server returns the record of the one server, with a new data directory.
func Server() *intentpb.Server {
	return &intentpb.Server{
		Name: "s1", Region: "r", Center: "c", Folder: uuid.NewString(), Raft: "127.0.0.1:1", Grpc: "127.0.0.1:2", Api: "127.0.0.1:3",
		Level: intent.Level, Version: "test", Voter: true,
	}
}

// Elect replaces the leader by one that remembers nothing, and that runs the controllers of some kinds.
func (m *Machine) Elect(env contract.Env, kinds ...*contract.Any) {
	m.resign()
	ctx, resign := context.WithCancel(m.Context())
	m.resign = resign

	config := reconcile.Config{Machine: m.FSM, Env: env, Propose: m.Propose, Log: slog.New(slog.DiscardHandler)}
	go reconcile.New(config, kinds).Lead(ctx)
}

// Resign stops the controllers.
func (m *Machine) Resign() { m.resign() }

// Must ends the test after an error.
func (m *Machine) Must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

// Propose applies a complete command.
func (m *Machine) Propose(_ context.Context, c *intentpb.Command) (intent.Result, error) {
	encoded, err := intent.Encode(c)
	if err != nil {
		return intent.Result{}, err
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.index++
	return intent.DecodeResult(m.Apply(m.index, encoded))
}

// Do applies a command, lets the controllers react, and returns the command's refusal.
func (m *Machine) Do(c *intentpb.Command) error {
	id := uuid.New()
	c.Id, c.ProposedAtUnixMs = id[:], time.Now().UnixMilli()

	result, err := m.Propose(m.Context(), c)
	m.Must(err)
	synctest.Wait()
	return result.Errors().ToAggregate()
}

// Create stores an object as the API server would.
func (m *Machine) Create(name string, o v1alpha1.Object) {
	m.Helper()
	kind := v1alpha1.KindOf(o)
	o.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(kind))
	o.SetName(name)
	o.SetUID(types.UID(uuid.NewString()))
	o.SetGeneration(1)
	o.SetCreationTimestamp(metav1.Now())
	v1alpha1.Default(o)
	v1alpha1.DeriveStatus(o, m.View().Lookup())

	value, err := json.Marshal(o)
	m.Must(err)
	m.Must(m.Do(&intentpb.Command{Operation: &intentpb.Command_Create{Create: &intentpb.Create{Kind: kind, Name: name, Value: value}}}))
}
