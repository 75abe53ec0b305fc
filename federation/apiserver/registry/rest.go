package registry

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
)

// mainREST is the main resource of a kind. It is the generic registry's store, with additional checks before it. The
// generic code would overwrite the checked fields, or doesn't know about them.
type mainREST struct {
	*genericregistry.Store
	kind    v1alpha1.Descriptor
	refs    references
	codec   runtime.Codec
	planted Planted
	// authorizer is Config.Authorize.
	authorizer func(context.Context, Write) error
}

// category is the name with which kubectl gets objects of all kinds.
const category = "pentad"

var (
	_ rest.StandardStorage    = (*mainREST)(nil)
	_ rest.ShortNamesProvider = (*mainREST)(nil)
	_ rest.CategoriesProvider = (*mainREST)(nil)
)

// ShortNames implements rest.ShortNamesProvider.
func (r *mainREST) ShortNames() []string { return r.kind.Called().Short }

// Categories implements rest.CategoriesProvider. Releases stay out, because they are many and large.
func (r *mainREST) Categories() []string {
	if r.kind.Called().Kind == v1alpha1.KindRelease {
		return nil
	}
	return []string{category}
}

// writable returns an error for the kinds that only servers create and change. Operators may delete their objects.
func (r *mainREST) writable(name string) error {
	if kind := r.kind.Called().Kind; kind == v1alpha1.KindRelease || kind == v1alpha1.KindRemoval {
		return apierrors.NewForbidden(r.DefaultQualifiedResource, name, fmt.Errorf("only Pentad writes a %s: change or delete the Application instead", kind))
	}
	return nil
}

// Create implements rest.Creater.
func (r *mainREST) Create(ctx context.Context, obj runtime.Object, validate rest.ValidateObjectFunc,
	options *metav1.CreateOptions) (runtime.Object, error) {
	object := obj.(v1alpha1.Object)
	if err := r.writable(object.GetName()); err != nil {
		return nil, err
	}
	if err := r.admitNew(ctx, object, object.GetName()); err != nil {
		return nil, err
	}
	return r.Store.Create(withDryRun(ctx, options.DryRun), obj, validate, options)
}

// Update implements rest.Updater. Server-side apply of a missing object also calls it, and creates the object.
func (r *mainREST) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo, create rest.ValidateObjectFunc,
	update rest.ValidateObjectUpdateFunc, allowCreate bool, options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	if err := r.writable(name); err != nil {
		return nil, false, err
	}
	admitted := admittedInfo{UpdatedObjectInfo: info, main: r, name: name, manager: options.FieldManager}
	return r.Store.Update(withDryRun(ctx, options.DryRun), name, admitted, create, update, allowCreate, options)
}

// admittedInfo checks the updated object before the generic code overwrites fields in it.
type admittedInfo struct {
	rest.UpdatedObjectInfo
	main    *mainREST
	name    string
	manager string
}

// UpdatedObject implements rest.UpdatedObjectInfo.
func (i admittedInfo) UpdatedObject(ctx context.Context, old runtime.Object) (runtime.Object, error) {
	was := old.(v1alpha1.Object)
	obj, err := i.UpdatedObjectInfo.UpdatedObject(ctx, old)
	if _, ok := old.(*v1alpha1.Application); ok {
		err = withoutInput(err)
	}
	switch {
	case err != nil && was.GetUID() == "":
		return nil, i.main.uidAtCreate(i.name, err)
	case err != nil:
		return nil, err
	case was.GetUID() == "":
		return obj, i.main.admitNew(ctx, obj.(v1alpha1.Object), i.name)
	}

	i.restoreEmptied(ctx, obj.(v1alpha1.Object), was)
	return obj, i.main.admitUpdate(ctx, obj.(v1alpha1.Object), was, i.name)
}

// uidAtCreate changes the error for a server-side apply that creates an object with a uid. The patch handler reports a
// conflict, but this is an invalid field like any other. The handler doesn't return the object, so the value is taken
// from the error's text.
func (r *mainREST) uidAtCreate(name string, err error) error {
	_, after, found := strings.Cut(err.Error(), "the provided object specified uid ")
	uid, _, ends := strings.Cut(after, ",")
	if !apierrors.IsConflict(err) || !found || !ends {
		return err
	}
	return r.invalid(name, field.ErrorList{field.Invalid(field.NewPath("metadata", "uid"), uid, setByPentad)})
}

// Delete implements rest.GracefulDeleter.
func (r *mainREST) Delete(ctx context.Context, name string, validate rest.ValidateObjectFunc,
	options *metav1.DeleteOptions) (runtime.Object, bool, error) {
	return r.Store.Delete(ctx, name, r.beforeDelete(validate, options), options)
}

// DeleteCollection implements rest.CollectionDeleter.
func (r *mainREST) DeleteCollection(ctx context.Context, validate rest.ValidateObjectFunc, options *metav1.DeleteOptions,
	list *internalversion.ListOptions) (runtime.Object, error) {
	return r.Store.DeleteCollection(ctx, r.beforeDelete(validate, options), options, list)
}

