package dev

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/sample/webshop"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/ops/charts"
	"pentad.dev/pentad/process"
)

const (
	storeNamespace = "databases"
	// shopDatabase is the name of the sample's database, and of its owner.
	shopDatabase = "shop"
)

// kindStores are the Stores in applications/units.yaml. The first primary of each is in the cluster with the same index, and each cluster
// has a member of both. So the loss of a region leaves a primary and a standby.
var kindStores = []string{"orders-rz01", "orders-rz02"}

// storeBasics has what the chart and the application expect in a cluster. The arguments are the passwords of the keeper and the owner.
const storeBasics = `
apiVersion: v1
kind: Namespace
metadata: {name: databases, labels: {pod-security.kubernetes.io/enforce: restricted}}
---
apiVersion: v1
kind: Secret
metadata: {name: passwords, namespace: databases}
stringData: {keeper: %[1]q, owner: %[2]q}
---
apiVersion: v1
kind: Secret
metadata: {name: orders, namespace: shop}
stringData: {password: %[2]q}
`

// storeAddress returns the external address of a store's Service in a cluster. All nodes route it there, and no pod gets it.
func (m member) storeAddress(store string) string {
	address := m.Pods().Addr().As4()
	address[2], address[3] = 255, byte(1+slices.Index(kindStores, store))
	return netip.AddrFrom4(address).String()
}

func (s *Site) firstPrimary(store string) member { return s.members[slices.Index(kindStores, store)] }

// renderStore renders the chart pentad-store for one member.
func (s *Site) renderStore(store string, at member) (charts.Member, error) {
	var all []any
	for _, m := range s.members {
		all = append(all, charts.Values{"center": m.spec.Center, "cluster": m.spec.Name, "host": m.storeAddress(store)})
	}

	repository, tag := s.image.name, "latest"
	if i := strings.LastIndex(repository, ":"); i > strings.LastIndex(repository, "/") {
		repository, tag = repository[:i], repository[i+1:]
	}

	return charts.RenderStore(storeNamespace, charts.Values{
		"store":    store,
		"members":  all,
		"center":   at.spec.Center,
		"primary":  s.firstPrimary(store).spec.Center,
		"secret":   "passwords",
		"database": shopDatabase,
		"image":    charts.Values{"repository": repository, "tag": tag},
		"postgres": charts.Values{
			"image":      s.cfg.Kind.postgresImage(),
			"parameters": charts.Values{"wal_keep_size": "256MB", "shared_buffers": "32MB"},
		},
		"storage": charts.Values{"size": "1Gi"},
		"service": charts.Values{"externalIPs": []string{at.storeAddress(store)}},
	})
}

// password returns a password that the data directory keeps.
func (s *Site) password(role string) (string, error) {
	path := s.path(kindDir, role+".password")
	stored, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		stored = []byte(rand.Text())
		err = process.ReplaceFile(path, stored, 0o600)
	}
	return string(stored), err
}

// installStores installs a cluster's members, and lets them and the application get their certificates. A member in a new cluster copies
// its primary.
func (s *Site) installStores(ctx context.Context, c *client.Client, m member) error {
	keeper, keeperErr := s.password("keeper")
	owner, ownerErr := s.password("owner")
	if err := errors.Join(keeperErr, ownerErr); err != nil {
		return err
	}

	objects := fmt.Sprintf(storeBasics, keeper, owner)
	workloads := []v1alpha1.ClusterWorkload{{Namespace: sampleNamespace, ServiceAccount: "orders", Unitizations: []string{"users"}}}
	for _, store := range kindStores {
		rendered, err := s.renderStore(store, m)
		if err != nil {
			return err
		}
		var workload v1alpha1.ClusterWorkload
		if err := yamlfile.Default().UnmarshalStrict([]byte(rendered.Workload), &workload); err != nil {
			return err
		}
		objects += "\n---\n" + rendered.Objects
		workloads = append(workloads, workload)
	}

	if err := allowWorkloads(ctx, c, m.spec.Name, workloads); err != nil {
		return err
	}
	_, err := m.Kubectl(ctx, []byte(objects), "apply", "--filename=-")
	return err
}

// allowWorkloads adds the entries that a Cluster lacks, and keeps those of the user.
func allowWorkloads(ctx context.Context, c *client.Client, name string, workloads []v1alpha1.ClusterWorkload) error {
	cluster, err := c.Clusters().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}

	for _, wanted := range workloads {
		if !slices.ContainsFunc(cluster.Spec.Workloads, func(w v1alpha1.ClusterWorkload) bool {
			return w.Namespace == wanted.Namespace && w.ServiceAccount == wanted.ServiceAccount
		}) {
			cluster.Spec.Workloads = append(cluster.Spec.Workloads, wanted)
		}
	}
	_, err = c.Clusters().Update(ctx, cluster, metav1.UpdateOptions{FieldManager: fieldManager})
	return err
}

// haveVolumes reports whether any cluster has a volume of a database.
func (all members) haveVolumes(ctx context.Context) (bool, error) {
	for _, m := range all {
		claims, err := m.Kubectl(ctx, nil, "get", "persistentvolumeclaims", "--namespace", storeNamespace, "--output=name")
		if err != nil || claims != "" {
			return claims != "", err
		}
	}
	return false, nil
}

// inStore runs a command beside a cluster's member of a store.
func (m member) inStore(ctx context.Context, store, input string, command ...string) error {
	args := []string{"exec", "--stdin", "--namespace", storeNamespace, "--container=postgres", store + "-0", "--"}
	_, err := m.Kubectl(ctx, []byte(input), append(args, command...)...)
	return err
}

// createStore takes a new store from any state to one with an open primary, a standby and the application's tables.
func (s *Site) createStore(ctx context.Context, c *client.Client, store string) error {
	primary := s.firstPrimary(store)
	if err := primary.podRuns(ctx, storeNamespace, store+"-0"); err != nil {
		return err
	}
	if err := primary.inStore(ctx, store, "", "sh", "-c", `test -e "$PGDATA" || sh /etc/pentad-store/initialize`); err != nil {
		return err
	}

	rendered, err := s.renderStore(store, primary)
	if err != nil {
		return err
	}
	if _, err := declareAll(ctx, c, []byte(rendered.Store)); err != nil {
		return err
	}

	// The commit waits for a standby, so the command has a time limit.
	err = primary.inStore(ctx, store, webshop.Schema,
		"timeout", "20", "psql", "--username", shopDatabase, "--quiet", "--set=ON_ERROR_STOP=1", "--single-transaction", "--file=-")
	if err != nil {
		return fmt.Errorf("store %s takes no writes yet (see pentad store show %[1]s)\n%w", store, err)
	}
	return nil
}

// podRuns returns an error with the reason unless a pod's first container runs.
func (m member) podRuns(ctx context.Context, namespace, pod string) error {
	const reason = "--output=jsonpath={.status.phase} {.status.containerStatuses[0].state.waiting['reason', 'message']}"
	state, err := m.Kubectl(ctx, nil, "get", "pod", pod, "--namespace", namespace, reason)
	if state = strings.TrimSpace(state); err == nil && state != "Running" {
		err = fmt.Errorf("pod %s in %s: %s", pod, m.spec.Name, state)
	}
	return err
}
