package identity

import (
	"cmp"
	"fmt"
	"time"
)

// Check loads a certificate, and returns an error if that fails, or if other processes would refuse it now.
func Check(load func() (*Source, error)) error {
	source, err := load()
	if err != nil {
		return err
	}
	if err := cmp.Or(source.InForce(time.Now()), source.Trusted(time.Now())); err != nil {
		return fmt.Errorf("certificates: %w", err)
	}
	return nil
}
