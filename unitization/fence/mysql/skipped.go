package mysql

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// progress says how far a replica had come at one time.
type progress struct {
	// pid is the server's process. applier is the id of the applying thread, or empty if it was stopped.
	pid     int
	applier string
	// The binlog has all transactions that follow the position reached behind offset in file.
	file             string
	offset           int64
	applied, reached position
}

func (s *session) applier(ctx context.Context) (string, error) {
	all, err := s.rows(ctx, "SHOW PROCESSLIST")
	if i := slices.IndexFunc(all, func(p row) bool { return p["Command"] == "Slave_SQL" }); i >= 0 {
		return all[i]["Id"], nil
	}
	return "", err
}

func (d *Driver) readProgress(ctx context.Context, s *session) (p progress, err error) {
	p.pid = d.site.Server.PID()
	if p.applier, err = s.applier(ctx); err != nil {
		return p, err
	}
	status, err := s.rows(ctx, "SHOW MASTER STATUS")
	if err != nil || len(status) == 0 {
		return p, err
	}
	p.file = status[0]["File"]
	p.offset, _ = strconv.ParseInt(status[0]["Position"], 10, 64)
	var applied, both string
	err = s.QueryRowContext(ctx, "SELECT @@gtid_slave_pos, CONCAT_WS(',', NULLIF(@@gtid_slave_pos, ''), NULLIF(@@gtid_binlog_pos, ''))").Scan(&applied, &both)
	if err == nil {
		p.applied, err = parsePosition(applied)
	}
	if err == nil {
		p.reached, err = parsePosition(both)
	}
	return p, err
}

// findGap says why a replica is errant if its position has passed transactions that are not in its binlog. sql_slave_skip_counter and
// gtid_slave_pos can be set only while the applying thread is stopped. So findGap reads the binlog only if that thread has changed since
// the last call. That also makes false alarms rare: a replica in the format ROW doesn't log a replicated statement that changes no row.
func (d *Driver) findGap(ctx context.Context, s *session, index string) (string, error) {
	last := d.progress.Load()
	now, err := d.readProgress(ctx, s)
	if err != nil {
		return "", err
	}
	applier, err := s.applier(ctx)
	if err != nil {
		return "", err
	}
	if last != nil && last.pid == now.pid && (applier == "" || applier != last.applier) && !last.reached.covers(now.applied) {
		var missing int64
		for domain, g := range now.applied {
			missing += int64(g.sequence - min(g.sequence, last.reached[domain].sequence))
		}
		err := d.scanSince(ctx, index, *last, &scanner{found: func(t transaction) {
			if !last.reached.has(t.gtid) && now.applied.has(t.gtid) {
				missing--
			}
		}})
		switch {
		case ctx.Err() != nil:
			return "", ctx.Err()
		case err != nil:
			d.site.Log.Warn("can't check in the binlog that the replica has skipped nothing", "error", err)
		case missing > 0:
			return fmt.Sprintf("has probably skipped transactions: its binlog lacks %d between %q and %q", missing, last.reached, now.applied), nil
		}
	}
	d.progress.CompareAndSwap(last, &now)
	return "", nil
}

// scanSince scans what was added to the binlog since a time.
func (d *Driver) scanSince(ctx context.Context, index string, since progress, s *scanner) error {
	files, err := logFiles(d.config.DataDir, index)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(files, func(name string) bool { return filepath.Base(name) == since.file })
	if i < 0 {
		return fmt.Errorf("the file %s was purged", since.file)
	}
	if err := new(scanner).file(ctx, d.config.DataDir, files[i]); err != nil { // only its start shows that it is encrypted
		return err
	}
	f, err := os.Open(inFolder(d.config.DataDir, files[i]))
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err = f.Seek(since.offset, io.SeekStart); err == nil {
		err = s.read(ctx, files[i], io.MultiReader(strings.NewReader(binlogMagic), f))
	}
	for i++; i < len(files) && err == nil; i++ {
		err = s.file(ctx, d.config.DataDir, files[i])
	}
	return err
}

// flushesCommits is an SQL condition. Without it, a crash can take transactions from InnoDB that stay in the binlog.
const flushesCommits = "@@innodb_flush_log_at_trx_commit IN (1, 3)"

// findUnflushed says why a replica is errant if a crash has taken replicated transactions from its tables. Its position comes from the binlog,
// so it would not fetch them again. gtid_slave_pos is in InnoDB, and shows what the tables have.
func (s *session) findUnflushed(ctx context.Context, v view) (string, error) {
	if v.link.applies() {
		return "", nil
	}
	// The view may have read gtid_slave_pos just before the applying thread stopped.
	var flushes bool
	var text string
	if err := s.QueryRowContext(ctx, "SELECT "+flushesCommits+", @@gtid_slave_pos").Scan(&flushes, &text); err != nil || flushes {
		return "", err
	}
	applied, err := parsePosition(text)
	for _, g := range v.logged {
		if err == nil && g.server != v.serverID && !applied.has(g) {
			return fmt.Sprintf("has crashed without innodb_flush_log_at_trx_commit = 1, so its tables may lack the transaction %s", g), nil
		}
	}
	return "", err
}

// findSkipped finds a replica that leaves transactions out by a setting, or that has passed a transaction without applying it. It notes where
// a transaction has failed, so that it finds a skip there also after a restart.
func (d *Driver) findSkipped(ctx context.Context, s *session, v view, o originNote) (originNote, error) {
	filters, err := s.replicaFilters(ctx, v.link)
	if len(filters) > 0 {
		o.Errant = fmt.Sprintf("has replicated with %s, so it may lack transactions", filters[0])
	}
	if err != nil || len(filters) > 0 {
		return o, err
	}
	if stuck, _ := parsePosition(o.Stuck); o.Failed && !stuck.covers(v.at()) {
		next := map[uint32]uint64{}
		for domain, g := range v.at() {
			if !stuck.has(g) {
				next[domain] = stuck[domain].sequence + 1
			}
		}
		_, err := d.scanBinlog(ctx, v.binlogIndex, func(g gtid) bool { return !stuck.has(g) }, &scanner{found: func(t transaction) {
			if next[t.domain] == t.sequence {
				delete(next, t.domain)
			}
		}})
		if ctx.Err() != nil {
			return o, ctx.Err()
		}
		if err != nil || len(next) > 0 {
			o.Errant = fmt.Sprintf("failed to apply the transaction after %q, and its binlog doesn't show that it has applied it since", o.Stuck)
		}
		o.Failed, o.Stuck = false, ""
	}
	if v.link.applyError() != 0 {
		o.Failed, o.Stuck = true, v.at().String()
	}
	if o.Errant == "" && o.Known {
		o.Errant, err = s.findUnflushed(ctx, v)
	}
	if o.Errant == "" && o.Known && err == nil {
		o.Errant, err = d.findGap(ctx, s, v.binlogIndex)
	}
	return o, err
}
