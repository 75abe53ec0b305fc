package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

// roleOffTurn marks a workload that the order leaves out. Only its references are checked.
const roleOffTurn role = "off turn"

// verdict is the result of a check. The zero value means that all is well.
type verdict struct {
	kind    application.FindingKind
	message string
	// doubtful says that pods may start all the same, so the verdict holds no dry run.
	doubtful bool
	// unanswered says that the request has failed for a reason that may pass.
	unanswered bool
}

func verdictOf(kind application.FindingKind, format string, args ...any) verdict {
	return verdict{kind: kind, message: fmt.Sprintf(format, args...)}
}

// judge returns nil if an applied object is ready. What doesn't hold a rollout becomes the object's verdict.
func (p *pass) judge(o *object) error {
	if o.is(kindClaim) && isPending(o.live) {
		return p.judgeClaim(o)
	}
	if err := o.health(); err != nil {
		return err
	}
	return p.judgeOperator(o)
}

// findings returns what the health of the running release doesn't show, the worst first. Call it after outcome.
func (p *pass) findings(v v1alpha1.Variant, run []*object) (all []application.Finding) {
	add := func(o *object, found verdict) {
		if found.kind != "" {
			all = append(all, application.Finding{Problem: application.Problem{Object: o.id, Message: short(found.message)}, Kind: found.kind})
		}
	}

	objects := p.withOffTurn(v, run)
	for _, o := range objects {
		add(o, o.verdict)
		if o.is(kindCronJob) && o.live != nil && !o.unapplied() {
			add(o, p.judgeRuns(o, run))
		}
		for _, ref := range needsOf(o) {
			add(o, p.judgeReference(ref, o, objects))
		}
	}

	kinds := []application.FindingKind{application.Missing, application.Failing, application.Unchecked, application.Note}
	slices.SortStableFunc(all, func(a, b application.Finding) int { return slices.Index(kinds, a.Kind) - slices.Index(kinds, b.Kind) })
	return all[:min(len(all), application.MaxFindings)]
}

// checkReferences makes the dry run of a release wait for what its pods would lack, and returns it with the workloads that are off turn.
// A reference that the running release has too doesn't count, because the next release is no worse.
func (p *pass) checkReferences(next, run []*object) []*object {
	var old []reference
	if v := p.order.Run; v != nil {
		for _, o := range p.withOffTurn(*v, run) {
			old = append(old, needsOf(o)...)
		}
	}

	objects := p.withOffTurn(*p.order.Next, next)
	for _, o := range objects {
		for _, ref := range needsOf(o) {
			known := slices.ContainsFunc(old, func(r reference) bool { return r.covers(ref) })
			if o.err != nil || o.is(kindSecret) || known || mayCreate(ref, next) {
				continue
			}
			if found := p.judgeReference(ref, o, objects); found.kind == application.Missing && !found.doubtful {
				o.err = waiting("%s", found.message)
			}
		}
	}
	return objects
}

// withOffTurn adds the workloads that a variant leaves out because it isn't their turn.
func (p *pass) withOffTurn(v v1alpha1.Variant, objects []*object) []*object {
	r := p.releases[hash(v)]
	if r == nil {
		return objects
	}

	objects = slices.Clip(objects)
	for _, off := range r.offTurn {
		o := &object{id: placedID(off.Object), role: roleOffTurn, declared: off.Object}
		o.place = place{cmp.Or(off.Object.GetNamespace(), metav1.NamespaceDefault), off.Object.GetName()}
		if !slices.ContainsFunc(objects, func(other *object) bool { return other.id == o.id }) {
			objects = append(objects, o)
		}
	}
	return objects
}

// needsOf returns the references that an object needs from now on.
func needsOf(o *object) []reference {
	switch {
	case o.namespace == "", o.declared == nil:
	case o.completed, o.is(kindJob) && condition(o.live, "Complete") != nil:
	case o.role == roleOffTurn && o.is(kindJob, "Pod"): // another cluster runs it, also if the turn moves
	case o.is(kindSecret) && o.unapplied(): // the dry run looks for it
	default:
		return referencesOf(o.declared, o.namespace)
	}
	return nil
}

// judgeReference checks one reference of an object of a release.
func (p *pass) judgeReference(ref reference, user *object, objects []*object) verdict {
	proven := hasStarted(user, objects)
	var found verdict
	switch own := provider(ref, objects); {
	case own != nil && own.is(kindConfigMap):
		found = ownKeys(own, ref.keys)
	case own != nil, ref.kind == kindStorageClass && proven:
	default:
		key := ref.kind + "/" + ref.namespace + "/" + ref.name + "/" + strings.Join(ref.keys, ",")
		found = p.remember(key, func(ctx context.Context) (verdict, error) { return p.lookUp(ctx, ref) })
	}
	if found.kind == "" {
		return found
	}

	declared := slices.ContainsFunc(objects, func(o *object) bool { return o.id == ref.id() })
	found.doubtful = found.doubtful || ref.pull
	switch {
	case found.kind == application.Unchecked:
		found.message = "can't be checked, so it is unknown whether pods can start: " + found.message
	case found.kind == application.Missing && !declared && awaitsStart(ref, objects):
		found = verdictOf(application.Note, "isn't there yet; it is unknown whether a workload of the release creates it when it starts")
	}
	if proven && (found.kind == application.Unchecked || found.doubtful) {
		found.kind = application.Note
	}

	if !user.is(kindSecret) {
		found.message = "needs " + ref.String() + ", which " + found.message
	}
	return found
}

// String names a reference in a sentence.
func (r reference) String() string {
	kind, _, _ := strings.Cut(r.kind, ".")
	switch {
	case r.name == "":
		return "the default " + kind
	case r.pull:
		kind = "pull secret"
	}
	return "the " + kind + " " + r.name
}

// hasStarted reports whether pods of an object have started with its present references.
// For a Secret or a ServiceAccount, those are the pods of the workloads that name it.
func hasStarted(o *object, objects []*object) bool {
	if o.is(kindSecret, kindAccount) {
		return slices.ContainsFunc(objects, func(user *object) bool {
			return !user.is(kindSecret, kindAccount) && o.usedBy(user.live) && hasStarted(user, nil)
		})
	}

	switch {
	case o.live == nil || o.unapplied():
		return false
	case o.is(kindCronJob):
		return text(o.live, "status", "lastSuccessfulTime") > text(o.live, "status", "lastScheduleTime") // both are RFC 3339 in UTC
	case o.is(kindDaemonSet):
		return number(o.live, 0, "status", "numberReady") > 0
	}
	return o.paths.Replicas != "" && o.readyReplicas() > 0 || condition(o.live, "Ready") != nil
}
