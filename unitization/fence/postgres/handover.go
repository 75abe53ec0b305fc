package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
)

// With archive_mode = on, only a primary archives, and a standby marks each segment as archived when it has received it. So a new primary
// takes over the files that its predecessor has not archived (rule 31 of stores). It marks them for its own archiver, which also works with an
// archive_library.
const (
	statusFolder = walFolder + "/archive_status"
	ready, done  = ".ready", ".done"
	// handoverLimit is how long a planned promotion may take for that. hastyHandover applies if the old primary may be gone.
	handoverLimit = 10 * time.Second
	hastyHandover = 300 * time.Millisecond
	// archiverLimit is how long a planned fence waits for the file that is being archived.
	archiverLimit = 5 * time.Second
)

// withStatus returns the files that have a status, from the names in archive_status.
func withStatus(statuses []string, status string) (names []string) {
	for _, entry := range statuses {
		if name, found := strings.CutSuffix(entry, status); found && walName.MatchString(name) {
			names = append(names, name)
		}
	}
	return names
}

// unarchived returns the files that wait for the member's archiver, sorted.
func (f dataFolder) unarchived() ([]string, error) {
	statuses, err := contents(f.path(statusFolder))
	return withStatus(statuses, ready), err
}

// mark changes the status of a file in pg_wal. The caller syncs the directory.
func (f dataFolder) mark(name, from, to string) error {
	err := os.Rename(f.path(statusFolder, name+from), f.path(statusFolder, name+to))
	if errors.Is(err, fs.ErrNotExist) {
		return os.WriteFile(f.path(statusFolder, name+to), nil, 0o600)
	}
	return err
}

// backlog returns the files of a WAL that its writer has not archived, from the names in the writer's archive_status.
func backlog(w *wal, statuses []string) []string {
	names := withStatus(statuses, ready)
	// A fence may come between the end of a segment and its status.
	if last := w.segmentStart(w.end); last > w.oldest {
		name := w.fileOf(last - 1)
		if !slices.Contains(statuses, name+done) && slices.ContainsFunc(statuses, func(s string) bool { return strings.HasPrefix(s, w.fileOf(last-w.segmentSize-1)) }) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		timeline, start := parseWALName(name, w.segmentSize)
		if len(name) == segmentNameSize {
			return start+w.segmentSize > w.end || w.fileOf(start) != name
		}
		return start >= w.end || !slices.ContainsFunc(w.spans, func(s span) bool { return s.timeline == timeline })
	})
}

// restArchiver lets the old primary's archiver finish its file. SIGQUIT would end the command too, and one that copies in place would
// leave half a file in the archive. The server still accepts writes meanwhile, and the fence goes on whatever happens here.
func (d *Driver) restArchiver(ctx context.Context, step fence.Step) {
	ctx, cancel := context.WithTimeout(ctx, archiverLimit)
	defer cancel()

	// After SIGTERM, an archiver begins no further file. It ends a minute later, and a server that still runs starts another.
	var pid int
	err := d.ask(ctx, `SELECT pid FROM pg_stat_activity WHERE backend_type = 'archiver'`, &pid)
	if err != nil || !d.data.usedBy(pid) || system.Kill(pid, syscall.SIGTERM) != nil {
		return
	}

	err = poll(ctx, func() (rests bool, err error) {
		err = d.ask(ctx, fmt.Sprintf(`SELECT NOT EXISTS (
			SELECT FROM pg_stat_activity WHERE pid = %d AND wait_event IS DISTINCT FROM 'ArchiverMain')`, pid), &rests)
		if !rests {
			step.Doing("wait for archiver", "")
		}
		return rests, err
	})
	if err != nil {
		d.site.Log.Warn("the archiver has not finished its file, so the fence interrupts it", "error", err)
	}
}

