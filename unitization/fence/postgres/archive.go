package postgres

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/unitization/fence"
)

const (
	// gapName is a file in the driver's directory that says why the archive may be incomplete.
	gapName = "archive-gap"
	// smallBacklog is the unarchived WAL that a new primary can copy from the old one without a long pause.
	smallBacklog = 64 << 20
)

// archiver is the result of archiverSQL.
type archiver struct {
	Mode string
	// Configured says that there is an archive_library, or an archive_command other than true. Command is a hash of both.
	Configured bool
	Command    string
	// Archived is the segment that the archiver has last reported as done, if that was since the last reload.
	Archived string
	// Failed is the file that the archiver has last failed for, if that file still waits.
	Failed string
	// Backlog is the size of the segments that wait, and Keep is wal_keep_size. Both are in bytes.
	Backlog, Keep uint64
	// Loaded is the time of the last reload, in microseconds.
	Loaded int64
}

const archiverSQL = `WITH waiting AS (SELECT left(name, -6) AS name FROM pg_ls_dir('` + statusFolder + `', true, false) name WHERE name LIKE '%.ready')
SELECT json_build_object('Mode', current_setting('archive_mode'),
'Configured', current_setting('archive_command') || current_setting('archive_library') !~ '^ *((/usr)?(/bin/)?true|:|exit 0)? *(#.*)?$',
'Command', hashtext(current_setting('archive_command') || current_setting('archive_library'))::text,
'Archived', (SELECT last_archived_wal FROM pg_stat_archiver WHERE length(last_archived_wal) = 24 AND last_archived_time > pg_conf_load_time()),
'Failed', (SELECT name FROM waiting JOIN pg_stat_archiver ON name = last_failed_wal),
'Backlog', (SELECT count(*) FROM waiting WHERE length(name) = 24) * pg_size_bytes(current_setting('wal_segment_size')),
'Keep', pg_size_bytes(current_setting('wal_keep_size')), 'Loaded', (extract(epoch FROM pg_conf_load_time()) * 1e6)::bigint)`

func (a archiver) archives() bool { return a.Mode != "off" && a.Configured }

func (a archiver) runs(open bool) bool { return a.Mode == "always" || a.Mode == "on" && open }

func (d *Driver) archiver(ctx context.Context, member fence.Member) (a archiver, err error) {
	err = d.with(ctx, member, func(conn *pgx.Conn) error { return conn.QueryRow(ctx, archiverSQL).Scan(&a) })
	return a, err
}

// background runs one function at a time in a goroutine.
type background struct {
	mu     sync.Mutex
	cancel context.CancelFunc
	ended  <-chan struct{}
}

// start runs a function unless the previous one still runs.
func (b *background) start(ctx context.Context, do func(context.Context)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended != nil {
		select {
		case <-b.ended:
		default:
			return
		}
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	b.cancel, b.ended = cancel, ended
	go func() {
		defer close(ended)
		defer cancel()
		do(ctx)
	}()
}

// wait returns when the function or ctx has ended.
func (b *background) wait(ctx context.Context) {
	b.mu.Lock()
	ended := b.ended
	b.mu.Unlock()
	if ended == nil {
		return
	}

	select {
	case <-ended:
	case <-ctx.Done():
	}
}

// stop cancels the function, and waits for it.
func (b *background) stop() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended != nil {
		b.cancel()
		<-b.ended
	}
}

// repairArchive fills the gap that a Disaster has left, and gets the archiver past a file that the archive has already.
func (d *Driver) repairArchive(ctx context.Context, failed string) {
	skipped, errSkip := d.skipArchived(ctx, failed)
	marked, errFill := d.fillArchive(ctx)
	err := errors.Join(errSkip, errFill)
	if skipped || marked { // a reload wakes the archiver
		err = errors.Join(err, d.exec(ctx, self, "SELECT pg_reload_conf()"))
	}
	if err != nil && ctx.Err() == nil {
		d.site.Log.Warn("can't compare the member's WAL with the archive", "error", err)
	}
}

// readBack is the result of fetching an archived segment. loaded is archiver.Loaded at that time.
type readBack struct {
	name    string
	loaded  int64
	missing bool
}

