package vm

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/internal/foundation/elide"
)

const (
	// maxFiles is the largest number of registry files in a directory.
	maxFiles = 1000
	// maxProblems is the number of refused files and duplicate services that an error lists.
	maxProblems = 5
	// removalDelay is how long a service must be missing from a directory before it is withdrawn. Editors remove a file for a moment
	// when they save it, and a service that moves is in neither file for a moment.
	removalDelay = 2 * time.Second
)

var errNoFiles = errors.New("has no file that ends in .yaml, .yml or .json: to have no services, add one with services: []")

// directory is a directory of registry files.
type directory struct {
	path     string
	patience time.Duration
	files    map[string]*file
	// inForce has the services by name. It is nil until all files were good at once.
	inForce map[string]*listing
	// missing says since when no file has had a service that is in force.
	missing map[string]time.Time
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// isRegistryFile is false for the temporary files of editors and tools, and for the entries "..data" and the like in a mounted ConfigMap.
func isRegistryFile(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(name))) && !strings.ContainsAny(name[:1], ".#~")
}

// list updates d.files.
func (d *directory) list() error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return lost{fmt.Errorf("can't read the registry directory, and the last good content stays in force: %w", err)}
	}
	files, size := map[string]*file{}, int64(0)
	for _, e := range entries {
		if !isRegistryFile(e.Name()) {
			continue
		}
		f := d.files[e.Name()]
		if f == nil {
			f = &file{path: filepath.Join(d.path, e.Name()), patience: d.patience}
		}
		info, err := os.Stat(f.path)
		if err == nil { // otherwise reading the file reports it
			size += info.Size()
		}
		f.current = f.current && same(info, f.last)
		files[e.Name()] = f
	}
	if len(files) == 0 {
		return fmt.Errorf("registry directory %s %w", d.path, errNoFiles)
	}
	if len(files) > maxFiles || size > maxSize {
		return fmt.Errorf("registry directory %s has %d files with %d bytes, but at most %d files with %d bytes are allowed: "+
			"split the services among several sources", d.path, len(files), size, maxFiles, maxSize)
	}
	d.files = files
	return nil
}

// load reads the files that may have changed. Good files take effect beside bad ones, but no service is withdrawn then, because it may
// have moved to a bad file.
func (d *directory) load(now time.Time) reading {
	if err := d.list(); err != nil {
		d.missing = nil
		return reading{err: err}
	}
	var r reading
	unread := false
	for _, f := range d.files {
		if !f.current && !f.load(now) {
			r.again, unread = settled, unread || f.hash == 0
		}
	}
	found, err := d.merge()
	complete := err == nil && r.again == 0
	if r.err = err; d.inForce == nil && (err != nil || unread) {
		return r
	}
	missing := map[string]time.Time{}
	for name, s := range d.inForce {
		if found[name] != nil {
			continue
		}
		since, known := d.missing[name]
		if !known {
			since = now
		}
		if !complete || now.Sub(since) < removalDelay {
			found[name], missing[name] = s, since
		}
	}
	if err != nil {
		missing = nil
	} else if complete && len(missing) > 0 {
		r.again = removalDelay / 10
	}
	if d.inForce == nil || !maps.Equal(found, d.inForce) {
		r.services, r.changed = slices.Collect(maps.Values(found)), true
	}
	d.inForce, d.missing = found, missing
	return r
}

// merge returns the services that are in the last good content of exactly one file, and the problems of all files.
func (d *directory) merge() (map[string]*listing, error) {
	var problems []string
	found, owners := make(map[string]*listing, len(d.inForce)), make(map[string]string, len(d.inForce))
	for _, name := range slices.Sorted(maps.Keys(d.files)) {
		f := d.files[name]
		if f.err != nil {
			problems = append(problems, f.err.Error()) // not wrapped: one unreadable file doesn't make the source lost
		}
		for _, s := range f.parser.services {
			if other, taken := owners[s.Name]; taken {
				problems = append(problems, fmt.Sprintf("service %s is in both %s and %s: remove it from one", s.Name, other, f.path))
				delete(found, s.Name)
				continue
			}
			found[s.Name], owners[s.Name] = s, f.path
		}
	}
	if len(problems) == 0 {
		return found, nil
	}
	if more := len(problems) - maxProblems; more > 0 {
		problems = append(problems[:maxProblems], elide.More(more)+" problems")
	}
	return found, errors.New(strings.Join(problems, "; "))
}
