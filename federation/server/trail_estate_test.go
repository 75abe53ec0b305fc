package server

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/trail"
	"pentad.dev/pentad/internal/foundation/audit"
	"pentad.dev/pentad/internal/presentation/audit/remote"
)

// auditor returns a client of the running servers, once their files are complete.
func (e *tenantEstate) auditor() *client.Client {
	config := client.Config{TLS: e.source(identity.RoleOperator, "auditor", "pentad:viewers").Client(identity.RoleServer), Timeout: patient}
	last := e.servers[e.leader()].machine.Trail().Last()
	for i, s := range e.servers {
		if s != nil {
			config.Endpoints = append(config.Endpoints, e.configs[i].Listen.API)
			eventually(e.t, "the copy", patient, func() bool { return s.trail.Copied() >= last.Sequence && s.trail.Err() == nil })
		}
	}
	c, err := client.New(config)
	check(e.t, err)
	e.t.Cleanup(c.Close)
	return c
}

// verifies waits until the findings and the unknowns contain want. An election may interrupt an attempt.
func (e *tenantEstate) verifies(copied []string, want string, restores ...uint) {
	c := e.auditor()
	comes(e.t, want, func() error {
		v := &audit.Verifier{Restores: restores}
		source := v.Source("export", audit.Copy)
		for _, line := range copied {
			source.Add(line)
		}
		source.End(0, 0)
		err := remote.Collect(e.t.Context(), c, v, func(int) {})
		if r := v.Report(); err != nil || !strings.Contains(fmt.Sprint(r.Findings, r.Unknown), want) {
			return fmt.Errorf("got %+v, %v", r, err)
		}
		return nil
	})
}

func (e *tenantEstate) findsDamage() {
	e.auditor()
	files, _ := filepath.Glob(filepath.Join(e.configs[0].DataDir, trail.Directory, "*"))
	whole, err := os.ReadFile(files[0])
	check(e.t, err)
	l := slices.Collect(strings.Lines(string(whole)))
	for want, lines := range map[string][]string{
		"changed: the files of s1, line 1":                      {strings.Replace(string(whole), "mei", "bob", 1)},
		"missing: the files of s1: record 1]":                   l[1:],
		"missing: the files of s1: record 3]":                   slices.Concat(l[:2], l[3:]),
		fmt.Sprint("missing: the files of s1: record ", len(l)): l[:len(l)-1],
		"reordered: the files of s1: record 1 ":                 slices.Concat(l[1:2], l[:1], l[2:]),
	} {
		check(e.t, os.WriteFile(files[0], []byte(strings.Join(lines, "")), 0o600))
		e.verifies(nil, want)
	}
	check(e.t, os.WriteFile(files[0], whole, 0o600))
}

func TestVerifyFindsDamageAlsoAfterLosingTwoServersAndARestore(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 5)
	e.at = 0
	e.verifies(nil, "[] []")
	e.findsDamage()
	backup := e.backup(0)
	e.lose(3)
	e.lose(4)
	e.leader()
	e.apply(asAdmin, "Center", "late", "region: late").ok()
	e.verifies(nil, "[] [server s4 was not read")
	e.findsDamage()
	reader := remote.Reader{Client: e.auditor()}
	copied, _, err := reader.Next(t.Context())
	check(t, err)

	for i := range 3 {
		e.lose(i)
	}
	life := e.restore(0, backup, time.Second)
	reader.Client = e.auditor()
	more, first, err := reader.Next(t.Context())
	if err != nil || first.Verb != audit.Restore || first.Incarnation != life.Incarnation {
		t.Fatalf("the export continues with %+v, %v, want the restore", first, err)
	}
	e.joins(e.api(0, patient), 1)
	e.verifies(copied, fmt.Sprint("[] [a restore undid record ", len(copied)))
	e.verifies(append(copied, more...), "[] []", uint(life.Incarnation))
	e.findsDamage()
}

func TestAFailingCopyOfTheTrailBlocksNoWrite(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	e.auditor()
	s, dir := e.servers[0], filepath.Join(e.configs[0].DataDir, trail.Directory)
	check(t, os.RemoveAll(dir))
	check(t, os.WriteFile(dir, nil, 0o600))
	before := s.machine.Trail().Last().Sequence
	e.apply(asAdmin, "Center", "one", "region: one").ok()
	eventually(t, "the failure", patient, func() bool { return s.trail.Err() != nil })
	e.do(asAdmin, "GET /v1/audit?last=0", "").is(200, "not a directory")
	e.do(asAdmin, "GET /v1/audit?after=-1", "").is(400, "whole number")
	e.do(asAdmin, "POST centers", manifestOf("Center", "one", "region: one")).is(409, "exists")
	e.do(asAdmin, "DELETE centers/one", "").ok()
	if r := s.machine.Trail().Last(); r.Sequence != before+2 || r.Verb != "delete" || !strings.Contains(r.Diff, `spec.region: "one" -> (none)`) {
		t.Errorf("got %+v, want the deletion as record %d", r, before+2)
	}
	check(t, os.Remove(dir))
	e.verifies(nil, "[] []")
	e.stop(0)
	e.start(0)
	e.verifies(nil, "[] []")
}

func TestExportAndVerifyReachRecordsThatOnlyFilesHave(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	for s, i := e.servers[0], 0; s.machine.Trail().Oldest() < 80; i++ {
		check(t, s.order(t.Context(), &intentpb.Command{
			Actor:     &intentpb.Actor{User: "mei", Groups: []string{strings.Repeat("g", 60<<10)}},
			Operation: &intentpb.Command_SetRevocation{SetRevocation: &intentpb.SetRevocation{Identity: "operator/eve", Revoked: i%2 == 0, By: "mei"}},
		}))
		if i == 200 {
			e.auditor()
		}
	}
	reader := remote.Reader{Client: e.auditor()}
	var copied []string
	for want := e.servers[0].machine.Trail().Last().Sequence; uint64(len(copied)) < want; {
		lines, _, err := reader.Next(t.Context())
		if copied = append(copied, lines...); len(lines) == 0 {
			t.Fatalf("got %d records, %v, want %d", len(copied), err, want)
		}
	}
	e.verifies(copied, "[] []")
}
