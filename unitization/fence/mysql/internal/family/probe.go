package family

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	gomysql "github.com/go-sql-driver/mysql"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
)

// PingPatience is how long a probe waits for the next byte from another member.
const PingPatience = 2 * time.Second

// Probe is the part of a fence.Prober that both drivers share. The zero value is ready to use.
type Probe struct{ binlog atomic.Pointer[string] }

// Ask runs the query of a probe at the driver's own server, and remembers where the binlog is.
func (p *Probe) Ask(ctx context.Context, s *Session) error {
	var binlog string
	if err := s.QueryRowContext(ctx, "SELECT COALESCE(@@log_bin_basename, '')").Scan(&binlog); err != nil {
		return err
	}

	if filepath.IsAbs(binlog) {
		p.binlog.Store(new(filepath.Dir(binlog)))
	}
	return nil
}

// Directories returns the data directory, and the binlog's directory once it is known.
func (p *Probe) Directories(data string) []string {
	if binlog := p.binlog.Load(); binlog != nil && *binlog != filepath.Clean(data) {
		return []string{data, *binlog}
	}
	return []string{data}
}

// JudgeProbe adds fence.ErrInconclusive to an error, unless the server has not answered.
func JudgeProbe(err error) error {
	broken := errors.Is(err, gomysql.ErrInvalidConn) || errors.Is(err, driver.ErrBadConn)
	if err == nil || broken || deadpeer.NoAnswer(err) {
		return err
	}
	return fmt.Errorf("%w: %w", err, fence.ErrInconclusive)
}
