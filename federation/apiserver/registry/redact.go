package registry

import (
	"errors"
	"regexp"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// quotedInput matches where the library repeats a request that it can't decode: the whole patched object, or a value of the wrong type in a
// server-side apply.
var quotedInput = regexp.MustCompile(`(?s)(Invalid value: )"(?:\{|\[|map\[)(?:[^"\\]|\\.)*"|(, got )&.*`)

// withoutInput removes the request's content from the error of a patch. A malformed Application is refused before its Secrets are checked, and
// errors end up in the logs of pipelines.
func withoutInput(err error) error {
	if err == nil || !quotedInput.MatchString(err.Error()) {
		return err
	}
	redact := func(text string) string { return quotedInput.ReplaceAllString(text, "${1}${2}(not shown)") }
	status, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok {
		return apierrors.NewBadRequest(redact(err.Error()))
	}
	status.ErrStatus.Message = redact(status.ErrStatus.Message)
	if details := status.ErrStatus.Details; details != nil {
		for i := range details.Causes {
			details.Causes[i].Message = redact(details.Causes[i].Message)
		}
	}
	return status
}
