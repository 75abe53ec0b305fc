package agent

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process"
)

// estateLevel is the last known level of the estate. It is on disk, so that an agent that starts while no server answers continues
// with the same level.
type estateLevel struct {
	path string
	log  *slog.Logger

	Level uint32 `json:"level"`
	// Incarnation is the incarnation of the intent that contained the level. Within one incarnation the level only rises, so a
	// lower one comes from a server that is behind. After a restore the level may be lower.
	Incarnation uint64 `json:"incarnation"`
}

// openLevel reads the file in the agent's data folder. Without a good file, the level is the lowest one until a server sends the
// intent.
func openLevel(dir string, log *slog.Logger) *estateLevel {
	l := &estateLevel{path: filepath.Join(dir, "level.json"), log: log, Level: level.Unstated}
	data, err := os.ReadFile(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return l
	}
	if err == nil {
		err = json.Unmarshal(data, l)
	}
	if err != nil || l.Level < level.Unstated {
		log.Warn("can't read the estate's level from disk: until a server sends it, records are written as for the oldest builds", "error", err)
		l.Level, l.Incarnation = level.Unstated, 0
	}
	return l
}

// apply applies a batch of the intent, and reports whether the level has changed.
func (l *estateLevel) apply(b feed.Batch) (changed bool) {
	told := uint32(0)
	if b.Reset {
		told = level.Unstated // an estate below the level that added this record doesn't have it
	}
	for _, r := range b.Records {
		if r.Kind != model.KindLevel || r.Value == nil {
			continue
		}
		decoded, err := model.DecodeLevel(r.Key, r.Value)
		if err != nil {
			l.log.Error("can't read the estate's level from the intent: the last known level stays in force", "error", err)
			return false
		}
		told = decoded
	}
	if told == 0 || b.To.Incarnation < l.Incarnation || b.To.Incarnation == l.Incarnation && told <= l.Level {
		return false
	}
	changed = told != l.Level
	l.Level, l.Incarnation = told, b.To.Incarnation
	if err := l.save(); err != nil {
		l.log.Error("can't save the estate's level: after a restart, the agent uses the lowest one until a server answers", "error", err)
	}
	return changed
}

func (l *estateLevel) save() error {
	data, err := json.Marshal(l)
	if err != nil {
		return err
	}
	return process.ReplaceFile(l.path, append(data, '\n'), 0o600)
}

// applyLevel applies a batch of the intent, and writes all feeds again if the estate's level has changed.
func (a *Agent) applyLevel(b feed.Batch) {
	if !a.level.apply(b) {
		return
	}
	a.cfg.Log.Info("the level of the estate has changed", "level", a.level.Level)
	a.mu.Lock()
	a.writable = a.level.Level
	a.mu.Unlock()
	for _, w := range a.writers() {
		if err := w.setLevel(a.level.Level); err != nil {
			a.cfg.Log.Error("can't write the feed for the new level: it stays as it is", "feed", w.log.ID(), "level", a.level.Level, "error", err)
		}
	}
}
