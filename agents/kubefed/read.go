package kubefed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"pentad.dev/pentad/process"
)

const (
	// MaxClusters is how many KubeFedClusters a host may have, and MaxTypes how many FederatedTypeConfigs.
	MaxClusters, MaxTypes = 1000, 1000
	// MaxObjects is how many objects of one type are read.
	MaxObjects = 100_000
	// page is how many objects are requested at once. One may have more than a MiB.
	page = 200
	// patience is how long the API server may take to answer one request.
	patience = 30 * time.Second
)

// The versions of KubeFed's API that this package knows. KubeFed never had others after its first releases.
var (
	core       = schema.GroupVersion{Group: "core.kubefed.io", Version: "v1beta1"}
	scheduling = schema.GroupVersion{Group: "scheduling.kubefed.io", Version: "v1alpha1"}
)

// reader reads a host. It only sends GET requests, and none for Secrets.
type reader struct {
	client    rest.Interface
	server    string
	namespace string
	// missing has the rights that the API server refuses, as "list kubefedclusters.core.kubefed.io".
	missing []string
	// answers has the API server's answers if keep is set.
	answers [][]byte
	keep    bool
}

// Read reads what KubeFed has in a host cluster. The namespace is the one in which KubeFed runs.
func (a *Access) Read(ctx context.Context, namespace string) (*Host, error) {
	r, err := a.reader(ctx, namespace)
	if err != nil {
		return nil, err
	}
	return r.host(ctx)
}

// reader returns a reader if the host has KubeFed.
func (a *Access) reader(ctx context.Context, namespace string) (*reader, error) {
	config := rest.CopyConfig(a.config)
	config.QPS, config.Timeout, config.UserAgent = -1, patience, "pentad/"+process.Version() // one request follows the other
	client, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, err
	}
	r := &reader{client: client.RESTClient(), server: config.Host, namespace: namespace}
	if err := r.find(ctx); err != nil {
		return nil, err
	}
	return r, nil
}

// find returns an error unless the API server has KubeFed, in a version that this package knows.
func (r *reader) find(ctx context.Context) error {
	var group metav1.APIGroup
	err := r.get(ctx, "/apis/"+core.Group, nil, &group)
	if apierrors.IsNotFound(err) {
		return process.Usagef("the cluster at %s has no KubeFed: its API server doesn't serve %s. Choose the host cluster of KubeFed with "+
			"--host-kubeconfig and --host-context", r.server, core.Group)
	}
	if err != nil {
		return r.explain("get", schema.GroupResource{Resource: "/apis/" + core.Group}, err)
	}
	var versions []string
	for _, v := range group.Versions {
		if v.GroupVersion == core.String() {
			return nil
		}
		versions = append(versions, v.Version)
	}
	return process.Usagef("KubeFed at %s serves %s only as %s, but this command reads %s: upgrade KubeFed to v0.10.0", r.server, core.Group,
		strings.Join(versions, ", "), core.Version)
}

func (r *reader) host(ctx context.Context) (*Host, error) {
	host := &Host{Services: Placements{}, Namespaces: Placements{}}
	kind := core.WithResource("kubefedconfigs")
	var own config
	if err := r.get(ctx, path(kind, r.namespace)+"/kubefed", nil, &own); err != nil && !apierrors.IsNotFound(err) {
		if err := r.explain("get", kind.GroupResource(), err); err != nil {
			return nil, err
		}
	}
	scope := "" // all namespaces
	if own.Spec.Scope == namespaced {
		host.Namespaced, scope = true, r.namespace
	}
	clusters, err := each(ctx, r, core.WithResource("kubefedclusters"), r.namespace, MaxClusters, func(c *Cluster) {
		host.Clusters = append(host.Clusters, *c)
	})
	if err != nil {
		return nil, err
	}
	var types []typeConfig
	configs, err := each(ctx, r, core.WithResource("federatedtypeconfigs"), r.namespace, MaxTypes, func(t *typeConfig) {
		if !host.Namespaced || t.Spec.Federated.Scope == namespaced { // else KubeFed doesn't manage it
			types = append(types, *t)
		}
	})
	if err != nil {
		return nil, err
	}
	if clusters.More || configs.More {
		return nil, process.Usagef("KubeFed at %s has more than %d clusters or %d types, the most that this command reads", r.server, MaxClusters, MaxTypes)
	}
	for i := range types {
		if err := r.objects(ctx, host, &types[i], scope); err != nil {
			return nil, err
		}
	}
	host.Preferences, err = each(ctx, r, scheduling.WithResource("replicaschedulingpreferences"), scope, MaxObjects, func(*federated) {})
	switch {
	case err != nil && !apierrors.IsNotFound(err): // KubeFed can run without this part
		return nil, err
	case len(r.missing) > 0:
		return nil, fmt.Errorf("the user of the kubeconfig may not %s at %s: add these rights, or use an administrator's kubeconfig",
			strings.Join(r.missing, ", "), r.server)
	case len(host.Clusters) == 0:
		return nil, process.Usagef("namespace %q at %s has no KubeFedCluster: name the namespace that KubeFed runs in with --kubefed-namespace",
			r.namespace, r.server)
	}
	return host, nil
}

