package vm

import (
	"errors"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/process"
)

// Settings are the fields of a source of type file.
type Settings struct {
	// Path is the registry file, or a directory of such files.
	Path string `json:"path"`
}

var _ source.Settings = (*Settings)(nil)

// Type implements source.Settings.
func (*Settings) Type() string { return "file" }

// Validate implements source.Settings.
func (s *Settings) Validate(at *field.Path) field.ErrorList {
	if s.Path == "" {
		return field.ErrorList{field.Required(at.Child("path"), "must name the registry file")}
	}
	return nil
}

// New implements source.Settings. It refuses a registry file that exists but has mistakes, because the agent has no good content
// yet that could stay in force. Later, while the agent runs, a mistake in the file leaves the last good content in force.
func (s *Settings) New(env source.Environment) (source.Source, error) {
	if isDirectory(s.Path) {
		err := checkDirectory(s.Path)
		if err != nil && !errors.Is(err, errNoFiles) && !errors.Is(err, errUnsettled) && !errors.Is(err, source.ErrLost) {
			return nil, process.Usagef("source %s: %w", env.Name, err)
		}
	} else if text, err := os.ReadFile(s.Path); err == nil {
		if err := new(parser).parse(text); err != nil {
			return nil, process.Usagef("source %s: registry file %s: %w", env.Name, s.Path, err)
		}
	}
	return New(Config{
		Path: s.Path, Log: env.Log,
		Since: filepath.Join(env.Dir, "since-"+env.Name+".json"), States: filepath.Join(env.Dir, "checks-"+env.Name+".json"),
	})
}
