package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"pentad.dev/pentad/agents/exports"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	// pendingAfter is how long an export may wait for a server before its condition Ready says so. Most take some milliseconds, and
	// get one patch only.
	pendingAfter = 2 * time.Second
	// judgeEvery is how often exports that wait are looked at.
	judgeEvery = 100 * time.Millisecond
	// patchAgain is how long after a failed patch the next one of the same export is tried.
	patchAgain = 2 * time.Second
)

// verdict is what the source knows of a ServiceExport.
type verdict struct {
	// why it exports nothing; nil: it exports its Service.
	why *refusal
	// service is what it exports.
	service *modelpb.Service
	// delivered reports whether a server has it.
	delivered func() bool
	// since is when the source handed it over.
	since time.Time
	// uncompared is true until the exports of other clusters are known.
	uncompared bool
}

// conditions returns those of a ServiceExport, and whether they are final: nothing is waited for.
func (v verdict) conditions(cluster string, others []exports.Export, now time.Time) (all []metav1.Condition, final bool) {
	valid := mcsv1beta1.NewServiceExportCondition(mcsv1beta1.ServiceExportConditionValid, metav1.ConditionTrue, mcsv1beta1.ServiceExportReasonValid,
		"the Service can be exported")
	if v.why != nil {
		failed := mcsv1beta1.NewServiceExportCondition(mcsv1beta1.ServiceExportConditionReady, metav1.ConditionFalse, mcsv1beta1.ServiceExportReasonFailed, v.why.message)
		if v.why.condition == mcsv1beta1.ServiceExportConditionValid {
			valid.Status, valid.Reason, valid.Message = metav1.ConditionFalse, string(v.why.reason), v.why.message
		}
		return []metav1.Condition{valid, failed}, true
	}
	ready := mcsv1beta1.NewServiceExportCondition(mcsv1beta1.ServiceExportConditionReady, metav1.ConditionTrue, mcsv1beta1.ServiceExportReasonExported,
		"the estate's servers have the Service")
	delivered := v.delivered()
	if final = delivered && !v.uncompared; !final && now.Sub(v.since) < pendingAfter {
		return nil, false
	}
	if !delivered {
		ready.Status, ready.Reason = metav1.ConditionFalse, string(mcsv1beta1.ServiceExportReasonPending)
		ready.Message = "no server of the estate has the Service yet: see `pentad status`"
	}
	conflict := mcsv1beta1.NewServiceExportCondition(mcsv1beta1.ServiceExportConditionConflict, metav1.ConditionTrue, "", "")
	conflict.Reason, conflict.Message = conflictOf(append([]exports.Export{{Cluster: cluster, Service: v.service}}, others...))
	if conflict.Reason == string(mcsv1beta1.ServiceExportReasonNoConflicts) {
		conflict.Status = metav1.ConditionFalse
		if v.uncompared {
			conflict.Status, conflict.Reason = metav1.ConditionUnknown, string(mcsv1beta1.ServiceExportReasonPending)
			conflict.Message = "no server has sent the exports of other clusters yet: see `pentad status`"
		}
	}
	return []metav1.Condition{valid, ready, conflict}, final
}

// conditionWriter keeps the conditions of ServiceExports as they should be. Methods may be called from any goroutine.
type conditionWriter struct {
	cluster    string
	connection *Connection
	// others are the exports of other clusters; nil: unknown.
	others *exports.Follower
	log    *slog.Logger
	// compared is true once others has been complete. Only run uses it.
	compared bool
	// refusals limits the log lines about refused patches.
	refusals rate.Sometimes

	mu sync.Mutex
	// bounds are what the cluster may publish; nil: unknown.
	bounds *catalog.Bounds
	// undeclared is true if the estate has no such Cluster.
	undeclared bool
	verdicts   map[cache.ObjectName]verdict
	// due are the ServiceExports to look at, each from a time on.
	due map[cache.ObjectName]time.Time
}

// judge takes what the source knows of a ServiceExport; nil: it is gone.
func (w *conditionWriter) judge(at cache.ObjectName, v *verdict) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if v == nil {
		delete(w.verdicts, at)
		delete(w.due, at)
		return
	}
	w.verdicts[at], w.due[at] = *v, v.since
}

// allow takes what the cluster may publish; nil: it isn't declared.
func (w *conditionWriter) allow(bounds *catalog.Bounds) {
	w.mu.Lock()
	w.bounds, w.undeclared = bounds, bounds == nil
	w.mu.Unlock()
	w.otherwise(nil)
}