// objects counts the objects of a type, and keeps what the host needs of them.
func (r *reader) objects(ctx context.Context, host *Host, config *typeConfig, scope string) error {
	t := newType(config)
	resource := config.Spec.Federated.resource()
	for _, name := range []string{resource.Group, resource.Version, resource.Resource} {
		if len(validation.IsDNS1123Subdomain(name)) > 0 { // it would lead to another path
			t.Unserved = true
		}
	}
	if !t.Unserved {
		var err error
		t.Objects, err = each(ctx, r, resource, scope, MaxObjects, func(object *federated) { host.add(&t, object) })
		if t.Unserved = apierrors.IsNotFound(err); err != nil && !t.Unserved {
			return err
		}
	}
	host.Types = append(host.Types, t)
	return nil
}

// each reads the objects of a resource, page by page, in one namespace or, if it is empty, in all. It stops after some objects.
func each[T any](ctx context.Context, r *reader, of schema.GroupVersionResource, namespace string, most int, do func(*T)) (Count, error) {
	count := Count{}
	query := url.Values{"limit": {strconv.Itoa(page)}}
	for {
		var objects list[T]
		if err := r.get(ctx, path(of, namespace), query, &objects); err != nil {
			return count, r.explain("list", of.GroupResource(), err)
		}
		for i := range objects.Items {
			if count.Read == most {
				count.More = true
				return count, nil
			}
			count.Read++
			do(&objects.Items[i])
		}
		if objects.Metadata.Continue == "" {
			return count, nil
		}
		query.Set("continue", objects.Metadata.Continue)
	}
}

func path(of schema.GroupVersionResource, namespace string) string {
	if namespace != "" {
		return fmt.Sprintf("/apis/%s/%s/namespaces/%s/%s", of.Group, of.Version, namespace, of.Resource)
	}
	return fmt.Sprintf("/apis/%s/%s/%s", of.Group, of.Version, of.Resource)
}

func (r *reader) get(ctx context.Context, path string, query url.Values, into any) error {
	request := r.client.Get().AbsPath(path)
	for name := range query {
		request.Param(name, query.Get(name))
	}
	text, err := request.Do(ctx).Raw()
	if err != nil {
		return err
	}
	if r.keep {
		r.answers = append(r.answers, text)
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("its answer can't be read: %w", err)
	}
	return nil
}

// explain says what is wrong, and what to do about it. A missing right is kept for the end, so that all are reported at once.
func (r *reader) explain(verb string, resource schema.GroupResource, err error) error {
	switch {
	case apierrors.IsForbidden(err):
		r.missing = append(r.missing, verb+" "+resource.String())
		return nil
	case apierrors.IsUnauthorized(err):
		return fmt.Errorf("the API server at %s refuses the credentials of the kubeconfig: renew them", r.server)
	case apierrors.IsNotFound(err):
		return fmt.Errorf("the API server at %s doesn't serve %s: apply the CRDs of KubeFed again (%w)", r.server, resource, err)
	case apierrors.IsResourceExpired(err), apierrors.IsGone(err):
		return fmt.Errorf("the %s at %s changed too much while they were read: run the command again", resource, r.server)
	}
	if request := (*url.Error)(nil); errors.As(err, &request) {
		return fmt.Errorf("the API server at %s can't be reached (%w): check the address in the kubeconfig, and the network", r.server, request.Err)
	}
	return fmt.Errorf("%s %s at %s: %w", verb, resource, r.server, err)
}
