package sample

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"sync/atomic"
	"time"
)

// sceneEvery is the time between two reads of the scene.
const sceneEvery = 200 * time.Millisecond

// Scene is the state of a sale: how many calls users make, and where a bad release runs. The drill writes it to one file, which all
// clients and workloads follow. Each map has centers as keys.
type Scene struct {
	// Rates has the calls a second that the client of a center makes.
	Rates map[string]float64 `json:"rates,omitempty"`
	// Crowds has further calls of these clients.
	Crowds map[string]Crowd `json:"crowds,omitempty"`
	// Failing has the percentage of the calls that the instances of a center answer with an error.
	Failing map[string]int `json:"failing,omitempty"`
}

// Crowd is a stream of calls to fixed addresses. Such calls bypass xDS, so no weight moves them and no load report counts them.
type Crowd struct {
	// Rate is the number of calls a second to all addresses together.
	Rate      float64  `json:"rate"`
	Addresses []string `json:"addresses"`
}

// Save replaces the file. It does not sync, because only running processes read the file.
func (s Scene) Save(path string) error {
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := os.WriteFile(path+".next", data, 0o644); err != nil {
		return err
	}
	return os.Rename(path+".next", path)
}

// sceneFile follows the file of a scene. Until the first good read, the scene is empty.
type sceneFile struct {
	path  string
	scene atomic.Pointer[Scene]
}

func newSceneFile(path string) *sceneFile {
	f := &sceneFile{path: path}
	f.scene.Store(&Scene{})
	return f
}

// now returns the present scene. The caller must not change it.
func (f *sceneFile) now() *Scene { return f.scene.Load() }

// run reads the file until ctx ends. If the file is missing or invalid, the last scene stays.
func (f *sceneFile) run(ctx context.Context, log *slog.Logger) {
	ticker := time.NewTicker(sceneEvery)
	defer ticker.Stop()
	for failed := false; ; {
		err := f.read()
		if err != nil && !failed {
			log.Warn("can't read the scene of the sale", "file", f.path, "error", err)
		}
		failed = err != nil
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

func (f *sceneFile) read() error {
	data, err := os.ReadFile(f.path)
	if err != nil {
		return err
	}
	scene := &Scene{}
	if err := json.Unmarshal(data, scene); err != nil {
		return err
	}
	f.scene.Store(scene)
	return nil
}
