package mysql

import (
	"context"

	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// This file gives short names to what the driver shares with the driver for MySQL.

const ownFolder = family.OwnFolder

var (
	errSetting, isError, withoutStatement = family.ErrSetting, family.IsError, family.WithoutStatement
	green, yellow, red                    = family.Green, family.Yellow, family.Red
	some, parseVersion, lacking           = family.Some, family.ParseVersion, family.Lacking
	sameFile, inFolder, logFiles          = family.SameFile, family.InFolder, family.LogFiles
	binlogHead, crashed                   = family.BinlogHead, family.Crashed
	diskSpace, syncPath, kept             = family.DiskSpace, family.SyncPath, family.Kept
)

type row = family.Row

// session is one connection to a server.
type session struct {
	*family.Session
	// release takes a spare connection back. It is nil for the others.
	release func(*session)
}

func (s *session) close() {
	if s.release != nil {
		s.release(s)
	} else {
		s.Close()
	}
}

func (s *session) exec(ctx context.Context, statement string, args ...any) error {
	return s.Exec(ctx, statement, args...)
}

func (s *session) script(ctx context.Context, statements ...string) error {
	return s.Script(ctx, statements...)
}

func (s *session) rows(ctx context.Context, query string, args ...any) ([]row, error) {
	return s.Rows(ctx, query, args...)
}

func (s *session) column(ctx context.Context, query string, args ...any) ([]string, error) {
	return s.Column(ctx, query, args...)
}

func (s *session) named(ctx context.Context, query string) (row, error) { return s.Named(ctx, query) }
