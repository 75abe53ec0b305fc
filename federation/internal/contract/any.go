package contract

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
)

// Any is a Kind without its Go type, so that one list can hold all kinds. Of its functions, only Tend and Reported may be nil.
type Any = Kind[v1alpha1.Object]

// Any returns k for the list of kinds.
func (k Kind[O]) Any() *Any {
	var none O
	var tend func(View, v1alpha1.Object, v1alpha1.Object) bool
	if k.Tend != nil {
		tend = func(v View, owner, owned v1alpha1.Object) bool { return k.Tend(v, owner.(O), owned) }
	}
	return &Any{
		Name: v1alpha1.KindOf(none), Owns: k.Owns, Watches: k.Watches, Report: k.Report, Reported: k.Reported,
		Admit: func(v View, object, old v1alpha1.Object, at time.Time) field.ErrorList {
			if k.Admit == nil {
				return nil
			}
			was, _ := old.(O)
			return k.Admit(v, object.(O), was, at)
		},
		Step: func(v View, object v1alpha1.Object, s Step[v1alpha1.Object]) field.ErrorList {
			return k.Step(v, object.(O), Step[O]{Proposed: s.Proposed.(O), Owned: s.Owned, Waits: s.Waits, At: s.At})
		},
		Own: func(v View, owner, owned v1alpha1.Object) (string, field.ErrorList) {
			if k.Own == nil {
				return "", nil
			}
			return k.Own(v, owner.(O), owned)
		},
		Act: func(v View, object v1alpha1.Object, action Action) field.ErrorList {
			if k.Act == nil {
				return field.ErrorList{field.Invalid(field.NewPath("action"), action.Name, "this kind has no actions")}
			}
			return k.Act(v, object.(O), action)
		},
		Approve: func(v View, object v1alpha1.Object, by string, at time.Time) field.ErrorList {
			if k.Approve == nil {
				return field.ErrorList{field.Forbidden(field.NewPath("owned"), "an owner can't approve this kind")}
			}
			return k.Approve(v, object.(O), by, at)
		},
		Effects: func(v View, object, old v1alpha1.Object, at time.Time) Effects {
			if k.Effects == nil {
				return Effects{}
			}
			return k.Effects(v, object.(O), old.(O), at)
		},
		Tend:     tend,
		Finished: func(object v1alpha1.Object) bool { return k.Finished != nil && k.Finished(object.(O)) },
		Succeed: func(v View, deleted v1alpha1.Object, at time.Time) (v1alpha1.Object, bool) {
			if k.Succeed == nil {
				return nil, false
			}
			return k.Succeed(v, deleted, at)
		},
		Records: func(object v1alpha1.Object) []feed.Change {
			if k.Records == nil || object == nil {
				return nil
			}
			return k.Records(object.(O))
		},
		Open: func(env Env) Controller[v1alpha1.Object] { return k.Open(env).any() },
	}
}

func (c Controller[O]) any() Controller[v1alpha1.Object] {
	var explain func(View, v1alpha1.Object, answers.About) any
	if c.Explain != nil {
		explain = func(v View, object v1alpha1.Object, about answers.About) any { return c.Explain(v, object.(O), about) }
	}

	return Controller[v1alpha1.Object]{
		Run: c.Run, List: c.List, Heartbeat: c.Heartbeat, Explain: explain,
		NewReconciler: func() Reconciler[v1alpha1.Object] {
			reconcile := c.NewReconciler()
			return func(ctx context.Context, r Request[v1alpha1.Object]) (Result, error) {
				return reconcile(ctx, Request[O]{View: r.View, Object: r.Object.(O), Now: r.Now, Refusal: r.Refusal})
			}
		},
	}
}
