package registries

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"reflect"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process"
)

// declared follows the Registries that name the cluster, and keeps them on disk, so that an agent can start without any server.
type declared struct {
	cfg *Config
	// received are the Registries as the server that the agent reads has them.
	received map[string]*v1alpha1.Registry
	// inForce are the Registries that the agent runs, and at is the position of the intent at which they last changed. A Registry that
	// hasn't changed keeps its pointer.
	inForce map[string]*v1alpha1.Registry
	at      feed.Position
	// unsaved says that the file differs from inForce.
	unsaved bool
}

// saved is the content of the file.
type saved struct {
	Incarnation uint64                        `json:"incarnation,string"`
	Seq         uint64                        `json:"seq,string"`
	Registries  map[string]*v1alpha1.Registry `json:"registries"`
}

// openDeclared reads the file. Without a good file, the agent runs no Registry until a server answers.
func openDeclared(cfg *Config) *declared {
	d := &declared{cfg: cfg, received: map[string]*v1alpha1.Registry{}}
	data, err := os.ReadFile(cfg.File)
	if errors.Is(err, fs.ErrNotExist) || cfg.broken.forget.Active() {
		return d
	}
	var file saved
	if err == nil {
		err = json.Unmarshal(data, &file)
	}
	if err != nil {
		cfg.Log.Warn("can't read the saved Registries: none is read or written until a server answers", "file", cfg.File, "error", err)
		d.unsaved = true
		return d
	}
	maps.DeleteFunc(file.Registries, func(name string, r *v1alpha1.Registry) bool { return r == nil || r.Name != name })
	d.inForce, d.at = file.Registries, feed.Position{Incarnation: file.Incarnation, Seq: file.Seq}
	return d
}

// apply applies a batch of the intent. It returns false if the batch is older than the saved Registries, which then stay in force.
func (d *declared) apply(batch feed.Batch) (current bool) {
	if batch.Reset {
		clear(d.received)
	}
	for _, record := range batch.Records {
		if record.Kind == v1alpha1.KindRegistry {
			d.receive(record)
		}
	}
	if batch.To.Before(d.at) && !d.cfg.broken.followBehind.Active() {
		return false
	}
	if !maps.Equal(d.received, d.inForce) {
		d.inForce, d.at, d.unsaved = maps.Clone(d.received), batch.To, true
	}
	if d.unsaved {
		err := d.save()
		if d.unsaved = err != nil; d.unsaved {
			d.cfg.Log.Error("can't save the Registries: after a restart, the agent needs a server to learn them", "error", err)
		}
	}
	return true
}

func (d *declared) receive(record *feed.Record) {
	name, r := record.Key, &v1alpha1.Registry{}
	delete(d.received, name)
	if record.Value == nil {
		return
	}
	err := json.Unmarshal(record.Value, r)
	if err != nil {
		d.cfg.Log.Error("can't read a Registry: its last version stays in force", "registry", name, "error", err)
	}
	if err != nil || reflect.DeepEqual(r, d.inForce[name]) {
		r = d.inForce[name]
	}
	if r != nil && (r.Spec.ImportsInto(d.cfg.Cluster) || r.Spec.ExportsFrom(d.cfg.Cluster)) {
		d.received[name] = r
	}
}

func (d *declared) save() error {
	data, err := json.Marshal(saved{Incarnation: d.at.Incarnation, Seq: d.at.Seq, Registries: d.inForce})
	if err != nil {
		return err
	}
	if limit := d.cfg.MaxSaved; limit > 0 && len(data) > limit {
		// An outdated file would be worse than none.
		return errors.Join(fmt.Errorf("they have %d bytes, but may have at most %d", len(data), limit), os.RemoveAll(d.cfg.File))
	}
	return process.ReplaceFile(d.cfg.File, append(data, '\n'), 0o600)
}
