package registry

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/generic"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	libstorage "k8s.io/apiserver/pkg/storage"
	storagenames "k8s.io/apiserver/pkg/storage/names"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/apiserver/pkg/storage/storagebackend/factory"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/storage"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/internal/schedule"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/process/planted"
)

// Config configures how the kinds are served.
type Config struct {
	Scheme  *runtime.Scheme
	Codecs  serializer.CodecFactory
	Backend storage.Backend
	// Permits is the shortest permit that a Unitization may declare.
	Permits PermitBound
	// Services returns the names of the services that clusters export, as far as this server knows. It may be nil.
	Services func() []string
	// Exported reports whether a cluster exports a service. If one does, Services isn't called. It may be nil.
	Exported func(service string) bool
	// DataPlanes refuses the policies that data planes would reject, and warns of what they can't do.
	DataPlanes v1alpha1.DataPlanes
	// Precheck stops approvals while a check of a store is red.
	Precheck Precheck
	// Authorize returns an error if the user in ctx may not make a write. It may be nil.
	Authorize func(ctx context.Context, w Write) error
	// Planted holds faults that tests switch on, to show that they detect them.
	Planted Planted
}

// Planted holds deliberate faults. The zero value has none.
type Planted struct {
	// StatusWritable accepts writes of /status.
	StatusWritable planted.Fault
	// OwnedFields accepts fields that only Pentad sets.
	OwnedFields planted.Fault
	// StatusFromCaller proposes the status from the request.
	StatusFromCaller planted.Fault
	// AnyPlan accepts an approval for the present plan, whatever plan the approver has seen.
	AnyPlan planted.Fault
	// AnyPermit accepts permits of any length.
	AnyPermit planted.Fault
	// NoPreview doesn't check whether a plan is possible before it proposes a switchover.
	NoPreview planted.Fault
}

// Validate returns an error for every missing field.
func (c Config) Validate() error {
	var errs []error
	if c.Scheme == nil {
		errs = append(errs, errors.New("scheme: must be set"))
	}
	if c.Backend == nil {
		errs = append(errs, errors.New("backend: must be set"))
	}
	return errors.Join(errs...)
}

// New returns the REST storages of all kinds and their subresources, by path.
func New(cfg Config) (map[string]rest.Storage, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("registry: %w", err)
	}
	storages := map[string]rest.Storage{}
	for _, kind := range v1alpha1.Kinds() {
		descriptor := v1alpha1.Describe(kind)
		main, err := newREST(cfg, descriptor)
		if err != nil {
			return nil, fmt.Errorf("registry: kind %s: %w", kind, err)
		}
		plural := descriptor.Called().Plural
		storages[plural] = main
		storages[plural+"/status"] = &statusREST{main: main}
		for name, body := range descriptor.Decisions() {
			decide := decisionOf(kind, name)
			if decide == nil {
				return nil, fmt.Errorf("registry: kind %s: action %s is not implemented: add it to decisionOf", kind, name)
			}
			storages[plural+"/"+name] = &decisionREST{main: main, action: name, body: body, decide: decide}
		}
	}
	return storages, nil
}

// AddFieldLabels adds the field selectors of all kinds to the scheme. Otherwise the scheme refuses every field
// selector.
func AddFieldLabels(scheme *runtime.Scheme) error {
	for _, kind := range v1alpha1.Kinds() {
		known := v1alpha1.Describe(kind).FieldSet(v1alpha1.New(kind))
		convert := func(label, value string) (string, string, error) {
			if !known.Has(label) {
				return "", "", fmt.Errorf("field label not supported: %s", label)
			}
			return label, value, nil
		}
		if err := scheme.AddFieldLabelConversionFunc(v1alpha1.GroupVersion.WithKind(kind), convert); err != nil {
			return err
		}
	}
	return nil
}

func newREST(cfg Config, kind v1alpha1.Descriptor) (*mainREST, error) {
	names := kind.Called()
	state := storage.Intent{
		Backend:  cfg.Backend,
		Kind:     names.Kind,
		Prefix:   "/" + v1alpha1.GroupName + "/" + names.Plural + "/",
		Resource: v1alpha1.GroupVersion.WithResource(names.Plural),
	}
	refs := references{
		intent: state, permits: cfg.Permits, services: cfg.suggestions, exported: cfg.Exported,
		planes: cfg.DataPlanes, precheck: cfg.Precheck, planted: cfg.Planted,
	}
	s := strategy{ObjectTyper: cfg.Scheme, NameGenerator: storagenames.SimpleNameGenerator, refs: refs}
	attrs := func(obj runtime.Object) (labels.Set, fields.Set, error) {
		object, ok := obj.(v1alpha1.Object)
		if !ok {
			return nil, nil, fmt.Errorf("%T is not a %s", obj, names.Kind)
		}
		return object.GetLabels(), kind.FieldSet(object), nil
	}
	store := &genericregistry.Store{
		NewFunc:     func() runtime.Object { return v1alpha1.New(names.Kind) },
		NewListFunc: kind.EmptyList,
		PredicateFunc: func(label labels.Selector, field fields.Selector) libstorage.SelectionPredicate {
			return libstorage.SelectionPredicate{Label: label, Field: field, GetAttrs: attrs}
		},
		DefaultQualifiedResource:  schema.GroupResource{Group: v1alpha1.GroupName, Resource: names.Plural},
		SingularQualifiedResource: schema.GroupResource{Group: v1alpha1.GroupName, Resource: names.Singular},
		BeginCreate:               refs.beginCreate,
		CreateStrategy:            s,
		UpdateStrategy:            s,
		DeleteStrategy:            s,
		ResetFieldsStrategy:       s,
		TableConvertor:            table{kind: kind},
	}
	options := &generic.StoreOptions{RESTOptions: restOptions{intent: state, codecs: cfg.Codecs}, AttrFunc: attrs}
	if err := store.CompleteWithOptions(options); err != nil {
		return nil, err
	}
	return &mainREST{
		Store: store, kind: kind, refs: refs, codec: cfg.Codecs.LegacyCodec(v1alpha1.GroupVersion), planted: cfg.Planted, authorizer: cfg.Authorize,
	}, nil
}

