package imports

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/agents/kubernetes"
)

// Refused reports whether the API server works, but doesn't accept an object: because of a right, a quota, validation or a webhook.
// Webhooks choose their own status codes, and one that is down causes the code 500.
func Refused(err error) bool {
	var status *apierrors.StatusError
	if !errors.As(err, &status) || apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return false
	}
	switch status.ErrStatus.Code {
	case http.StatusUnauthorized, http.StatusNotFound, http.StatusConflict, http.StatusTooManyRequests:
		return false
	}
	return status.ErrStatus.Code <= http.StatusInternalServerError
}

// send sends the steps of an import, and returns the first error. It continues after a refusal, so that the other objects and
// the status stay up to date.
func (w *Writer) send(ctx context.Context, at cache.ObjectName, steps []Step) (err error) {
	keep := false
	for _, s := range steps {
		if keep && s.Verb == Delete {
			continue // its replacement may be missing
		}
		failed := w.do(ctx, at, s)
		if err = cmp.Or(err, failed); failed != nil && !Refused(failed) {
			break
		}
		keep = keep || failed != nil && s.Verb == Create && !apierrors.IsInvalid(failed)
	}
	return err
}

// right is a verb and a resource, as in a Role.
type right struct {
	verb     string
	resource schema.GroupResource
}

// do sends a request. Only a missing right is a problem of the whole Cluster.
func (w *Writer) do(ctx context.Context, at cache.ObjectName, s Step) error {
	if err := w.budget.Wait(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	resource, err := w.sink.Send(ctx, s)
	r := right{string(s.Verb), resource}
	if s.Verb == PatchStatus {
		r.verb, r.resource.Resource = string(Patch), resource.Resource+"/status"
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case kubernetes.LacksRight(err):
		if w.lacking[r] == nil {
			w.lacking[r] = map[cache.ObjectName]bool{}
		}
		w.lacking[r][at] = true
		w.connection.Note(r.verb, r.resource, err)
	case err == nil || Refused(err):
		w.release(r, at)
	}
	return err
}

// release notes that an import no longer waits for a right. The caller holds the lock.
func (w *Writer) release(r right, at cache.ObjectName) {
	if delete(w.lacking[r], at); len(w.lacking[r]) == 0 {
		delete(w.lacking, r)
		w.connection.Note(r.verb, r.resource, nil)
	}
}
