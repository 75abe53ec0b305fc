package dev

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"text/template"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/xds-relay/bootstrap"
)

//go:embed applications
var applications embed.FS

const sampleNamespace = "shop"

// sampleRights lets Applications use the sample's namespace.
const sampleRights = `---
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: pentad-deployer, namespace: shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
subjects: [{kind: ServiceAccount, name: pentad-deployer, namespace: shop}]
`

// deploySample writes the sample's Applications into the data directory, and applies them. Once they have been ready, they belong to
// the user: a later start neither takes a release back, nor waits for a broken one.
func (s *Site) deploySample(ctx context.Context, c *client.Client) error {
	deployed := s.path(kindDir, "deployed")
	if _, err := os.Stat(deployed); err == nil {
		return nil
	}
	return step(s.cfg.Out, "deploying the sample", func(waiting func(error)) error {
		for _, name := range []string{"assets", "caller"} {
			if err := until(ctx, waiting, func(ctx context.Context) error { return s.deploy(ctx, c, name) }); err != nil {
				return err
			}
		}
		return process.ReplaceFile(deployed, nil, 0o644)
	})
}

// deploy writes files of the directory applications into the data directory, and applies them. It returns an error unless all their
// Applications are ready.
func (s *Site) deploy(ctx context.Context, c *client.Client, names ...string) error {
	var unready []error
	for _, name := range names {
		text, err := s.render(name + ".yaml")
		if err != nil {
			return err
		}
		if err := os.WriteFile(s.path(name+".yaml"), text, 0o644); err != nil {
			return err
		}
		objects, err := declareAll(ctx, c, text)
		if err != nil {
			return err
		}

		for _, object := range objects {
			if app, ok := object.(*v1alpha1.Application); ok && !isReady(app) {
				unready = append(unready, fmt.Errorf("application %s: %s", app.Name, app.Status.Message))
			}
		}
	}
	return errors.Join(unready...)
}

func isReady(app *v1alpha1.Application) bool {
	return app.Status.ObservedGeneration == app.Generation && meta.IsStatusConditionTrue(app.Status.Conditions, v1alpha1.ConditionReady)
}

// declareAll applies the objects of a YAML file, and returns them as the server has them.
func declareAll(ctx context.Context, c *client.Client, text []byte) ([]v1alpha1.Object, error) {
	objects, err := decodeAll(text)
	if err != nil {
		return nil, err
	}

	for i, object := range objects {
		// With kubectl's field manager, the user can apply the edited file without conflicts.
		objects[i], err = c.OfKind(v1alpha1.KindOf(object)).Apply(ctx, object, metav1.ApplyOptions{FieldManager: "kubectl", Force: true})
		if err != nil {
			return nil, err
		}
	}
	return objects, nil
}

func decodeAll(text []byte) (objects []v1alpha1.Object, err error) {
	documents, err := yamlfile.Default().Documents(text)
	if err != nil {
		return nil, err
	}

	for _, document := range documents {
		var head metav1.TypeMeta
		if err := json.Unmarshal(document.JSON, &head); err != nil {
			return nil, err
		}
		object := v1alpha1.New(head.Kind)
		if err := yamlfile.Default().UnmarshalStrict(document.JSON, object); err != nil {
			return nil, err
		}
		objects = append(objects, object)
	}
	return objects, nil
}

// render fills in a file of the directory applications.
func (s *Site) render(name string) ([]byte, error) {
	functions := template.FuncMap{"bootstrap": podBootstrap, "gatewayFiles": gatewayFiles}
	source, err := template.New(name).Funcs(functions).ParseFS(applications, "applications/"+name)
	if err != nil {
		return nil, err
	}

	var clusters []Spec
	for _, m := range s.members {
		clusters = append(clusters, m.spec)
	}
	var regions []string
	for _, store := range kindStores {
		regions = append(regions, s.firstPrimary(store).Region)
	}

	var text bytes.Buffer
	err = source.Execute(&text, map[string]any{
		"Image":       s.image.name,
		"EnvoyImage":  s.cfg.Kind.envoyImage(),
		"Clusters":    clusters,
		"Regions":     regions,
		"GatewayPort": gatewayPort,
	})
	return text.Bytes(), err
}

// podConfig describes a data plane in a pod that keeps its certificate in /identity.
func podConfig(name string, cluster Spec) bootstrap.Config {
	return bootstrap.Config{
		Node: name + "-" + cluster.Center, Region: cluster.Region, Center: cluster.Center,
		Relays:       []string{fmt.Sprintf("%s.%s.svc:%d", manifest.DataPlanes, manifest.Namespace, manifest.RelayPort)},
		Certificates: &bootstrap.Certificates{Certificate: "/identity/tls.crt", Key: "/identity/tls.key", CA: "/identity/ca.crt"},
	}
}

// podBootstrap returns the xDS bootstrap of a cluster's caller.
func podBootstrap(cluster Spec) ([]byte, error) { return bootstrap.GRPC(podConfig("caller", cluster)) }

// gatewayFiles returns the files that a cluster's gateway needs in /config, by name.
func gatewayFiles(cluster Spec) (map[string][]byte, error) {
	text, secrets, err := bootstrap.Gateway(bootstrap.GatewayConfig{
		Config:    podConfig("gateway", cluster),
		Listen:    "0.0.0.0:8080",
		Admin:     "127.0.0.1:15000",
		Secrets:   "/config",
		Plaintext: true,
	})

	files := map[string][]byte{"gateway.json": text}
	for name, content := range secrets {
		files[path.Base(name)] = content
	}
	return files, err
}
