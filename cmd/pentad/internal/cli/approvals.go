package cli

import (
	"io"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/changecontrol"
)

// WriteWaiting writes which approvals of an object wait for a second person, and reports whether there are any.
func WriteWaiting(out io.Writer, object v1alpha1.Object) bool {
	waiting := changecontrol.Waiting(object, time.Now())
	for _, first := range waiting {
		plain.Line(out, "%s", first)
	}
	return len(waiting) > 0
}