func (r *mainREST) beforeDelete(validate rest.ValidateObjectFunc, options *metav1.DeleteOptions) rest.ValidateObjectFunc {
	return func(ctx context.Context, obj runtime.Object) error {
		if validate != nil {
			if err := validate(ctx, obj); err != nil {
				return err
			}
		}
		if options != nil {
			ctx = withDryRun(ctx, options.DryRun)
		}
		if err := r.admitDelete(ctx, obj.(v1alpha1.Object)); err != nil {
			return err
		}

		if store, ok := obj.(*v1alpha1.Store); ok && store.Spec.HoldsPermit {
			warning.AddWarning(ctx, "", "spec.holdsPermit: the primary of "+store.Name+" gets no permits without its Store, "+
				"so it stops taking writes within seconds unless you have taken it back from Pentad")
		}
		return nil
	}
}

func (r *mainREST) admitNew(ctx context.Context, object v1alpha1.Object, name string) error {
	if err := r.authorize(ctx, name, Write{New: object}); err != nil {
		return err
	}
	if errs := ValidateOwnedAtCreate(object); len(errs) > 0 && !r.planted.OwnedFields.Active() {
		return r.invalid(name, errs)
	}
	return r.catchUpBeforeRefusal(ctx, object, nil)
}

func (r *mainREST) admitUpdate(ctx context.Context, object, old v1alpha1.Object, name string) error {
	if err := r.authorize(ctx, name, Write{Old: old, New: object}); err != nil {
		return err
	}
	if errs := validateOwnedAtUpdate(object, old); len(errs) > 0 && !r.planted.OwnedFields.Active() {
		return r.invalid(name, errs)
	}
	return r.catchUpBeforeRefusal(ctx, object, old)
}

// catchUpBeforeRefusal waits until this replica has caught up, if the object is refused because of other objects. They
// may be missing only because the replica is behind. If they are still missing afterwards, the strategy refuses the
// object.
func (r *mainREST) catchUpBeforeRefusal(ctx context.Context, object, old v1alpha1.Object) error {
	refs := r.refs
	if rendersAlone(object, refs.lookup()) {
		refs.planes = v1alpha1.DataPlanes{} // rendering is costly, so only the strategy does it
	}
	if len(refs.refusals(object, old)) == 0 {
		return nil
	}
	return r.refs.catchUp(ctx)
}

func (r *mainREST) admitDelete(ctx context.Context, object v1alpha1.Object) error {
	if err := r.authorize(ctx, object.GetName(), Write{Old: object}); err != nil {
		return err
	}
	refusals := func() field.ErrorList {
		view := r.refs.intent.Backend.State().View()
		return slices.Concat(v1alpha1.ValidateDelete(object, view.Lookup()), environmentRefusals(view, nil, object),
			r.refs.controlRefusals(ctx, nil, object))
	}
	if len(refusals()) == 0 {
		return nil
	}
	if err := r.refs.catchUp(ctx); err != nil {
		return err
	}
	if errs := refusals(); len(errs) > 0 {
		return r.invalid(object.GetName(), errs)
	}
	return nil
}

func (r *mainREST) invalid(name string, errs field.ErrorList) error {
	return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind(r.kind.Called().Kind).GroupKind(), name, errs)
}

// decode returns a stored object as an API object.
func (r *mainREST) decode(stored *intent.Object) (runtime.Object, error) {
	obj := r.New()
	if _, _, err := r.codec.Decode(stored.Value, nil, obj); err != nil {
		return nil, err
	}
	obj.(v1alpha1.Object).SetResourceVersion(strconv.FormatUint(stored.Revision, 10))
	return obj, nil
}

// statusREST is the status subresource of a kind. It can be read, and every write returns an error that explains why it
// isn't possible.
type statusREST struct{ main *mainREST }

var _ rest.Patcher = (*statusREST)(nil)

// New implements rest.Storage.
func (r *statusREST) New() runtime.Object { return r.main.New() }

// Destroy implements rest.Storage. The main resource releases everything.
func (r *statusREST) Destroy() {}

// Get implements rest.Getter.
func (r *statusREST) Get(ctx context.Context, name string, options *metav1.GetOptions) (runtime.Object, error) {
	return r.main.Get(ctx, name, options)
}

// Update implements rest.Updater, also for patches.
func (r *statusREST) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo,
	create rest.ValidateObjectFunc, update rest.ValidateObjectUpdateFunc, _ bool,
	options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	if r.main.planted.StatusWritable.Active() {
		return r.main.Store.Update(ctx, name, info, create, update, false, options)
	}
	return nil, false, r.main.invalid(name, field.ErrorList{
		field.Forbidden(field.NewPath("status"),
			"only Pentad writes status: it shows the present state, and spec the wanted one"),
	})
}

// ConvertToTable implements rest.TableConvertor.
func (r *statusREST) ConvertToTable(ctx context.Context, obj, options runtime.Object) (*metav1.Table, error) {
	return r.main.ConvertToTable(ctx, obj, options)
}
