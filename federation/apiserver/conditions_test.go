package apiserver

import (
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// command proposes a typed command at the leader, which must accept it.
func (e *estate) command(command *intentpb.Command) {
	e.t.Helper()
	id := uuid.New()
	command.Id, command.ProposedAtUnixMs = id[:], time.Now().UnixMilli()
	result, err := e.members[0].Propose(e.t.Context(), command)
	if err != nil || !result.OK {
		e.t.Fatalf("%v: %+v, %v", command.GetOperation(), result, err)
	}
}

// conditioned raises the estate to the level at which objects get conditions.
func (e *estate) conditioned() { e.raiseTo(v1alpha1.ConditionsLevel) }

func (e *estate) raiseTo(level uint32) {
	e.t.Helper()
	e.command(&intentpb.Command{Operation: &intentpb.Command_SetServer{SetServer: &intentpb.SetServer{Server: &intentpb.Server{
		Name: "s1", Region: "hangzhou", Center: "hz-a", Folder: uuid.NewString(), Raft: "127.0.0.1:1", Grpc: "127.0.0.1:2",
		Api: "127.0.0.1:3", Level: level, Version: "test", Voter: true,
	}}}})
	e.command(&intentpb.Command{Operation: &intentpb.Command_RaiseLevel{RaiseLevel: &intentpb.RaiseLevel{
		Level: level,
	}}})
}

func TestKubectlWaitsForReady(t *testing.T) {
	t.Parallel()
	a, e := newAuthority(t), newEstate(t, 2)
	e.prompt = true
	k := newKubectl(t, serve(t, a, e.members[0]), serve(t, a, e.members[1]))
	k.write("all.yaml", manifests)
	k.write("longer.yaml", strings.ReplaceAll(manifests, "request: 2s", "request: 3s"))
	k.run("apply -f all.yaml", 0, "created")
	e.conditioned()

	k.run("wait --for=condition=Ready center/hz-a center/sz-a sp/orders --timeout=60s", 0, "hz-a condition met", "orders condition met")
	k.run("wait --for=condition=Ready cluster/hz-a-vm --timeout=1s", 1, "timed out")
	uid := k.out("get cluster hz-a-vm -o jsonpath={.metadata.uid}")
	e.command(&intentpb.Command{Operation: &intentpb.Command_SetConditions{SetConditions: &intentpb.SetConditions{
		Conditions: []*intentpb.ReportedCondition{{
			Kind: v1alpha1.KindCluster, Name: "hz-a-vm", Uid: uid, Type: v1alpha1.ConditionConnected, IsTrue: true,
			Reason: v1alpha1.ReasonHeard, Message: "a server is in contact with the cluster's agent",
		}},
	}}})
	k.run("wait --for=condition=Ready cluster/hz-a-vm --timeout=60s", 0, "condition met")

	// No field manager owns the condition, so operators can continue as before.
	k.run("apply -f all.yaml", 0, "center.pentad.dev/hz-a unchanged", "cluster.pentad.dev/hz-a-vm unchanged", "orders unchanged")
	k.run("--context follower apply -f longer.yaml", 0, "orders configured")
	k.run("apply --server-side --force-conflicts -f longer.yaml", 0, "serverside-applied")
	k.run("label cluster hz-a-vm tier=1", 0, "labeled")
	k.run("get cluster hz-a-vm -o jsonpath={.status.conditions[*].type}", 0, "Ready Connected")
	k.run("describe center sz-a", 0, "Type: Ready", "Reason: Arbiter")
	k.write("new.yaml", "apiVersion: pentad.dev/v1alpha1\nkind: Center\nmetadata: {name: sh-a}\nspec: {region: shanghai}\n")
	k.run("create -f new.yaml -o jsonpath={.status.conditions[0].type}", 0, "Ready")
}
