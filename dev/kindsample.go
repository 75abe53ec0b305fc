package dev

import (
	"bytes"
	"context"
	"embed"
	"fmt"
	"os"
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
			app, err := s.writeApplication(name)
			if err != nil {
				return err
			}
			if err := until(ctx, waiting, func(ctx context.Context) error { return deploy(ctx, c, app) }); err != nil {
				return err
			}
		}
		return process.ReplaceFile(deployed, nil, 0o644)
	})
}

// deploy applies an Application, and returns an error unless it is ready.
func deploy(ctx context.Context, c *client.Client, app *v1alpha1.Application) error {
	// With kubectl's field manager, the user can apply the edited file without conflicts.
	app, err := c.Applications().Apply(ctx, app, metav1.ApplyOptions{FieldManager: "kubectl", Force: true})
	if err != nil {
		return err
	}
	if app.Status.ObservedGeneration != app.Generation || !meta.IsStatusConditionTrue(app.Status.Conditions, v1alpha1.ConditionReady) {
		return fmt.Errorf("application %s: %s", app.Name, app.Status.Message)
	}
	return nil
}

func (s *Site) writeApplication(name string) (*v1alpha1.Application, error) {
	name += ".yaml"
	source, err := template.New(name).Funcs(template.FuncMap{"bootstrap": podBootstrap}).ParseFS(applications, "applications/"+name)
	if err != nil {
		return nil, err
	}
	var clusters []Spec
	for _, m := range s.members {
		clusters = append(clusters, m.spec)
	}
	var text bytes.Buffer
	if err := source.Execute(&text, map[string]any{"Image": s.image.name, "Clusters": clusters}); err != nil {
		return nil, err
	}
	app := &v1alpha1.Application{}
	if err := yamlfile.Default().UnmarshalStrict(text.Bytes(), app); err != nil {
		return nil, err
	}
	return app, process.ReplaceFile(s.path(name), text.Bytes(), 0o644)
}

// podBootstrap returns the xDS bootstrap of a cluster's caller.
func podBootstrap(cluster Spec) ([]byte, error) {
	return bootstrap.GRPC(bootstrap.Config{
		Node: "caller-" + cluster.Center, Region: cluster.Region, Center: cluster.Center,
		Relays:       []string{fmt.Sprintf("%s.%s.svc:%d", manifest.DataPlanes, manifest.Namespace, manifest.RelayPort)},
		Certificates: &bootstrap.Certificates{Certificate: "/identity/tls.crt", Key: "/identity/tls.key", CA: "/identity/ca.crt"},
	})
}