// references gives a request access to other objects.
type references struct {
	intent   storage.Intent
	permits  PermitBound
	services func(name string) []string
	exported func(service string) bool // may be nil
	planes   v1alpha1.DataPlanes
	precheck Precheck
	planted  Planted
}

func (r references) lookup() v1alpha1.Lookup { return r.intent.Backend.State().View().Lookup() }

// refusals returns the errors of an object that depend on other objects, such as references to missing ones. For a new
// object without such errors, it also checks whether a plan is possible, and asks the rules of a kind that acts.
func (r references) refusals(object, old v1alpha1.Object) field.ErrorList {
	tooMany := func(err *field.Error) bool { return err.Type == field.ErrorTypeTooMany }
	invalid := v1alpha1.Validate(object)
	if slices.ContainsFunc(invalid, tooMany) { // it is refused anyway, and checking long lists takes long
		return nil
	}
	view := r.intent.Backend.State().View()
	errs := v1alpha1.ValidateReferences(object, old, view.Lookup())
	errs = append(errs, drainRefusals(object, old, view.Lookup())...)
	unfit := r.policyRefusals(object, old)
	if len(unfit)+len(invalid) == 0 {
		unfit = slices.Concat(r.sizeRefusals(object, old, view.Lookup()), applicationRefusals(view, object, old), schedule.Refusals(object, old))
	}
	if len(errs)+len(unfit)+len(invalid) == 0 {
		unfit = environmentRefusals(view, object, old)
	}
	errs = slices.Concat(errs, unfit, appliedByClient(object))
	if !r.planted.AnyPermit.Active() {
		errs = append(errs, r.permits.refusals(object, old)...)
	}
	switchover, ok := object.(*v1alpha1.Switchover)
	if ok && old == nil && len(errs) == 0 && len(invalid) == 0 &&
		!r.planted.NoPreview.Active() {
		return intent.Preview(view, switchover)
	}
	if old == nil && len(errs) == 0 && len(invalid) == 0 {
		errs = r.intent.Backend.State().Admit(object, time.Now())
	}
	return errs
}

// warnings returns the warnings for an object that is stored nevertheless.
func (r references) warnings(ctx context.Context, object, old v1alpha1.Object) []string {
	var services []string
	if policy, ok := object.(*v1alpha1.ServicePolicy); ok && old == nil { // the service never changes
		services = r.services(policy.Spec.Service)
	}
	return slices.Concat(v1alpha1.Warnings(object, old, r.lookup(), services), r.policyWarnings(object, old), r.missingWarnings(ctx, object, old),
		applicationWarnings(r.lookup(), object), gatewayWarnings(r.lookup(), object, old), reservedKeyWarnings(object, old),
		changecontrol.Warnings(r.lookup(), object, time.Now()), r.permits.warnings(object))
}

// catchUp waits until this replica has everything that was acknowledged before the call.
func (r references) catchUp(ctx context.Context) error {
	_, err := r.intent.Consistent(ctx)
	return err
}

// restOptions makes the generic registry use our storage instead of etcd.
type restOptions struct {
	intent storage.Intent
	codecs serializer.CodecFactory
}

func (o restOptions) GetRESTOptions(resource schema.GroupResource, _ runtime.Object) (generic.RESTOptions, error) {
	codec := o.codecs.LegacyCodec(v1alpha1.GroupVersion)
	return generic.RESTOptions{
		StorageConfig: &storagebackend.ConfigForResource{
			GroupResource: resource,
			Config:        storagebackend.Config{Codec: codec, EncodeVersioner: v1alpha1.GroupVersion},
		},
		Decorator: func(_ *storagebackend.ConfigForResource, _ string, _ func(runtime.Object) (string, error),
			newObject, _ func() runtime.Object, _ libstorage.AttrFunc, _ libstorage.IndexerFuncs, _ *cache.Indexers,
		) (libstorage.Interface, factory.DestroyFunc, error) {
			s, err := storage.New(storage.Config{
				State: o.intent, Codec: codec, NewObject: newObject, Prefix: o.intent.Prefix,
			})
			return s, func() {}, err
		},
		EnableGarbageCollection: false, // no controller would process the marked objects
		DeleteCollectionWorkers: 1,
		ResourcePrefix:          strings.TrimSuffix(o.intent.Prefix, "/"),
	}, nil
}
