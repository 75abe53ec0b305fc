// Package exit defines the exit statuses of pentad, and the errors that cause them.
package exit

import (
	"errors"
	"fmt"
	"strings"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/process"
)

// Exit statuses.
const (
	Failed  = 1 // the command failed, or the verdict of a drill is no
	Usage   = 2 // a flag, file, object or folder is wrong; nothing was started or changed
	Unknown = 3 // no failure was found, but not every check could be made; or the result of a recovery is unknown
	Held    = 4 // a recovery waits for a person
	Flawed  = 5 // a recovery has passed all stages, but not everything went as planned

	Interrupted = 75 // a scheduled job was stopped, or could not begin; sysexits.h calls it EX_TEMPFAIL
)

// statusError is an error with its own exit status.
type statusError struct {
	error
	status int
}

// Errorf returns an error that ends the program with a status. The arguments may contain text from anywhere.
func Errorf(status int, format string, args ...any) error {
	return statusError{errors.New(strings.Map(plain.Printed, fmt.Sprintf(format, args...))), status}
}

// Silently returns an error that ends the program with the status of another program, which has written its own message.
func Silently(status int) error { return statusError{errors.New(""), status} }

// Status returns the exit status for the error of a command.
func Status(err error) int {
	if own, ok := errors.AsType[statusError](err); ok {
		return own.status
	}
	if _, ok := errors.AsType[*process.UsageError](err); ok {
		return Usage
	}
	return Failed
}
