package apiserver

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metatable "k8s.io/apimachinery/pkg/api/meta/table"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	genericserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/storage"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/events"
	"pentad.dev/pentad/internal/foundation/printable"
)

// eventsResource is the name of events in paths.
const eventsResource = "events"

// eventREST serves the events in this server's memory as core/v1 Events, which kubectl describe and kubectl events
// read. They can't be written through the API. Pentad's objects have no namespace, so their events are in "default".
type eventREST struct{ store *events.Store }

var (
	_ rest.Getter               = eventREST{}
	_ rest.Lister               = eventREST{}
	_ rest.Watcher              = eventREST{}
	_ rest.Scoper               = eventREST{}
	_ rest.ShortNamesProvider   = eventREST{}
	_ rest.SingularNameProvider = eventREST{}
)

func eventsGroup(scheme *runtime.Scheme, codecs serializer.CodecFactory, store *events.Store) *genericserver.APIGroupInfo {
	info := genericserver.NewDefaultAPIGroupInfo(corev1.GroupName, scheme, runtime.NewParameterCodec(scheme), codecs)
	info.VersionedResourcesStorageMap[corev1.SchemeGroupVersion.Version] = map[string]rest.Storage{eventsResource: eventREST{store}}
	return &info
}

// New implements rest.Storage.
func (eventREST) New() runtime.Object { return &corev1.Event{} }

// NewList implements rest.Lister.
func (eventREST) NewList() runtime.Object { return &corev1.EventList{} }

// Destroy implements rest.Storage.
func (eventREST) Destroy() {}

// NamespaceScoped implements rest.Scoper.
func (eventREST) NamespaceScoped() bool { return true }

// ShortNames implements rest.ShortNamesProvider.
func (eventREST) ShortNames() []string { return []string{"ev"} }

// GetSingularName implements rest.SingularNameProvider.
func (eventREST) GetSingularName() string { return "event" }

// Get implements rest.Getter.
func (r eventREST) Get(ctx context.Context, name string, _ *metav1.GetOptions) (runtime.Object, error) {
	all, _ := r.store.List()
	for _, c := range all {
		if e := eventOf(c); e.Name == name && inNamespace(ctx, e) {
			return e, nil
		}
	}
	return nil, apierrors.NewNotFound(corev1.Resource(eventsResource), name)
}

// List implements rest.Lister. It ignores the limit and returns all events at once, as the API allows.
func (r eventREST) List(ctx context.Context, options *internalversion.ListOptions) (runtime.Object, error) {
	all, revision := r.store.List()
	list := &corev1.EventList{ListMeta: metav1.ListMeta{ResourceVersion: strconv.FormatUint(revision, 10)}, Items: []corev1.Event{}}
	for _, c := range all {
		if e := eventOf(c); inNamespace(ctx, e) && selects(options, e) {
			list.Items = append(list.Items, *e)
		}
	}
	return list, nil
}

// Watch implements rest.Watcher. Without a resourceVersion, or from 0, it first sends the existing events.
func (r eventREST) Watch(ctx context.Context, options *internalversion.ListOptions) (watch.Interface, error) {
	w := eventWatch{store: r.store, ctx: ctx, options: options, out: make(chan watch.Event)}
	from, err := strconv.ParseUint(options.ResourceVersion, 10, 64)
	initial := options.SendInitialEvents != nil && *options.SendInitialEvents
	switch {
	case options.ResourceVersion == "" || options.ResourceVersion == "0" || initial:
		w.initial, w.from = r.store.List()
	case err != nil:
		return nil, apierrors.NewBadRequest(fmt.Sprintf("resourceVersion: invalid value %q: must be one from a list or a watch",
			options.ResourceVersion))
	default:
		w.from = from
		if _, _, _, err := r.store.After(from); err != nil {
			return nil, expired(err)
		}
	}
	proxy := watch.NewProxyWatcher(w.out)
	w.stopped = proxy.StopChan()
	go w.run()
	return proxy, nil
}

// expired returns the error that makes a client list again. The revision may be too old, or come from another server or
// from before a restart.
func expired(err error) error {
	if errors.Is(err, events.ErrCompacted) {
		return apierrors.NewResourceExpired(err.Error() + ": list the events again")
	}
	return apierrors.NewInternalError(err)
}

// eventWatch is one watch. Its goroutine ends with the request.
type eventWatch struct {
	store   *events.Store
	ctx     context.Context
	options *internalversion.ListOptions
	initial []events.Change
	from    uint64
	out     chan watch.Event
	stopped <-chan struct{}
}

func (w *eventWatch) run() {
	defer close(w.out)
	for _, c := range w.initial {
		c.Kind = events.Added
		if !w.show(c) {
			return
		}
	}
	if w.options.SendInitialEvents != nil && *w.options.SendInitialEvents && w.options.AllowWatchBookmarks {
		end := &corev1.Event{ObjectMeta: metav1.ObjectMeta{ResourceVersion: strconv.FormatUint(w.from, 10)}}
		if storage.AnnotateInitialEventsEndBookmark(end) != nil || !w.send(watch.Bookmark, end) {
			return
		}
	}
	for {
		changes, reached, news, err := w.store.After(w.from)
		if err != nil {
			status := expired(err).(apierrors.APIStatus).Status()
			w.send(watch.Error, &status)
			return
		}
		for _, c := range changes {
			if !w.show(c) {
				return
			}
		}
		w.from = reached
		select {
		case <-news:
		case <-w.ctx.Done():
			return
		case <-w.stopped:
			return
		}
	}
}

