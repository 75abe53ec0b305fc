package drill

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"

	"pentad.dev/pentad/dev"
)

// backlog is the number of segments that the slow archiver gets before the switchover.
const backlog = 6

// slowArchiver moves the primaries while their archivers are behind. The restore at the end shows whether a segment went missing.
func (b *bank) slowArchiver(ctx context.Context) error {
	old := b.primary
	for _, s := range b.stores {
		if err := b.visit(ctx, s.Member(old).AdminDSN, func(ctx context.Context, conn *sql.Conn) error {
			var slow string
			if err := conn.QueryRowContext(ctx, "SELECT quote_literal('sleep 2; ' || current_setting('archive_command'))").Scan(&slow); err != nil {
				return err
			}
			return execute(ctx, conn, "ALTER SYSTEM SET archive_command = "+slow, "SELECT pg_reload_conf()")
		}); err != nil {
			return err
		}
	}
	var last []string
	for range backlog {
		var err error
		if last, err = b.endSegments(ctx); err != nil {
			return err
		}
	}
	b.recorder.expect("the archivers are behind", allExist(last) != nil, fmt.Sprintf("%d segments were ended, and each takes 2 s", backlog))
	if err := b.moveDespite(ctx, "archiver-behind", "the archivers were behind"); err != nil {
		return err
	}
	if err := b.awaitWhole(ctx); err != nil {
		return err
	}
	for _, s := range b.stores {
		if err := b.administer(ctx, s.Member(old), "ALTER SYSTEM RESET archive_command", "SELECT pg_reload_conf()"); err != nil {
			return err
		}
	}
	return b.await(ctx, "the archive to get the old primaries' segments", func() error { return allExist(last) })
}

// endSegments makes each primary begin a new WAL segment. It returns the paths that the finished segments will have in the archives.
func (b *bank) endSegments(ctx context.Context) (paths []string, err error) {
	for _, s := range b.stores {
		var name string
		if err := b.visit(ctx, s.Member(b.primary).AdminDSN, func(ctx context.Context, conn *sql.Conn) error {
			// PostgreSQL doesn't end an empty segment. A restore point fills it without a commit.
			if err := execute(ctx, conn, "SELECT pg_create_restore_point('drill')"); err != nil {
				return err
			}
			return conn.QueryRowContext(ctx, "SELECT pg_walfile_name(pg_switch_wal() - 1)").Scan(&name)
		}); err != nil {
			return nil, fmt.Errorf("end the WAL segment of %s: %w", s.Name, err)
		}
		paths = append(paths, filepath.Join(s.Archive, name))
	}
	return paths, nil
}

// awaitArchived waits until the archives have the primaries' present segments. It does nothing in a scenario without archives.
func (b *bank) awaitArchived(ctx context.Context) error {
	if !b.bankConfig.Archive {
		return nil
	}
	paths, err := b.endSegments(ctx)
	if err != nil {
		return err
	}
	return b.await(ctx, "the archivers", func() error { return allExist(paths) })
}

func allExist(paths []string) error {
	for _, path := range paths {
		if _, err := os.Stat(path); err != nil {
			return err
		}
	}
	return nil
}

// restoreArchives recovers each store from its first base backup, across all switchovers. The oracle judges the data.
func (b *bank) restoreArchives(ctx context.Context) error {
	if err := b.awaitArchived(ctx); err != nil {
		return err
	}
	for _, s := range b.stores {
		if err := b.restoreArchive(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (b *bank) restoreArchive(ctx context.Context, s dev.BankStore) error {
	dsn, stop, err := b.site.Restore(s)
	if err != nil {
		return fmt.Errorf("restore %s: %w", s.Name, err)
	}
	defer stop()
	return b.await(ctx, "the restore of "+s.Name, func() error {
		c, err := b.readCopy(ctx, s.Name, "its archive", dsn)
		if err == nil {
			b.restored = append(b.restored, c)
		}
		return err
	})
}
