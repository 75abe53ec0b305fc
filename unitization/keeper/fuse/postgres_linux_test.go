//go:build e2e

package fuse

import (
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence/postgres/local"
)

// BenchmarkLastCommit measures how long after the timer a real PostgreSQL acknowledges its last commit, while the keeper and the fuse are stopped. It
// must stay below Early. The benchmark becomes the user postgres, so run it alone:
//
//	go test -tags e2e -run '^$' -bench LastCommit -benchtime 10x ./unitization/keeper/fuse
func BenchmarkLastCommit(b *testing.B) {
	_, err := local.Find()
	suite.Need(b, err, local.BecomeOwner())
	m := newMachine(b)
	group, err := local.Create(b.Context(), local.Options{Dir: filepath.Join(m.cfg.Folder, "pg"), Members: []string{"a"}, SQL: "CREATE TABLE t (n int)"})
	m.must(err)
	member := group.Members[0]
	var late []time.Duration
	for b.Loop() {
		k := m.keeper(nil, member.Command)
		conns := make([]*pgx.Conn, 4)
		for i := range conns {
			m.eventually("the server answers", func() bool {
				conns[i], err = pgx.Connect(b.Context(), group.DSN(member.Address))
				return err == nil
			})
		}
		const permit = Early + 400*time.Millisecond
		fires := time.Now().Add(permit - Early) // the keeper reads its clock later, so the result is an upper bound
		k.do(permit.String())
		m.stop(fuseLock)
		m.stop(keeperLock)
		last := make([]time.Duration, len(conns))
		var sessions sync.WaitGroup
		for i, conn := range conns {
			sessions.Go(func() {
				for last[i] = -permit; ; last[i] = time.Since(fires) {
					if _, err := conn.Exec(b.Context(), "INSERT INTO t VALUES (1)"); err != nil {
						return
					}
				}
			})
		}
		sessions.Wait()
		late = append(late, slices.Max(last))
		m.must(k.cmd.Process.Signal(syscall.SIGKILL))
		_ = k.cmd.Wait()
	}
	slices.Sort(late)
	b.ReportMetric(late[len(late)/2].Seconds()*1000, "ms-median")
	b.ReportMetric(slices.Max(late).Seconds()*1000, "ms-max")
	b.ReportMetric(float64(slices.Max(late))/float64(Early), "of-Early")
}
