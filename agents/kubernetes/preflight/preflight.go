// Package preflight connects to a cluster as the user who wants to install Pentad. It checks that user's rights, and reads the cluster's keys.
package preflight

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	authorization "k8s.io/client-go/kubernetes/typed/authorization/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

// Access is a user's access to an API server.
type Access struct {
	URL     string
	HTTP    *http.Client
	reviews *authorization.AuthorizationV1Client
}

// Open reads a kubeconfig. An empty argument has the default of kubectl. Unlike kubectl, Open never uses the credentials of its own pod.
func Open(kubeconfig, contextName string) (*Access, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath, rules.MigrationRules = kubeconfig, nil
	if err := yamlfile.CheckFiles(rules.GetLoadingPrecedence()...); err != nil {
		return nil, err
	}

	file, err := rules.Load()
	if err != nil {
		return nil, err
	}
	config, err := clientcmd.NewDefaultClientConfig(*file, &clientcmd.ConfigOverrides{CurrentContext: contextName}).ClientConfig()
	if err != nil {
		return nil, err
	}
	config.QPS = -1
	base, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	a := &Access{URL: strings.TrimSuffix(base.String(), "/")}
	if a.HTTP, err = rest.HTTPClientFor(config); err != nil {
		return nil, err
	}
	a.reviews, err = authorization.NewForConfigAndClient(config, a.HTTP)
	return a, err
}

// DeniedRights lists the rights that the user lacks to install Pentad. The API server stores no review.
func (a *Access) DeniedRights(ctx context.Context) (denied []string, _ error) {
	rights, err := neededRights()
	if err != nil {
		return nil, err
	}
	for _, right := range rights {
		review, err := a.reviews.SelfSubjectAccessReviews().Create(ctx, &authorizationv1.SelfSubjectAccessReview{
			Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &right},
		}, metav1.CreateOptions{})
		if err != nil {
			return nil, err
		}
		if !review.Status.Allowed {
			denied = append(denied, right.Verb+" "+right.Resource)
		}
	}
	return denied, nil
}

// neededRights derives the rights to install Pentad from a sample of its manifest.
func neededRights() (all []authorizationv1.ResourceAttributes, _ error) {
	text, err := manifest.Join(manifest.Config{
		Cluster: "sample", Place: process.Place{Region: "sample", Center: "sample"}, Image: "sample", Imports: true,
		Servers: []manifest.Server{{Name: "sample", GRPC: "sample:7401"}}, Tokens: manifest.Tokens{Agent: "sample"},
	})
	if err != nil {
		return nil, err
	}

	documents, err := yamlfile.Default().Documents(text)
	if err != nil {
		return nil, fmt.Errorf("read the manifest: %w", err)
	}

	for _, document := range documents {
		var object metav1.PartialObjectMetadata
		if err := json.Unmarshal(document.JSON, &object); err != nil {
			return nil, fmt.Errorf("read the manifest: %w", err)
		}
		verbs := []string{"get", "create", "patch"}
		if strings.HasSuffix(object.Kind, "Role") {
			verbs = append(verbs, "escalate", "bind")
		}
		resource, _ := meta.UnsafeGuessKindToResource(object.GroupVersionKind())
		for _, verb := range verbs {
			right := authorizationv1.ResourceAttributes{Verb: verb, Group: resource.Group, Resource: resource.Resource, Namespace: object.Namespace}
			if object.Kind != "" && !slices.Contains(all, right) {
				all = append(all, right)
			}
		}
	}
	return all, nil
}
