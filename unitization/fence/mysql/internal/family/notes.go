package family

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"pentad.dev/pentad/process"
)

// ReadNotes reads a driver's notes. They are zero if the file is missing.
func ReadNotes[N any](file string) (n N, _ error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return n, nil
	} else if err != nil {
		return n, err
	}
	if err := json.Unmarshal(text, &n); err != nil {
		return n, fmt.Errorf("%s is damaged: %w", file, err)
	}
	return n, nil
}

// ChangeNotes replaces the file durably, unless the notes stay the same. Calls for one file must not overlap.
func ChangeNotes[N any](file string, change func(*N)) error {
	n, err := ReadNotes[N](file)
	if err != nil {
		return err
	}
	before, _ := json.Marshal(n)
	change(&n)
	after, err := json.Marshal(n)
	if err != nil || bytes.Equal(before, after) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return process.ReplaceFile(file, after, 0o600)
}
