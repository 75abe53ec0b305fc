package vm

import (
	"errors"
	"fmt"
	"time"
)

// CheckFile reads a registry file as a source does, and returns its mistakes.
func CheckFile(path string) error {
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
