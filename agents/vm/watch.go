package vm

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/fsnotify/fsnotify"
)

// retryAfter is the pause before a file that is being written is read again.
const retryAfter = 3 * time.Millisecond

// eventBuffer is how many file events one reading can answer.
const eventBuffer = 256

// reading is the result of reading the file or directory.
type reading struct {
	// services is the whole content, if changed is true. A directory may have both a change and an error.
	services []*listing
	changed  bool
	err      error
	// again is the pause after which to read again without an event; 0: that isn't needed.
	again time.Duration
}

// watcher follows the registry file or directory. It watches the parent directory, because a watch on the file itself would stay with
// the old file when the file is replaced.
type watcher struct {
	file file
	// directory is nil unless the path was a directory when it last existed.
	directory *directory
	poll      time.Duration
	log       *slog.Logger
	out       chan<- reading
	// watch adds a folder to the kernel's watches; nil: fsnotify does that. Only tests set it.
	watch func(*fsnotify.Watcher, string) error

	// problem is the error that was sent last.
	problem string
	// eventless is the reason why there are no file events. Empty: there are.
	eventless string
}

// run sends each new content and each new error to out, until ctx ends.
func (w *watcher) run(ctx context.Context) {
	folder := filepath.Dir(filepath.Clean(w.file.path))
	var events chan fsnotify.Event
	var lost chan error
	var notify *fsnotify.Watcher
	defer func() {
		if notify != nil {
			notify.Close()
		}
	}()
	poll := time.NewTicker(w.poll)
	defer poll.Stop()
	retry := time.NewTimer(0)
	defer retry.Stop()
	for {
		var err error
		if notify == nil {
			if notify, err = fsnotify.NewBufferedWatcher(eventBuffer); err == nil {
				events, lost = notify.Events, notify.Errors
			} else {
				notify = nil
			}
		}
		w.chooseKind()
		// If the folder was deleted and created again, it has no watch. Adding a watch that exists has no effect.
		if notify != nil {
			err = w.add(notify, folder)
			if w.directory != nil {
				err = errors.Join(err, w.add(notify, w.file.path))
			}
		}
		w.sayEventless(err)
		if again := w.look(ctx); again > 0 {
			retry.Reset(again)
		}
		if !w.wait(ctx, events, lost, poll.C, retry.C) {
			return
		}
	}
}

// chooseKind finds out whether the path is a file or a directory now.
func (w *watcher) chooseKind() {
	switch info, err := os.Stat(w.file.path); {
	case err != nil:
		w.file.last = nil
	case !info.IsDir():
		w.directory = nil
	default:
		w.file.last, w.file.hash = info, 0
		if w.directory == nil {
			w.directory = &directory{path: filepath.Clean(w.file.path), patience: w.file.patience}
		}
	}
}

func (w *watcher) add(notify *fsnotify.Watcher, folder string) error {
	if w.watch != nil {
		return w.watch(notify, folder)
	}
	return notify.Add(folder)
}

// sayEventless logs when file events stop, with the limit that is used up, and when they work again.
func (w *watcher) sayEventless(err error) {
	remedy := "see the error"
	switch {
	case err == nil || errors.Is(err, fs.ErrNotExist): // reading the file reports a missing folder
		if w.eventless != "" {
			w.log.Info("file events work again", "path", w.file.path)
		}
		w.eventless = ""
		return
	case errors.Is(err, syscall.ENOSPC):
		remedy = "the limit fs.inotify.max_user_watches is used up: raise it with sysctl"
	case errors.Is(err, syscall.EMFILE):
		remedy = "the limit fs.inotify.max_user_instances, or the process's limit of open files (ulimit -n), is used up: raise it"
	}
	if err.Error() != w.eventless {
		w.log.Warn("there are no file events, so changes of the registry file are noticed late", "path", w.file.path, "within", w.poll, "error", err, "remedy", remedy)
	}
	w.eventless = err.Error()
}

// wait returns when the file may have changed. False: ctx has ended.
func (w *watcher) wait(
	ctx context.Context, events <-chan fsnotify.Event, lost <-chan error, poll, retry <-chan time.Time,
) bool {
	for {
		select {
		case <-ctx.Done():
			return false
		case e := <-events:
			matters := w.note(e)
			for range len(events) {
				matters = w.note(<-events) || matters
			}
			// Events for other names matter too: the file may be a link to a folder that is replaced beside it.
			if matters || w.file.changed() {
				return true
			}
			continue
		case <-retry:
			return true
		case err := <-lost:
			w.log.Warn("file events were lost: the registry file is read again", "error", err)
		case <-poll:
		}
		if w.directory != nil {
			for _, f := range w.directory.files {
				f.current = false
			}
		}
		return true
	}
}

// note reports whether an event is about the path or an entry in it, and makes sure that such an entry is read again.
func (w *watcher) note(e fsnotify.Event) bool {
	if w.directory == nil || filepath.Dir(e.Name) != w.directory.path {
		return filepath.Base(e.Name) == filepath.Base(w.file.path)
	}
	if f := w.directory.files[filepath.Base(e.Name)]; f != nil {
		f.current = false
	}
	return true
}

// look reads the file or directory, and sends the result if it is new. It returns reading.again.
func (w *watcher) look(ctx context.Context) time.Duration {
	var r reading
	switch f, before := &w.file, w.file.hash; {
	case w.directory != nil:
		r = w.directory.load(time.Now())
	case f.load(time.Now()):
		r = reading{services: f.parser.services, changed: f.err == nil && f.hash != before, err: f.err}
	default:
		return retryAfter
	}
	problem := ""
	if r.err != nil {
		problem = r.err.Error()
	}
	if r.changed || problem != w.problem {
		w.problem = problem
		select {
		case w.out <- r:
		case <-ctx.Done():
		}
	}
	return r.again
}
