// Package tokenfile stores the highest token that a member of a store has seen (rules 23 and 24 of stores).
//
// The file has two blocks with checksums. A write replaces the older block in place, so a power cut leaves either the old or the new
// token. The file never grows and is never renamed. So a write also succeeds on a full disk, unless the file system copies on write, as
// Btrfs and ZFS do.
//
// A writer holds the file's lock for a whole step, and the programs that it starts inherit the lock. So no later step begins while any part
// of an earlier step runs, even if the writer was killed.
package tokenfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
)

// ErrDamaged means that a file has no valid block. A crash can't cause that.
var ErrDamaged = errors.New("the token file is damaged")

// lockRetry is the time between two attempts to get the lock. A context can't interrupt a flock(2) that blocks.
const lockRetry = 5 * time.Millisecond

// File is a token file. It holds no file descriptor, and is safe for concurrent use.
type File struct{ path string }

// Open checks the file at path, and creates it if it doesn't exist. Its folder must exist.
func Open(path string) (*File, error) {
	f := &File{path}
	_, err := f.Read()
	if errors.Is(err, fs.ErrNotExist) {
		created := process.WriteFile(path, func(w io.Writer) error {
			_, err := w.Write(bytes.Repeat(block{}.encode(), 2))
			return err
		})
		// If another process has created the file meanwhile, that file counts.
		if _, err = f.Read(); err != nil && created != nil {
			err = fmt.Errorf("create the token file: %w", created)
		}
	}
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Read returns the newest record, without the lock. It is for reports: a decision needs Lock.
func (f *File) Read() (Record, error) {
	file, err := os.Open(f.path)
	if err != nil {
		return Record{}, err
	}
	defer file.Close()
	c, err := read(file)
	return c.newest.Record, err
}

func read(file *os.File) (content, error) {
	data := make([]byte, fileSize+1)
	n, err := file.ReadAt(data, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return content{}, err
	}
	c, ok := parse(data[:n])
	if !ok {
		return content{}, fmt.Errorf("%s: %w: check the disk, and make sure that the member is not needed as the primary before you delete the file",
			file.Name(), ErrDamaged)
	}
	return c, nil
}

// Lock waits until no other Lock of the file exists, in this or any other process, or until the context ends.
func (f *File) Lock(ctx context.Context) (_ *Lock, err error) {
	// A flock belongs to an open file. So each Lock opens the file again, or it would share the lock of a child that still runs.
	file, err := os.OpenFile(f.path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = file.Close()
		}
	}()
	for {
		err := system.TryLock(file)
		if err == nil {
			break
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("lock %s: %w", f.path, err)
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("%s is locked by an earlier step, or by a program that the step started: %w", f.path, context.Cause(ctx))
		case <-time.After(lockRetry):
		}
	}
	c, err := read(file)
	if err != nil {
		return nil, err
	}
	return &Lock{file: file, disk: syncedFile{file}, content: c}, nil
}

// disk is the part of a file that Keep uses. Tests simulate power cuts with it.
type disk interface {
	io.WriterAt
	Sync() error
}

// Lock is the exclusive right to change a token file. It is not safe for concurrent use.
type Lock struct {
	file *os.File
	disk disk
	content
}

// Record returns the newest record. The caller must not change its payload.
func (l *Lock) Record() Record { return l.newest.Record }

// Keep stores a token and a payload, and returns when they are on disk. It also writes if the token is the same as the stored one. For a lower
// token, it returns fence.ErrLowerToken.
func (l *Lock) Keep(token uint64, payload []byte) error {
	if token < l.newest.Token {
		return fmt.Errorf("%w: the member has token %d, and the order has %d", fence.ErrLowerToken, l.newest.Token, token)
	}
	if len(payload) > MaxPayload {
		return fmt.Errorf("store token %d: the payload has %d bytes, but the limit is %d", token, len(payload), MaxPayload)
	}
	next := block{l.newest.sequence + 1, Record{token, bytes.Clone(payload)}}
	if err := l.write(next); err != nil {
		return fmt.Errorf("store token %d: %w", token, err)
	}
	l.content = content{newest: next, spare: blockSize - l.spare}
	return nil
}

func (l *Lock) write(next block) error {
	// If the last writer was killed before its sync, the spare block is the only one that is safely on disk.
	if err := l.disk.Sync(); err != nil {
		return err
	}
	_, err := l.disk.WriteAt(next.encode(), l.spare)
	if err == nil {
		err = l.disk.Sync()
	}
	if err != nil {
		// After a failed sync, Linux keeps the block in its cache as if it were on disk. The next writer must not rely on it.
		_, _ = l.disk.WriteAt(make([]byte, blockSize), l.spare)
	}
	return err
}

// File returns the locked file. A program that gets it in exec.Cmd.ExtraFiles holds the lock until it ends. A server must not get it.
func (l *Lock) File() *os.File { return l.file }

// Close gives up this process's share of the lock. The lock is free when all programs that inherited it have ended too.
func (l *Lock) Close() { _ = l.file.Close() }

// syncedFile is a file whose Sync writes only the data, where the system can do that.
type syncedFile struct{ *os.File }
