package feed

import (
	"log/slog"
	"time"
)

// TombstonePolicy limits how long deletions are remembered. A reader that is older than the newest forgotten deletion
// gets a reset. So the limits save memory at the cost of resets, but never affect correctness.
type TombstonePolicy struct {
	// MaxCount is the largest number of tombstones in a log. 0 means 4096, and a negative number means none.
	MaxCount int
	// MaxAge is how long a log keeps a tombstone. 0 means an hour, and a negative duration means for ever.
	MaxAge time.Duration
}

// Options holds the settings of logs and sets. The zero Options are suitable for production.
type Options struct {
	Tombstones TombstonePolicy
	// Now returns the time since any fixed moment, on a monotonic clock. It is used to measure ages. Nil means the
	// process's own clock.
	Now func() time.Duration
	// SaveInterval is the shortest time between two saves of one feed. 0 means five seconds. After a restart the
	// content may be that old. It is then marked as stale until the missing changes have arrived.
	SaveInterval time.Duration
	// MaxStaged is the approximate number of bytes that incomplete batches may use on one stream. 0 means 1 GiB. If a
	// batch of a feed doesn't fit, the receiver declines that feed on the stream.
	MaxStaged int
	// MaxValue is the largest value that a writer may commit, in bytes. 0 means the constant MaxValue. Larger values can be neither sent
	// nor stored, so only a log that stays in its process may raise it.
	MaxValue int
	// FS replaces the disk. Nil means the operating system's file system.
	FS FS
	// Log receives what an operator must know, such as a corrupt snapshot. If it is nil, nothing is logged.
	Log *slog.Logger

	// frameBytes is the approximate size limit of a frame. windowFrames is how many frames of one sub-stream may be
	// sent before the receiver has processed the first. Together they limit how long a small change of one feed waits
	// behind a large change of another. Only tests set them. The defaults are 256 KiB and 8.
	frameBytes   int
	windowFrames uint64
	// bucketRecords is the approximate number of records in a bucket, which are all sent if one of them differs (rule
	// 15). Only tests set it. The default is 8.
	bucketRecords int
	// broken and tamper break rules on purpose. Only tests set them.
	broken breakage
	tamper tamper
}

func (o Options) withDefaults() Options {
	if o.Tombstones.MaxCount == 0 {
		o.Tombstones.MaxCount = 4096
	}
	if o.Tombstones.MaxAge == 0 {
		o.Tombstones.MaxAge = time.Hour
	}
	if o.frameBytes == 0 {
		o.frameBytes = 256 << 10
	}
	if o.bucketRecords == 0 {
		o.bucketRecords = 8
	}
	if o.windowFrames == 0 {
		o.windowFrames = 8
	}
	if o.Now == nil {
		start := time.Now()
		o.Now = func() time.Duration { return time.Since(start) }
	}
	if o.MaxStaged == 0 {
		o.MaxStaged = 1 << 30
	}
	if o.MaxValue == 0 {
		o.MaxValue = MaxValue
	}
	if o.FS == nil {
		o.FS = osFS{}
	}
	if o.SaveInterval == 0 {
		o.SaveInterval = 5 * time.Second
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return o
}
