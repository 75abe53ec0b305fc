package kubernetes

import (
	"bytes"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/tools/cache"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// objects are the cluster's objects: the caches of informers, or those of a test.
type objects struct {
	services, slices, namespaces, nodes, exports, pods cache.Indexer
	// programs may be nil.
	programs *programs
}

// get returns an object, or nil.
func get[T any](from cache.Indexer, key string) *T {
	object, _, _ := from.GetByKey(key) // a cache in memory never fails
	t, _ := object.(*T)
	return t
}

// translator turns the cluster's objects into the records of its feed. It reads no clock and no network, and belongs to one
// goroutine. It holds nothing for each endpoint but the bytes of its records, which it shares with the feed.
type translator struct {
	objects
	// source is the name of the source, and ranges the value of its record with the pod ranges.
	source string
	ranges []byte
	// selected selects the namespaces whose Services are exported without a ServiceExport.
	selected labels.Selector
	outage   outage
	now      time.Time
	said     map[cache.ObjectName]*said
	// verdicts has every ServiceExport, with why it exports nothing; nil: it exports its Service.
	verdicts map[cache.ObjectName]*refusal
	// judged are the ServiceExports that were looked at since the last call of takeJudged.
	judged map[cache.ObjectName]bool
	// unfit are the Services that are selected and can't be exported, with the reason. news are those whose reason is new.
	unfit map[cache.ObjectName]string
	news  []*corev1.Service
}

// said is what the feed has of a Service.
type said struct {
	service []byte
	slices  []saidSlice
}

// saidSlice is what the feed has of an EndpointSlice. The value is nil if none of the endpoints can serve.
type saidSlice struct {
	name  string
	value []byte
	// lost are the states that endpoints had before Kubernetes called them not ready, by address.
	lost map[string]lostState
}

type lostState struct {
	state modelpb.EndpointState
	at    time.Time
}

func newTranslator(o objects) *translator {
	return &translator{
		objects: o, selected: labels.Nothing(), said: map[cache.ObjectName]*said{}, verdicts: map[cache.ObjectName]*refusal{},
		judged: map[cache.ObjectName]bool{}, unfit: map[cache.ObjectName]string{},
	}
}

// resume takes over what the feed had before this process: endpoints keep the states from it in an outage.
func (t *translator) resume(records []*feed.Record) {
	of := func(service string) *said {
		name, namespace, _ := strings.Cut(service, ".")
		at := cache.NewObjectName(namespace, name)
		if t.said[at] == nil {
			t.said[at] = &said{}
		}
		return t.said[at]
	}
	for _, r := range records {
		switch service, slice, _ := model.SplitSliceKey(r.Key); {
		case r.Value == nil:
		case r.Kind == model.KindService:
			of(r.Key).service = r.Value
		case r.Kind == model.KindEndpointSlice:
			s := of(service)
			s.slices = append(s.slices, saidSlice{name: slice, value: r.Value})
		}
	}
}

// all translates everything anew, and returns the whole set.
func (t *translator) all() []feed.Change {
	for at := range t.said {
		t.update(at, nil)
	}
	for _, key := range t.services.ListKeys() {
		t.update(objectName(key), nil)
	}
	for _, key := range t.exports.ListKeys() {
		if get[corev1.Service](t.services, key) == nil {
			t.update(objectName(key), nil)
		}
	}
	return t.whole()
}

// whole returns the whole set as it was translated last.
func (t *translator) whole() []feed.Change {
	var whole []feed.Change
	if t.ranges != nil {
		whole = append(whole, feed.Change{Kind: model.KindSourceReport, Key: t.source, Value: t.ranges})
	}
	for at, s := range t.said {
		service := serviceName(at.Namespace, at.Name)
		whole = append(whole, feed.Change{Kind: model.KindService, Key: service, Value: s.service})
		for _, slice := range s.slices {
			if slice.value != nil {
				whole = append(whole, feed.Change{Kind: model.KindEndpointSlice, Key: model.SliceKey(service, slice.name), Value: slice.value})
			}
		}
	}
	return whole
}

// objectName is the inverse of cache.ObjectName.String.
func objectName(key string) cache.ObjectName {
	name, _ := cache.ParseObjectName(key) // the keys are those of objects
	return name
}

// update translates a Service after it, its ServiceExport or its Namespace has changed, or, if slices are named, after only those have.
// It returns the records that differ.
func (t *translator) update(at cache.ObjectName, only map[string]bool) []feed.Change {
	have, name := t.said[at], serviceName(at.Namespace, at.Name)
	if only != nil && have == nil {
		return nil
	}
	service := get[corev1.Service](t.services, at.String())
	if only != nil && service != nil {
		var changes []feed.Change
		for slice := range only {
			changes = t.updateSlice(changes, have, service, slice)
		}
		return changes
	}
	value := t.export(at, service)
	if value == nil && have == nil {
		return nil
	}
	var changes []feed.Change
	if value == nil {
		delete(t.said, at)
		for _, s := range have.slices {
			if s.value != nil {
				changes = append(changes, feed.Change{Kind: model.KindEndpointSlice, Key: model.SliceKey(name, s.name)})
			}
		}
		return append(changes, feed.Change{Kind: model.KindService, Key: name})
	}
	if have == nil {
		have = &said{}
		t.said[at] = have
	}
	if !bytes.Equal(have.service, value) {
		have.service = value
		changes = append(changes, feed.Change{Kind: model.KindService, Key: name, Value: value})
	}
	names := map[string]bool{}
	for _, s := range have.slices {
		names[s.name] = true
	}
	found, _ := t.slices.ByIndex(ByService, at.String())
	for _, s := range found {
		names[s.(*discoveryv1.EndpointSlice).Name] = true
	}
	for slice := range names {
		changes = t.updateSlice(changes, have, service, slice)
	}
	return changes
}

// export returns the value of a Service's record; nil: the Service isn't exported.
func (t *translator) export(at cache.ObjectName, s *corev1.Service) []byte {
	export := get[mcsv1beta1.ServiceExport](t.exports, at.String())
	if _, was := t.verdicts[at]; was || export != nil {
		t.judged[at] = true
		delete(t.verdicts, at)
	}
	if export == nil && !(selectable(s) && t.selects(at.Namespace)) {
		delete(t.unfit, at)
		return nil
	}
	var value []byte
	why := refused(s)
	if why == nil {
		value, why = encodeService(translateService(s, export))
	}
	if export != nil {
		t.verdicts[at] = why
	}
	if export != nil || why == nil {
		delete(t.unfit, at)
	} else if t.unfit[at] != why.message {
		t.unfit[at] = why.message
		t.news = append(t.news, s)
	}
	return value
}

// takeJudged returns the ServiceExports whose verdicts may have changed since the last call.
func (t *translator) takeJudged() map[cache.ObjectName]bool {
	taken := t.judged
	if len(taken) > 0 {
		t.judged = map[cache.ObjectName]bool{}
	}
	return taken
}

// selects reports whether all Services of a namespace are exported.
func (t *translator) selects(namespace string) bool {
	n := get[corev1.Namespace](t.namespaces, namespace)
	return n != nil && t.selected.Matches(labels.Set(n.Labels))
}

// updateSlice translates one slice of an exported Service, and appends its record if it differs.
func (t *translator) updateSlice(changes []feed.Change, have *said, service *corev1.Service, name string) []feed.Change {
	index := slices.IndexFunc(have.slices, func(s saidSlice) bool { return s.name == name })
	var before saidSlice
	if index >= 0 {
		before = have.slices[index]
	}
	after := saidSlice{name: name}
	change := feed.Change{Kind: model.KindEndpointSlice, Key: model.SliceKey(serviceName(service.Namespace, service.Name), name)}
	slice := get[discoveryv1.EndpointSlice](t.slices, cache.NewObjectName(service.Namespace, name).String())
	exists := slice != nil && slice.Labels[discoveryv1.LabelServiceName] == service.Name && readable(slice)
	if exists {
		ports := make(map[string]string, len(service.Spec.Ports))
		for _, p := range service.Spec.Ports {
			ports[p.Name] = portName(p)
		}
		message := t.translateSlice(serviceName(service.Namespace, service.Name), ports, slice, t.keeper(before, &after))
		if message != nil {
			change.Value, _ = model.Encode(message) // names and addresses are valid UTF-8
		}
	}
	if after.value = change.Value; bytes.Equal(before.value, after.value) {
		after.value = before.value // shared with the feed
	} else {
		changes = append(changes, change)
	}
	switch {
	case exists && index >= 0:
		have.slices[index] = after
	case exists:
		have.slices = append(have.slices, after)
	case index >= 0:
		have.slices = slices.Delete(have.slices, index, index+1)
	}
	return changes
}

// keeper remembers in after the states that endpoints lose, and gives them back in an outage.
func (t *translator) keeper(before saidSlice, after *saidSlice) keeper {
	var states map[string]modelpb.EndpointState
	return func(e *discoveryv1.Endpoint, address string, state modelpb.EndpointState, gone bool) (modelpb.EndpointState, bool) {
		lost, known := before.lost[address]
		if !known {
			if states == nil {
				states = statesIn(before.value)
			}
			was, said := states[address]
			if !said || was == state && !gone {
				return state, gone
			}
			lost = lostState{was, t.now}
		}
		if after.lost == nil {
			after.lost = map[string]lostState{}
		}
		after.lost[address] = lost
		switch {
		case !t.outage.keeps(deref(e.NodeName), lost.at):
			return state, gone
		case state == modelpb.EndpointState_ENDPOINT_STATE_DRAINING && lost.state == modelpb.EndpointState_ENDPOINT_STATE_READY:
			// The pod is evicted. It may still run, so callers try it if no endpoint is ready anywhere.
			return modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY, false
		}
		return lost.state, false
	}
}

// look takes the Nodes as they are now, and returns the records that differ because of their pod ranges or an outage.
func (t *translator) look() []feed.Change {
	var nodes []*corev1.Node
	for _, n := range t.nodes.List() {
		nodes = append(nodes, n.(*corev1.Node))
	}
	changes := t.updateRanges(nodes)
	if !t.outage.look(nodes, t.now) {
		return changes
	}
	for at, s := range t.said {
		affected := map[string]bool{}
		for _, slice := range s.slices {
			if len(slice.lost) > 0 {
				affected[slice.name] = true
			}
		}
		if len(affected) > 0 {
			changes = append(changes, t.update(at, affected)...)
		}
	}
	return changes
}