// verifyArchiver fetches one archived segment after each reload, and more while they are missing. It returns the last one if that was missing.
func (d *Driver) verifyArchiver(ctx context.Context, a archiver) (missing string) {
	last := cmp.Or(d.readBack.Load(), &readBack{})
	if last.missing {
		missing = last.name
	}
	if name := cmp.Or(a.Archived, missing); name != "" && (last.missing || a.Loaded > last.loaded) {
		d.repairs.start(ctx, func(ctx context.Context) {
			if found, _ := d.fetch(ctx, name, nil); ctx.Err() == nil { // a command that fails doesn't find it either
				d.readBack.Store(&readBack{name, a.Loaded, !found})
			}
		})
	}
	return missing
}

// skipArchived marks a failed file and its successors as archived, as long as the archive has the same bytes. A fence can end an archiver between
// its copy and its mark, and many commands refuse a file that exists. A partial segment may differ: two members have then left one timeline at
// different places. Recovery never reads such a file.
func (d *Driver) skipArchived(ctx context.Context, failed string) (skipped bool, err error) {
	names, err := d.data.unarchived()
	i := slices.Index(names, failed)
	if i < 0 {
		return false, err
	}
	for _, name := range names[i:] {
		same := false
		_, err := d.fetch(ctx, name, func(path string) {
			theirs, errTheirs := os.ReadFile(path)
			ours, errOurs := os.ReadFile(d.data.path(walFolder, name))
			same = strings.HasSuffix(name, ".partial") || errTheirs == nil && errOurs == nil && bytes.Equal(ours, theirs)
		})
		if !same {
			return skipped, err
		}
		if err := d.data.mark(name, ready, done); err != nil {
			return skipped, err
		}
		skipped = true
	}
	return skipped, nil
}

// fillArchive marks the files before notes.Unverified for the archiver, back to the first one that the archive has. An archiver works in order.
func (d *Driver) fillArchive(ctx context.Context) (marked bool, err error) {
	at := d.notes.read().Unverified
	if at == 0 {
		return false, nil
	} else if !d.restores() {
		return false, d.noteGap("the old primary did not hand them over, and this member has no restore_command to look for them")
	}
	own, err := d.survey(ctx, self)
	if err != nil || !own.open {
		return false, err
	}
	// An archive that is away seems to lack every file. So it must first return one that this member has archived.
	if works, err := d.fetch(ctx, historyName(own.timeline()), nil); !works {
		return false, err
	}
	offer := func(name string) (lacks bool, err error) {
		if found, err := d.fetch(ctx, name, nil); found || err != nil {
			return false, err
		} else if !d.data.has(walFolder + "/" + name) {
			return true, nil
		}
		marked = true
		return true, errors.Join(d.data.mark(name, done, ready), syncFolder(d.data.path(statusFolder)))
	}
	for i, lacks := len(own.spans)-2, true; i > 0 && lacks; i-- {
		if lacks, err = offer(historyName(own.spans[i].timeline)); err != nil {
			return marked, err
		}
	}
	for at > 0 {
		at -= own.segmentSize
		name := own.fileOf(at)
		// The driver may have marked the file before a crash, so finding it proves nothing about earlier ones.
		resumed := d.notes.read().Offering
		if err := d.notes.change(func(n *notes) { n.Offering = true }); err != nil {
			return marked, err
		}
		switch lacks, err := offer(name); {
		case err != nil:
			return marked, err
		case !lacks && !resumed:
			at = 0
		case lacks && !d.data.has(walFolder+"/"+name):
			return marked, d.noteGap("neither the archive nor this member has " + name)
		}
		if err := d.notes.change(func(n *notes) { n.Unverified, n.Offering = at, false }); err != nil {
			return marked, err
		}
	}
	return marked, nil
}

// noteGap gives up the search of the archive, if there is one, and leaves the reason for the check.
func (d *Driver) noteGap(reason string) error {
	at := d.notes.read().Unverified
	if at == 0 {
		return nil
	}
	if err := writeIfChanged(d.ownFile(gapName), fmt.Sprintf("the archive may lack segments before %s: %s\n", at, reason)); err != nil {
		return err
	}
	return d.notes.change(func(n *notes) { n.Unverified, n.Offering = 0, false })
}

