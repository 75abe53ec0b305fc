package postgres

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	// recordLine matches a line of pg_waldump, with the resource manager, the transaction and the description.
	recordLine = regexp.MustCompile(`^rmgr: (Heap2?|Transaction) +len \(rec/tot\): +\d+/ *\d+, tx: +(\d+), lsn: \S+ prev \S+ desc: (\w+)(.*)$`)
	// blockReference matches the table that a record changes, as database/file.
	blockReference = regexp.MustCompile(`blkref #0: rel \d+/(\d+/\d+)`)
	commitTime     = regexp.MustCompile(`^ (?:\d+: )?(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{6}) UTC`)
)

// statisticsFiles are the files of pg_statistic and pg_statistic_ext_data with their TOAST tables, in each database. Autovacuum writes them.
var statisticsFiles = map[string]bool{"2619": true, "2840": true, "3429": true, "3430": true}

// author says who wrote a transaction. If its records point to several authors, the highest counts.
type author int

const (
	byMaintenance author = iota + 1
	byDriver
	byApplication
)

// commit is a commit record. Its time is zero if the record doesn't show it.
type commit struct {
	time time.Time
	by   author
	// twoPhase stands for a PREPARE without its end, or a ROLLBACK PREPARED without its PREPARE. Both were acknowledged. It has no time.
	twoPhase bool
}

// commitReader finds the commits in the output of pg_waldump.
type commitReader struct {
	// tokenTable is the file of pentad.token, as database/file.
	tokenTable string
	running    map[string]author
	// halves has the transactions for which only one of these two records was read.
	halves map[string]bool
}

// read returns the commit in a line, if there is one. A transaction counts as an application's, unless its records show otherwise.
func (r *commitReader) read(line string) (commit, bool) {
	match := recordLine.FindStringSubmatch(line)
	if match == nil {
		return commit{}, false
	}
	manager, xid, kind, rest := match[1], match[2], match[3], match[4]
	if manager != "Transaction" {
		if xid != "0" {
			if r.running == nil {
				r.running = map[string]author{}
			}
			r.running[xid] = max(r.running[xid], r.authorOf(kind, rest))
		}
		return commit{}, false
	}
	c := commit{by: r.running[xid]}
	if kind == "COMMIT" || kind == "ABORT" || kind == "PREPARE" {
		delete(r.running, xid)
	}
	if strings.HasSuffix(kind, "_PREPARED") {
		xid, _, _ = strings.Cut(strings.TrimSpace(rest), ":")
	}
	if kind == "PREPARE" || kind == "ABORT_PREPARED" && !r.halves[xid] {
		if r.halves == nil {
			r.halves = map[string]bool{}
		}
		r.halves[xid] = true
	} else if strings.HasSuffix(kind, "_PREPARED") {
		delete(r.halves, xid)
	}
	if kind != "COMMIT" && kind != "COMMIT_PREPARED" {
		return commit{}, false
	}
	// The changes of subtransactions stand under their own ids.
	if c.by == 0 || strings.Contains(rest, "subxacts:") {
		c.by = byApplication
	}
	if at := commitTime.FindStringSubmatch(rest); at != nil {
		c.time, _ = time.Parse("2006-01-02 15:04:05.000000", at[1])
	}
	return c, true
}

// authorOf returns who wrote a record of the heap, or 0 if the record doesn't show that.
func (r *commitReader) authorOf(kind, rest string) author {
	table := ""
	if match := blockReference.FindStringSubmatch(rest); match != nil {
		table = match[1]
	}
	_, file, _ := strings.Cut(table, "/")
	switch {
	case table != "" && table == r.tokenTable:
		return byDriver
	case kind == "INPLACE" || statisticsFiles[file]:
		return byMaintenance
	case strings.HasPrefix(kind, "PRUNE") || kind == "VACUUM" || kind == "VISIBLE" || kind == "FREEZE_PAGE": // any reader may clean a page
		return 0
	}
	return byApplication
}

// commits calls each for the commits between two places of the member's own WAL, until it returns false. lock may be nil.
func (d *Driver) commits(ctx context.Context, own *survey, from, to lsn, lock *os.File, each func(commit) (more bool)) error {
	var reader commitReader
	err := d.ask(ctx, `SELECT oid || '/' || pg_relation_filenode('pentad.token') FROM pg_database WHERE datname = current_database()`, &reader.tokenTable)
	if err != nil {
		return err
	}
	// pg_waldump reads only one timeline. So it gets links with the names of one timeline to the segments of all.
	links, err := os.MkdirTemp(d.site.Folder, "waldump")
	if err != nil {
		return err
	}
	defer os.RemoveAll(links)
	for at := own.segmentStart(from); at < to; at += own.segmentSize {
		name := own.fileOf(at)
		if !d.data.has(walFolder + "/" + name) {
			return fmt.Errorf("the segment %s is gone, because wal_keep_size is too small", name)
		}
		if err := os.Symlink(d.data.path(walFolder, name), filepath.Join(links, own.segmentName(own.timeline(), at))); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	more := true
	cmd := d.program(ctx, "pg_waldump", "--path", links, "--timeline", strconv.Itoa(int(own.timeline())), "--start", from.String(), "--end", to.String())
	err = run(cmd, lock, func(line string) {
		if c, found := reader.read(line); found && more {
			if more = each(c); !more {
				cancel()
			}
		}
	}, nil)
	for range reader.halves {
		more = more && each(commit{by: byApplication, twoPhase: true})
	}
	if !more {
		return nil
	}
	return err
}
