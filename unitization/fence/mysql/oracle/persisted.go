package oracle

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// closedVariable is the setting that the driver keeps in the file of SET PERSIST, and closedEntry its value there.
// The server silently ignores an entry without a real time, in microseconds.
const (
	closedVariable = "super_read_only"
	closedEntry    = `{"Value":"ON","Metadata":{"Host":"","User":"pentad","Timestamp":%d}}`
)

var errNotPersisted = errors.New("can't persist super_read_only")

func (d *Driver) persistedFile() string { return filepath.Join(d.config.DataDir, "mysqld-auto.cnf") }

// persistClosed edits the file of SET PERSIST, which overrides option files and the command line. It removes the forced
// settings (STORE-52), and adds super_read_only, so that a start without the keeper is closed too (STORE-64).
func (d *Driver) persistClosed() error {
	file := d.persistedFile()
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	rest, removed := withoutForced(text, 3)
	if isClosed(text) && len(removed) == 1 { // only the driver's own entry
		return nil
	}
	if len(removed) > 0 {
		d.site.Log.Warn("removing persisted settings that only the keeper may set", "file", file, "settings", removed)
	}

	if text, err = withClosed(rest); err != nil {
		return fmt.Errorf("%s is not valid JSON: repair or remove it: %w", file, err)
	}

	err = process.ReplaceFile(file, text, 0o640)
	if err != nil && len(removed) == 0 {
		return fmt.Errorf("%w: %w", errNotPersisted, err)
	}
	return err
}

// tryPersistClosed goes on without super_read_only, because a member must start on a full disk.
func (d *Driver) tryPersistClosed() error {
	err := d.persistClosed()
	if errors.Is(err, errNotPersisted) {
		d.site.Log.Warn("a start without the keeper would accept writes", "error", err)
		return nil
	}
	return err
}

// persistsClosed reports whether the file has super_read_only on.
func (d *Driver) persistsClosed() bool {
	text, _ := os.ReadFile(d.persistedFile()) // a file that can't be read closes nothing
	return isClosed(text)
}

// checkStart says whether the server starts closed without its keeper.
func (d *Driver) checkStart(f *facts) fence.Check {
	switch {
	case f.variables["persisted_globals_load"] != "ON":
		return family.CheckStart(f.task, "it ignores mysqld-auto.cnf", "Remove persisted_globals_load and --no-defaults, and restart the server.")
	case f.own.open && !d.persistsClosed(): // Open writes the file before a replica becomes the primary
		return family.CheckStart(f.task, "mysqld-auto.cnf doesn't set super_read_only", "End any maintenance, and read the keeper's log.")
	}
	return family.CheckStart(f.task, "", "")
}

// parsePersisted returns the file's sections, the name of the one for dynamic variables, and its variables.
func parsePersisted(text []byte) (file map[string]json.RawMessage, section string, variables map[string]json.RawMessage, err error) {
	file, section = map[string]json.RawMessage{"Version": json.RawMessage("2")}, "mysql_dynamic_variables"
	if len(text) > 0 {
		err = json.Unmarshal(text, &file)
	}
	if string(file["Version"]) == "1" { // before MySQL 8.0.29
		section = "mysql_server"
	}

	variables = map[string]json.RawMessage{}
	if err == nil && file[section] != nil {
		err = json.Unmarshal(file[section], &variables)
	}
	if err == nil && (file == nil || variables == nil) {
		err = errors.New("found null instead of an object")
	}
	return file, section, variables, err
}

func isClosed(text []byte) bool {
	_, _, variables, err := parsePersisted(text)

	var entry struct{ Value string }
	return err == nil && json.Unmarshal(variables[closedVariable], &entry) == nil && entry.Value == "ON"
}

func withClosed(text []byte) ([]byte, error) {
	file, section, variables, err := parsePersisted(text)
	if err != nil {
		return nil, err
	}

	variables[closedVariable] = fmt.Appendf(nil, closedEntry, time.Now().UnixMicro())
	if file[section], err = json.Marshal(variables); err != nil {
		return nil, err
	}
	return json.Marshal(file)
}

// withoutForced removes the forced settings, also under their old names, from the first levels of a JSON object.
func withoutForced(text []byte, levels int) (_ []byte, removed []string) {
	var object map[string]json.RawMessage
	if levels == 0 || json.Unmarshal(text, &object) != nil {
		return text, nil
	}
	for name, value := range object {
		prefix := strings.Replace(strings.ToLower(name), "slave", "replica", 1) + "="
		if name == flagVariable || slices.ContainsFunc(forced, func(s string) bool { return strings.HasPrefix(s, prefix) }) {
			delete(object, name)
			removed = append(removed, name)
		} else if rest, inner := withoutForced(value, levels-1); len(inner) > 0 {
			if object[name], removed = rest, append(removed, inner...); string(rest) == "{}" {
				delete(object, name)
			}
		}
	}
	text, _ = json.Marshal(object) // all values have been parsed
	return text, removed
}
