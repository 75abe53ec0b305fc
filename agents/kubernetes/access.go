package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/internal/foundation/reason"
)

// access holds which calls the API server doesn't answer or refuses. Any goroutine may call it.
type access struct {
	log *slog.Logger
	// news gets a value when problem has a new answer.
	news chan struct{}

	mu sync.Mutex
	// failed are the last errors, by call.
	failed map[call]error
}

// call is a verb and a resource, as in a Role.
type call struct {
	verb     string
	resource schema.GroupResource
}

func newAccess(log *slog.Logger) *access {
	return &access{log: log, news: make(chan struct{}, 1), failed: map[call]error{}}
}

// note takes the result of a call.
func (a *access) note(verb string, resource schema.GroupResource, err error) {
	c := call{verb, resource}
	switch {
	case errors.Is(err, context.Canceled):
		return
	case apierrors.IsResourceExpired(err), apierrors.IsGone(err), apierrors.IsInvalid(err), apierrors.IsBadRequest(err):
		return // the server has forgotten an old version, or doesn't know a newer way to watch: client-go asks in another way
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil {
		if !a.succeeded(c) {
			return
		}
		a.log.Info("the cluster's API server answers again", "verb", verb, "resource", resource.String())
	} else {
		explained := c.explain(err)
		if was := a.failed[c]; was != nil && was.Error() == explained.Error() {
			return
		}
		a.log.Warn("a call of the cluster's API server failed", "verb", verb, "resource", resource.String(), "error", explained)
		a.failed[c] = explained
	}
	a.notify()
}

func (a *access) forget(resource schema.GroupResource) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for c := range a.failed {
		if c.resource == resource {
			delete(a.failed, c)
			a.notify()
		}
	}
}

func (a *access) notify() {
	select {
	case a.news <- struct{}{}:
	default:
	}
}

// succeeded removes the errors that a successful call refutes, and reports whether there were any. An informer may list or watch at
// its start, so the call that failed may never be repeated. The lock is held.
func (a *access) succeeded(c call) (any bool) {
	for other, err := range a.failed {
		if other == c || other.resource == c.resource && (c.verb == "watch" && other.verb == "list" || errors.Is(err, source.ErrLost)) {
			delete(a.failed, other)
			any = true
		}
	}
	return any
}

// remedy is for what an older manifest lacks.
const remedy = reason.UpgradeManifestText

// LacksRight reports whether the API server has refused a write because the agent's manifest doesn't allow it. Quotas and admission
// webhooks answer Forbidden too, about one object. Only the message tells them apart.
func LacksRight(err error) bool {
	return apierrors.IsForbidden(err) && (unauthorized.MatchString(err.Error()) || reason.IsManifestOutdated(err))
}

// unauthorized matches forbiddenMessage of k8s.io/apiserver/pkg/endpoints/handlers/responsewriters.
var unauthorized = regexp.MustCompile(`is forbidden: User "[^"]*" cannot \w+ resource "`)

// noteOwn takes the result of a write of the agent's Lease or Secret. consequence says what happens while the API server refuses it.
func (a *access) noteOwn(resource schema.GroupResource, consequence string, err error) {
	switch {
	case a == nil, apierrors.IsConflict(err):
	case err == nil:
		a.note("update", resource, nil)
	case errors.As(err, new(*apierrors.StatusError)): // noteUnanswered takes the other errors
		a.note("update", resource, MissingError(consequence+": "+err.Error()))
	}
}

// errNoAnswer replaces all timeouts, whose texts differ from call to call.
var errNoAnswer = errors.New("requests time out: check kube-apiserver, its etcd and the network")

// noteUnanswered takes the result of a write that the agent repeats all the time, and reports it if it got no answer. The informers
// can't do that: a frozen server's watches look idle, and client-go's Request.Watch turns a timeout into an empty stream.
func (a *access) noteUnanswered(resource schema.GroupResource, err error) {
	if a != nil && err != nil && !errors.As(err, new(*apierrors.StatusError)) {
		a.note("update", resource, err)
	}
}

// missingRights are calls that the API server forbids, such as "list nodes".
type missingRights []string

func (m missingRights) Error() string {
	return fmt.Sprintf("the agent may not %s in its Kubernetes cluster: %s", strings.Join(m, ", "), remedy)
}

// MissingError says what the cluster lacks, such as the software of others, and what to do. Connection.Note reports it in these words.
type MissingError string

func (e MissingError) Error() string { return string(e) }

// explain says what is wrong and what to do about it. The text doesn't change while the reason holds.
func (c call) explain(err error) error {
	switch {
	case errors.As(err, new(MissingError)):
		return err
	case apierrors.IsForbidden(err):
		return missingRights{c.verb + " " + c.resource.String()}
	case apierrors.IsNotFound(err) && c.resource.Group == "multicluster.x-k8s.io": // the Cluster remembers --crds=false
		return fmt.Errorf("the Kubernetes cluster has no resource %s: %s with --crds, or let the CRD's owner serve v1beta1", c.resource, remedy)
	case apierrors.IsNotFound(err):
		return fmt.Errorf("the Kubernetes cluster has no resource %s: %s", c.resource, remedy)
	case apierrors.IsUnauthorized(err):
		return fmt.Errorf("%w: the cluster's API server refuses the agent's credentials: renew its ServiceAccount token or kubeconfig", source.ErrLost)
	case utilnet.IsTimeout(err):
		err = errNoAnswer
	}
	if request := (*url.Error)(nil); errors.As(err, &request) {
		err = request.Err // the URL differs each time
	}
	return fmt.Errorf("%w: the cluster's API server: %w", source.ErrLost, err)
}

// problem joins what is wrong; nil: nothing is.
func (a *access) problem() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	texts, missing := map[string]error{}, missingRights{}
	for _, err := range a.failed {
		if one := (missingRights)(nil); errors.As(err, &one) {
			missing = append(missing, one...)
			continue
		}
		texts[err.Error()] = err // all calls fail alike while the server is away
	}
	var errs []error
	if len(missing) > 0 {
		slices.Sort(missing)
		errs = append(errs, missing)
	}
	for _, text := range slices.Sorted(maps.Keys(texts)) {
		errs = append(errs, texts[text])
	}
	return errors.Join(errs...)
}
