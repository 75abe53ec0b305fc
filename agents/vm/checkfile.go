package vm

import (
	"errors"
	"fmt"
	"time"
)

// CheckFile reads a registry file or a directory of them as a source does, and returns its mistakes.
func CheckFile(path string) error {
	if isDirectory(path) {
		return checkDirectory(path)
	}
	f := file{path: path, patience: defaultPatience}
	data, err := f.read(time.Now())
	for end := time.Now().Add(2 * defaultPatience); errors.Is(err, errUnsettled) && time.Now().Before(end); data, err = f.read(time.Now()) {
		time.Sleep(settled)
	}
	if err != nil {
		return err
	}
	if _, err := Parse(data); err != nil {
		return fmt.Errorf("registry file %s: %w", path, err)
	}
	return nil
}

func checkDirectory(path string) error {
	d := directory{path: path, patience: defaultPatience}
	r := d.load(time.Now())
	for end := time.Now().Add(2 * defaultPatience); r.again > 0; r = d.load(time.Now()) {
		if time.Now().After(end) {
			return fmt.Errorf("registry directory %s: %w", path, errUnsettled)
		}
		time.Sleep(settled)
	}
	return r.err
}