// prepareHandover connects to the old primary in the background, so that takeOverArchive finds a connection in the pool. The fence has
// ended the previous ones.
func (d *Driver) prepareHandover(ctx context.Context, step fence.Step) {
	old := slices.IndexFunc(step.Others(), func(m fence.Member) bool { return m.Name == d.notes.read().Primary.Member })
	if !step.Planned || old < 0 {
		return
	}

	d.connecting.start(ctx, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, peerLimit)
		defer cancel()

		_ = d.exec(ctx, step.Others()[old], "SELECT") // takeOverArchive reports a member that doesn't answer
	})
}

// takeOverArchive runs before a promotion. It doesn't fail for the archive or the old primary: the check archive reports what is left.
func (d *Driver) takeOverArchive(ctx context.Context, step fence.Step) error {
	mode, err := d.setting(ctx, "archive_mode")
	if err != nil || mode == "off" && !d.restores() {
		return err
	}
	step.Doing("take over archive", "")
	own, err := d.survey(ctx, self)
	if err != nil {
		return err
	}
	if err := d.skipTakenTimelines(ctx, own.timeline()); err != nil {
		d.site.Log.Warn("can't tell whether the archive has the next timeline already", "error", err)
	}
	noted := d.notes.read()
	if mode != "on" || noted.Wrote || noted.Primary == (tenure{step.Self, own.token()}) {
		return ctx.Err()
	}
	left, err := d.takeBacklog(ctx, step, own, noted.Primary)
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	d.site.Log.Warn("can't take over the files that the old primary has not archived, so the driver will search the archive", "error", err)
	return d.notes.change(func(n *notes) { n.Unverified = left })
}

// takeBacklog marks exactly those files for the archiver that the old primary has left. It copies those that the member doesn't have. After
// an error, the segments before left are not taken over.
func (d *Driver) takeBacklog(ctx context.Context, step fence.Step, own *survey, old tenure) (left lsn, err error) {
	left = own.segmentStart(own.end)
	// These marks are left from an earlier time as the primary, or from a rewind.
	stale, err := d.data.unarchived()
	for _, name := range stale {
		err = errors.Join(err, d.data.mark(name, ready, done))
	}
	i := slices.IndexFunc(step.Members, func(m fence.Member) bool { return m.Name == old.Member })
	if err != nil {
		return left, err
	} else if i < 0 || old.Token != own.token() {
		return left, errors.New("the member has not followed the last primary")
	}
	limit := hastyHandover
	if step.Planned {
		limit = handoverLimit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	d.connecting.wait(ctx)
	err = d.with(ctx, step.Members[i], func(conn *pgx.Conn) error {
		var rests bool
		var statuses []string
		err := conn.QueryRow(ctx, `SELECT pg_is_in_recovery() AND current_setting('archive_mode') = 'on', ARRAY(SELECT pg_ls_dir('`+statusFolder+`', true, false))`).Scan(&rests, &statuses)
		if err != nil {
			return err
		} else if !rests {
			return fmt.Errorf("%s is open, or has another archive_mode", old.Member)
		}
		names := backlog(&own.wal, statuses)
		for n, name := range slices.Backward(names) { // the member is most likely to have the newest
			step.Doing("take over archive", fmt.Sprintf("%d files left", n+1))
			if !d.data.has(walFolder + "/" + name) {
				content, err := readWALFile(ctx, conn, name, 0, own.segmentSize)
				if err == nil && len(content) == 0 {
					err = fmt.Errorf("%s no longer has it", old.Member)
				} else if err == nil {
					err = process.ReplaceFile(d.data.path(walFolder, name), content, 0o600)
				}
				if err != nil {
					return fmt.Errorf("copy %s: %w", name, err)
				}
			}
			if err := d.data.mark(name, done, ready); err != nil {
				return err
			}
			if _, start := parseWALName(name, own.segmentSize); len(name) == segmentNameSize {
				left = start
			}
		}
		return nil
	})
	return left, errors.Join(err, syncFolder(d.data.path(statusFolder)))
}