// show sends a change if the watch selects it. It returns false if the watch has ended.
func (w *eventWatch) show(c events.Change) bool {
	e := eventOf(c)
	if !inNamespace(w.ctx, e) || !selects(w.options, e) {
		return true
	}
	return w.send(map[events.ChangeKind]watch.EventType{
		events.Added: watch.Added, events.Counted: watch.Modified, events.Dropped: watch.Deleted,
	}[c.Kind], e)
}

func (w *eventWatch) send(what watch.EventType, object runtime.Object) bool {
	select {
	case w.out <- watch.Event{Type: what, Object: object}:
		return true
	case <-w.ctx.Done():
	case <-w.stopped:
	}
	return false
}

func inNamespace(ctx context.Context, e *corev1.Event) bool {
	namespace := request.NamespaceValue(ctx)
	return namespace == "" || namespace == e.Namespace
}

func selects(options *internalversion.ListOptions, e *corev1.Event) bool {
	if options == nil {
		return true
	}
	return (options.LabelSelector == nil || options.LabelSelector.Matches(labels.Set(e.Labels))) &&
		(options.FieldSelector == nil || options.FieldSelector.Matches(eventFields(e)))
}

// eventFields returns the fields that selectors can use. kubectl describe uses those of the involved object.
func eventFields(e *corev1.Event) fields.Set {
	return fields.Set{
		"metadata.name": e.Name, "metadata.namespace": e.Namespace,
		"involvedObject.kind": e.InvolvedObject.Kind, "involvedObject.namespace": e.InvolvedObject.Namespace,
		"involvedObject.name": e.InvolvedObject.Name, "involvedObject.uid": string(e.InvolvedObject.UID),
		"involvedObject.apiVersion": e.InvolvedObject.APIVersion, "involvedObject.resourceVersion": e.InvolvedObject.ResourceVersion,
		"involvedObject.fieldPath": e.InvolvedObject.FieldPath, "reason": e.Reason, "reportingComponent": e.ReportingController,
		"source": e.Source.Component, "type": e.Type,
	}
}

// eventLabel returns an error for selectors that use other fields.
func eventLabel(label, value string) (string, string, error) {
	if _, ok := eventFields(&corev1.Event{})[label]; !ok {
		return "", "", fmt.Errorf("field label not supported: %s", label)
	}
	return label, value, nil
}

// component is the name of the component that reports the events.
const component = "pentad"

func eventOf(c events.Change) *corev1.Event {
	e := c.Event
	first, last := metav1.NewTime(time.UnixMilli(e.GetFirstUnixMs())), metav1.NewTime(time.UnixMilli(e.GetLastUnixMs()))
	out := &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{
			Name: events.Name(e), Namespace: metav1.NamespaceDefault, UID: types.UID(events.Name(e)), CreationTimestamp: first,
			ResourceVersion: strconv.FormatUint(c.Revision, 10),
		},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: v1alpha1.GroupVersion.String(), Kind: e.GetKind(), Name: e.GetName(), UID: types.UID(e.GetUid()),
		},
		Type: corev1.EventTypeNormal, Reason: e.GetReason(), Message: printable.Line(e.GetMessage()), Count: int32(e.GetCount()),
		FirstTimestamp: first, LastTimestamp: last, Source: corev1.EventSource{Component: component}, ReportingController: component,
	}
	if e.GetWarning() {
		out.Type = corev1.EventTypeWarning
	}
	if e.GetRevision() != 0 {
		out.InvolvedObject.ResourceVersion = strconv.FormatUint(e.GetRevision(), 10)
	}
	return out
}

// ConvertToTable implements rest.TableConvertor, with the columns of Kubernetes' own events.
func (eventREST) ConvertToTable(_ context.Context, object, options runtime.Object) (*metav1.Table, error) {
	t := &metav1.Table{}
	if list, ok := object.(*corev1.EventList); ok {
		t.ResourceVersion = list.ResourceVersion
	}
	if o, ok := options.(*metav1.TableOptions); !ok || !o.NoHeaders {
		doc := corev1.Event{}.SwaggerDoc()
		t.ColumnDefinitions = []metav1.TableColumnDefinition{
			{Name: "Last Seen", Type: "string", Description: doc["lastTimestamp"]},
			{Name: "Type", Type: "string", Description: doc["type"]},
			{Name: "Reason", Type: "string", Description: doc["reason"]},
			{Name: "Object", Type: "string", Description: doc["involvedObject"]},
			{Name: "Message", Type: "string", Description: doc["message"]},
			{Name: "Count", Type: "string", Priority: 1, Description: doc["count"]},
			{Name: "Name", Type: "string", Format: "name", Priority: 1, Description: metav1.ObjectMeta{}.SwaggerDoc()["name"]},
		}
	}
	var err error
	t.Rows, err = metatable.MetaToTableRow(object, func(object runtime.Object, _ metav1.Object, name, _ string) ([]any, error) {
		e, ok := object.(*corev1.Event)
		if !ok {
			return nil, fmt.Errorf("%T is not an Event", object)
		}
		seen := duration.HumanDuration(time.Since(e.LastTimestamp.Time))
		about := strings.ToLower(e.InvolvedObject.Kind) + "/" + e.InvolvedObject.Name
		return []any{seen, e.Type, e.Reason, about, e.Message, int64(e.Count), name}, nil
	})
	return t, err
}
