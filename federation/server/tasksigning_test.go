package server

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/link"
)

func TestASwitchoverReachesKeepersAsSignedTasks(t *testing.T) {
	t.Parallel()
	k := newKeepers(layEstate(t, 1))
	db := k.withStore()
	agent := k.source(identity.RoleAgent, cluster("hz-a"))
	client, err := link.Dial(link.ClientConfig{Store: "db", Member: "hz-a", Address: db["hz-a"].address, Identity: agent})
	check(t, err)
	defer client.Close()
	nonce, err := client.FetchNonce(t.Context())
	check(t, err)
	standing, err := k.signAs(agent, 0, "hz-a", nonce, 0)
	check(t, err)

	t.Run("a server signs only for the member's agent", func(t *testing.T) {
		for _, c := range []struct {
			caller   *identity.Source
			nonce    []byte
			revision uint64
			want     codes.Code
		}{
			{k.source(identity.RoleAgent, cluster("sh-a")), nonce, 0, codes.PermissionDenied},
			{k.source(identity.RoleRelay, cluster("hz-a")+"/one"), nonce, 0, codes.PermissionDenied},
			{agent, nil, 0, codes.InvalidArgument},
			{agent, nonce, math.MaxUint64, codes.Unavailable},
		} {
			if _, err := k.signAs(c.caller, 0, "hz-a", c.nonce, c.revision); status.Code(err) != c.want {
				t.Errorf("%s: got %v, want %s", c.caller.ID(), err, c.want)
			}
		}
		audit, err := os.ReadFile(filepath.Join(k.configs[0].DataDir, auditFile))
		check(t, err)
		for _, want := range []string{"/pentad/stores/db/members/hz-a/task", `"pentad.dev/action":"Open"`, "a member hz-a in cluster sh-a-vm"} {
			if !strings.Contains(string(audit), want) {
				t.Errorf("the audit log lacks %s", want)
			}
		}
	})

	t.Run("an edit reaches the keepers, and the older task can't undo it", func(t *testing.T) {
		change(t, k.api.Stores(), "db", func(s *v1alpha1.Store) { s.Spec.Acknowledgements, s.Spec.Primary = 2, "sz-a" })
		for name, m := range db {
			eventually(t, "edit at "+name, patient, func() bool { return m.last().Acknowledgements == 2 })
			if got := m.last().Order; got != (fence.Order{Store: "db", Action: fence.Open, Member: "hz-a"}) {
				t.Errorf("%s got %+v, want the standing order for hz-a", name, got)
			}
		}
		if _, err := client.Carry(t.Context(), standing, time.Second); !errors.Is(err, link.ErrRefused) {
			t.Errorf("got %v, want ErrRefused", err)
		}
	})

	t.Run("the store moves while the old primary still copies", func(t *testing.T) {
		db["hz-a"].edit(func() { db["hz-a"].copying = true })
		k.moves("out", moveTo(v1alpha1.SwitchoverPlanned, "sh-a"))
		k.ready("db", "sh-a")
		eventually(t, "progress of the copy", patient, func() bool { return k.findings(0, "db", "hz-a").GetDoing() == "copy, 120 of 800 MB" })
		// The target may miss the Fence, because the other two members are a majority.
		for name, want := range map[string]string{"hz-a": "[Open Fence Follow]", "sh-a": " CatchUp Promote Open]"} {
			if got := db[name].actions(); !strings.HasSuffix(got, want) {
				t.Errorf("%s got %s, want the ending %s", name, got, want)
			}
		}
		if got := k.report(0, "hz-a"); got.GetStep() != 1 || !got.GetPrimary() || got.GetError() != "" {
			t.Errorf("got the report %v, want the Fence of the old primary", got)
		}
	})

	t.Run("only a keeper that states its level learns that the move was planned", func(t *testing.T) {
		if !db["sh-a"].last().Planned {
			t.Errorf("got %+v, want a planned task", db["sh-a"].last())
		}
		signed, err := k.signAs(agent, 0, "hz-a", nonce, 0)
		check(t, err)
		if got, err := link.Read(signed); err != nil || got.Task.Planned || got.Task.Order.Switchover != "out" {
			t.Errorf("without a level: got %+v and %v, want the order of the switchover and no later field", got.Task, err)
		}
	})

	t.Run("the agent's key can't reopen the old primary", func(t *testing.T) {
		content, err := link.Read(standing)
		check(t, err)
		content.Task.Order.Token = math.MaxUint64
		forged, err := link.Sign(agent, content)
		check(t, err)
		if _, err := client.Carry(t.Context(), forged, time.Second); !errors.Is(err, link.ErrRefused) {
			t.Errorf("a forged task: got %v, want ErrRefused", err)
		}
		if _, err := client.Carry(t.Context(), standing, time.Second); !errors.Is(err, fence.ErrLowerToken) {
			t.Errorf("an old task: got %v, want ErrLowerToken", err)
		}
		k.restart("hz-a")
		eventually(t, "refusal of an old task after a restart", patient, func() bool {
			_, err := client.Carry(t.Context(), standing, time.Second)
			return errors.Is(err, link.ErrOtherNonce)
		})
		if db["hz-a"].isOpen() {
			t.Error("the old primary is open")
		}
	})
}