// archiveFacts is what the check archive needs.
type archiveFacts struct {
	own archiver
	// primary is nil unless the member follows one that answers.
	primary                    *archiver
	open, restores, unverified bool
	// missing is the result of verifyArchiver.
	missing string
	// gap is the content of the file at gapPath.
	gap, gapPath string
	err          error
}

// inspectArchive checks the member's archiver, and starts a repair if one is due.
func (d *Driver) inspectArchive(ctx context.Context, task fence.Task, open bool) fence.Check {
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	f := archiveFacts{open: open, unverified: d.notes.read().Unverified != 0, gapPath: d.ownFile(gapName)}
	gap, _ := os.ReadFile(f.gapPath) // there is usually none
	f.gap = strings.TrimSpace(string(gap))
	if f.own, f.err = d.archiver(ctx, self); f.err != nil {
		return checkArchive(f)
	}
	if f.own.Loaded > d.loaded.Load() && d.readRestoreCommand(ctx) == nil {
		d.loaded.Store(f.own.Loaded)
	}
	f.restores = d.restores()
	if failed := f.own.Failed; f.own.runs(open) && (f.unverified || failed != "") {
		d.repairs.start(ctx, func(ctx context.Context) { d.repairArchive(ctx, failed) })
	} else if f.own.runs(open) && f.restores {
		f.missing = d.verifyArchiver(ctx, f.own)
	}
	if primary, named := task.Target(); named && !open && task.Action() == fence.Follow {
		if theirs, err := d.archiver(ctx, primary); err == nil {
			f.primary = &theirs
		} else if f.own.archives() {
			f.err = fmt.Errorf("ask %s: %w", primary.Name, err)
		}
	}
	return checkArchive(f)
}

func checkArchive(f archiveFacts) fence.Check {
	var v verdict
	const wait = "wait until the archiver has caught up; the server's log says why it fails or is slow"
	if f.err != nil {
		v.yellow("the state of the archive is unknown: "+f.err.Error(), "read the keeper's log, and check the primary")
	}
	if f.gap != "" {
		v.yellow(f.gap, "take a new base backup, and then delete "+f.gapPath)
	}
	if f.missing != "" {
		v.yellow("the archiver reports "+f.missing+" as archived, but restore_command doesn't find it", "make both commands use one archive, and take a new base backup")
	}
	if f.unverified {
		v.yellow("the driver still searches the archive for segments that the old primary has left out", "if this lasts, check that restore_command reads what this member archives")
	}
	switch runs := f.own.runs(f.open); {
	case runs && f.own.Failed != "":
		v.yellow(fmt.Sprintf("the archiver fails for %s, and %s of WAL wait", f.own.Failed, size(f.own.Backlog)),
			"read the server's log; if a crash or a fence has left a part of that file in the archive, no restore passes it: delete it there")
	case runs && f.own.Backlog > smallBacklog:
		v.yellow(size(f.own.Backlog)+" of WAL wait for the archiver", wait)
	}
	switch p := f.primary; {
	case p == nil || !p.archives():
	case !f.own.archives():
		v.red("the primary archives its WAL, but this member would not", "give it the primary's archive_mode, and its archive_command or archive_library")
	case p.Mode != f.own.Mode:
		v.yellow(fmt.Sprintf("archive_mode is %s here and %s at the primary, so this member would not take over unarchived WAL", f.own.Mode, p.Mode), "use one archive_mode at all members")
	case p.Mode == "on" && p.Backlog > f.own.Keep+smallBacklog:
		v.red(fmt.Sprintf("the primary has not archived %s of WAL, and this member keeps only %s", size(p.Backlog), size(f.own.Keep)), wait)
	case p.Mode == "on" && p.Command != f.own.Command:
		v.yellow("archive_command or archive_library differs from the primary's, so this member may not continue the archive", "give all members the same value")
	}
	if !f.own.archives() {
		return v.check(fence.CheckArchive, "the member archives no WAL")
	}
	if !f.restores {
		v.yellow("the member has no restore_command, so the driver can't complete the archive after a Disaster", "set restore_command, and reload")
	}
	if f.own.runs(f.open) {
		return v.check(fence.CheckArchive, size(f.own.Backlog)+" of WAL wait for the archiver")
	}
	return v.check(fence.CheckArchive, "as the primary, the member would archive what the old one has left")
}