// counts returns an export as it counts in the estate, or why servers and relays leave it out.
func (w *conditionWriter) counts(s *modelpb.Service) (*modelpb.Service, *refusal) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.undeclared {
		return nil, failedExport("cluster %s has left the estate, or isn't declared yet: `pentad cluster join` adds it", w.cluster)
	}
	if w.bounds == nil {
		return s, nil
	}
	if why := w.bounds.NotExported(s.GetName()); why != "" {
		return nil, failedExport("the estate leaves the Service out: %s", why)
	}
	return exports.Counted(s, w.bounds), nil
}

// otherwise takes the names of services that other clusters may export in another way; nil: any.
func (w *conditionWriter) otherwise(services []string) {
	named := map[string]bool{}
	for _, s := range services {
		named[s] = true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for at := range w.verdicts {
		if _, waits := w.due[at]; !waits && (services == nil || named[serviceName(at.Namespace, at.Name)]) {
			w.due[at] = time.Time{}
		}
	}
}

// run writes conditions until ctx is done.
func (w *conditionWriter) run(ctx context.Context) {
	if w.others != nil {
		var reading sync.WaitGroup
		defer reading.Wait()
		reading.Go(func() { w.others.Read(ctx, w.otherwise) })
	}
	tick := time.NewTicker(judgeEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			w.compared = w.compared || w.others != nil && w.others.Complete()
			for at, v := range w.take(now) {
				if again := w.write(ctx, at, v, now); again > 0 {
					w.mu.Lock()
					if _, newer := w.due[at]; !newer && w.verdicts[at].since.Equal(v.since) {
						w.due[at] = now.Add(again)
					}
					w.mu.Unlock()
				}
			}
		}
	}
}

// take returns what is due.
func (w *conditionWriter) take(now time.Time) map[cache.ObjectName]verdict {
	w.mu.Lock()
	defer w.mu.Unlock()
	taken := map[cache.ObjectName]verdict{}
	for at, from := range w.due {
		if !from.After(now) {
			taken[at] = w.verdicts[at]
			delete(w.due, at)
		}
	}
	return taken
}

// write patches the conditions of a ServiceExport if they differ, and returns after which time it must be looked at again; 0: when
// something changes.
func (w *conditionWriter) write(ctx context.Context, at cache.ObjectName, v verdict, now time.Time) (again time.Duration) {
	export := get[mcsv1beta1.ServiceExport](w.connection.ServiceExports.GetIndexer(), at.String())
	if export == nil {
		return 0
	}
	var others []exports.Export
	if w.others != nil {
		v.uncompared = !w.compared
		others = w.others.Of(serviceName(at.Namespace, at.Name))
	}
	if v.why == nil {
		v.service, v.why = w.counts(v.service)
	}
	wanted, final := v.conditions(w.cluster, others, now)
	if !final {
		again = judgeEvery
	}
	if wanted == nil {
		return again
	}
	conditions := slices.Clone(export.Status.Conditions)
	for _, ours := range []mcsv1beta1.ServiceExportConditionType{
		mcsv1beta1.ServiceExportConditionValid, mcsv1beta1.ServiceExportConditionReady, mcsv1beta1.ServiceExportConditionConflict,
	} {
		if at := slices.IndexFunc(wanted, func(c metav1.Condition) bool { return c.Type == string(ours) }); at < 0 {
			meta.RemoveStatusCondition(&conditions, string(ours))
		} else {
			wanted[at].ObservedGeneration = export.Generation
			meta.SetStatusCondition(&conditions, wanted[at])
		}
	}
	if equality.Semantic.DeepEqual(conditions, export.Status.Conditions) {
		return again
	}
	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"resourceVersion": export.ResourceVersion}, // conditions of others must not be lost
		"status":   map[string]any{"conditions": conditions},
	})
	if err == nil {
		call, cancel := context.WithTimeout(ctx, callWithin)
		defer cancel()
		_, err = w.connection.MCS.MulticlusterV1beta1().ServiceExports(at.Namespace).Patch(call, at.Name, types.MergePatchType, patch,
			metav1.PatchOptions{FieldManager: Manager}, "status")
	}
	switch {
	case apierrors.IsNotFound(err) || ctx.Err() != nil:
		return 0
	case apierrors.IsConflict(err):
		return judgeEvery // the informer has the newer one soon
	}
	if err == nil || LacksRight(err) { // the informers say when the API server is away
		w.connection.Note("patch", mcsv1beta1.Resource("serviceexports/status"), err)
	} else if errors.As(err, new(*apierrors.StatusError)) {
		w.refusals.Do(func() { w.log.Warn("can't write the status of a ServiceExport", "export", at.String(), "error", err) })
	}
	if err != nil {
		return patchAgain
	}
	return again
}