// reopensWithoutQuorum stops one of two servers, restarts the primary's keeper, and reports whether the remaining server reopens it.
func reopensWithoutQuorum(k *keepers) bool {
	db := k.withStore()
	k.stop(1)
	eventually(k.t, "loss of the leader", patient, func() bool { return !k.servers[0].node.IsLeader() })
	db["hz-a"].crash()
	eventually(k.t, "reopening by the last signed task", patient, db["hz-a"].isOpen)
	k.restart("hz-a")
	eventually(k.t, "result of the restart", patient, func() bool {
		return db["hz-a"].isOpen() || strings.Contains(k.report(0, "hz-a").GetError(), "needs a majority of the servers")
	})
	return db["hz-a"].isOpen()
}

func TestAServerWithoutAQuorumSignsNoTaskThatOpens(t *testing.T) {
	t.Parallel()
	k := newKeepers(layEstate(t, 2))
	if reopensWithoutQuorum(k) {
		t.Fatal("a server without a quorum has reopened the primary")
	}
	comes(t, "a follower's task, which needs no quorum", func() error { // on a busy machine, a handshake may time out
		_, err := k.signAs(k.source(identity.RoleAgent, cluster("sh-a")), 0, "sh-a", make([]byte, link.NonceSize), 0)
		return err
	})
	k.start(1)
	eventually(t, "reopening with a quorum", patient, k.of["db"]["hz-a"].isOpen)
}

func TestPlantedAnOpenWithoutALinearizableReadIsFound(t *testing.T) {
	suite.Planted(t)
	t.Parallel()
	e := layEstate(t, 2)
	e.configs[0].adjust.Planted.OpensWithoutRead = true
	if !reopensWithoutQuorum(newKeepers(e)) {
		t.Error("not found")
	}
}

// A webhook moves the store, and then keepers take it over. The backup is older than the last move, so only the members know the primary.
func TestKeepersTakeOverFromWebhooksAndSurviveARestore(t *testing.T) {
	t.Parallel()
	k := newKeepers(layEstate(t, 1))
	var webhooks []v1alpha1.StoreMember
	for _, name := range centers() {
		address := loopback.Address(t)
		newMember(t, address, "db", name, name == "hz-a")
		webhooks = append(webhooks, v1alpha1.StoreMember{Center: name, Cluster: cluster(name), Webhook: &v1alpha1.WebhookDriver{URL: "http://" + address}})
	}
	create(t, k.api.Stores(), storeOf("db", webhooks))
	create(t, k.api.Unitizations(), users(k.permit))
	k.moves("out", moveTo(v1alpha1.SwitchoverPlanned, "sh-a"))
	members := k.startMembers("db")
	change(t, k.api.Stores(), "db", func(s *v1alpha1.Store) { s.Spec.Members = members })
	k.ready("db", "sh-a")
	db := k.of["db"]
	if got := db["sh-a"].last().Order; got.Switchover != "out" || got.Token != k.state().Stores["db"].Token {
		t.Errorf("got %+v, want the last order of the webhooks", got)
	}

	backup := k.backup(0)
	k.moves("on", moveTo(v1alpha1.SwitchoverPlanned, "sz-a"))
	k.lose(0)
	k.restore(0, backup, shortestPermit)
	eventually(t, "opening after the restore", patient, func() bool {
		return strings.HasPrefix(db["sz-a"].last().Order.UID, "restored-") && db["sz-a"].last().Action() == fence.Open && db["sz-a"].isOpen()
	})
	for name, want := range map[string]int{"hz-a": 0, "sh-a": 1} {
		if got := db[name].actions(); strings.Count(got, "Open") != want {
			t.Errorf("%s got %s, but must not be opened after the restore", name, got)
		}
	}
}
