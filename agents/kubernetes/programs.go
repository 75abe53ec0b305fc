package kubernetes

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/agents/pods"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/podconfig"
)

// The fields in which a TokenReview names the token's pod.
const extraPodName, extraPodUID = "authentication.kubernetes.io/pod-name", "authentication.kubernetes.io/pod-uid"

// programs has what pods have reported about programs that Pentad starts and stops. Such a pod is also Ready while its program waits
// for its turn. The zero value is ready for use.
type programs struct {
	mu      sync.Mutex
	reports map[types.UID]*programReport
	// byToken saves the API server a review for each renewal.
	byToken map[[sha256.Size]byte]*programReport
	// changed is nil while no source runs.
	changed func(*pod)
}

type programReport struct {
	pod    *pod
	token  [sha256.Size]byte
	state  string
	expiry *time.Timer
}

// ReportProgram implements pods.Programs.
func (c *Connection) ReportProgram(ctx context.Context, token, audience, state string) error {
	r := &programReport{token: sha256.Sum256([]byte(token)), state: state}
	if r.pod = c.programs.podWith(r.token); r.pod == nil {
		account, user, err := c.review(ctx, token, audience)
		if err != nil {
			return err
		}

		names, uids := user.Extra[extraPodName], user.Extra[extraPodUID]
		if len(names) != 1 || len(uids) != 1 {
			return fmt.Errorf("%w: it must belong to a pod", pods.ErrToken)
		}
		r.pod = get[pod](c.Pods.GetIndexer(), cache.NewObjectName(account.Namespace, names[0]).String())
		if r.pod == nil || string(r.pod.UID) != uids[0] {
			return fmt.Errorf("the agent doesn't know the pod %s yet", names[0])
		}
	}

	c.programs.record(r)
	return nil
}

func (p *programs) podWith(token [sha256.Size]byte) *pod {
	p.mu.Lock()
	defer p.mu.Unlock()

	if r := p.byToken[token]; r != nil {
		return r.pod
	}
	return nil
}

func (p *programs) record(r *programReport) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.reports == nil {
		p.reports, p.byToken = map[types.UID]*programReport{}, map[[sha256.Size]byte]*programReport{}
	}
	before := p.reports[r.pod.UID]
	if before != nil {
		before.expiry.Stop()
		delete(p.byToken, before.token)
	}

	p.reports[r.pod.UID], p.byToken[r.token] = r, r
	r.expiry = time.AfterFunc(podconfig.ReportLasts, func() { p.forget(r) })
	if p.changed != nil && (before == nil || before.state != r.state) {
		p.changed(r.pod)
	}
}

func (p *programs) forget(r *programReport) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.reports[r.pod.UID] != r {
		return
	}
	delete(p.reports, r.pod.UID)
	delete(p.byToken, r.token)
	if p.changed != nil {
		p.changed(r.pod)
	}
}

// notify sets the function that learns of changes. It may be nil.
func (p *programs) notify(changed func(*pod)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.changed = changed
}

// addTo returns the labels of a pod's endpoints, with the label by which pentad run says on a machine that its program doesn't serve.
func (p *programs) addTo(labels map[string]string, of *pod) map[string]string {
	if p == nil || of.Labels[podconfig.LabelWrapped] == "" {
		return labels
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	state := podconfig.Unreported
	if r := p.reports[of.UID]; r != nil {
		state = r.state
	}
	if state != "" {
		labels = maps.Clone(labels)
		labels[v1alpha1.LabelNotServing] = state
	}
	return labels
}
