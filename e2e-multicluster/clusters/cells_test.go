//go:build linux && e2e

package clusters

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/drill/evidence"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/e2e-multicluster/estate"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/processes"
	"pentad.dev/pentad/unitization/guard"
)

const examples = "../../docs/examples/"

// shopNamespace is what an administrator creates in each cluster. The test reads the claim, also after its cluster has died.
const shopNamespace = `
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: pentad-deployer, namespace: shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
subjects: [{kind: ServiceAccount, name: pentad-deployer, namespace: shop}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: records, namespace: shop}
spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}
`

// ordersInCells names no unit and no cluster. Its ConfigMap has a file for each cell.
const ordersInCells = `
apiVersion: v1
kind: ServiceAccount
metadata: {name: orders, namespace: shop}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: orders, namespace: shop}
data: %[1]s
---
apiVersion: v1
kind: Service
metadata: {name: orders, namespace: shop}
spec:
  selector: {app: orders}
  ports: [{name: grpc, port: 9000}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders, namespace: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      serviceAccountName: orders
      initContainers:
      - name: identity
        image: %[2]s
        command: [/pentad, certs, pod, --cluster, CLUSTER, --name, "cell/$(PENTAD_CELL)", --out-dir, /identity]
        volumeMounts:
        - {name: identity, mountPath: /identity}
        - {name: pentad-token, mountPath: /var/run/secrets/pentad}
        - {name: pentad-ca, mountPath: /etc/pentad}
      containers:
      - name: orders
        image: %[2]s
        command: [/pentad, sample, --config, "/etc/orders/$(PENTAD_CELL).json"]
        readinessProbe: {httpGet: {port: 15000, path: /readyz}, timeoutSeconds: 10}
        volumeMounts:
        - {name: identity, mountPath: /identity}
        - {name: config, mountPath: /etc/orders}
        - {name: records, mountPath: /records}
      volumes:
      - name: pentad-token
        projected: {sources: [{serviceAccountToken: {audience: CLUSTER, path: token}}]}
      - {name: pentad-ca, configMap: {name: pentad-ca}}
      - {name: identity, emptyDir: {medium: Memory}}
      - {name: config, configMap: {name: orders}}
      - {name: records, persistentVolumeClaim: {claimName: records}}
`

const overrideOfCluster = `
- in: {names: [%[1]s]}
  target: {kind: Deployment, name: orders}
  patch:
  - {op: replace, path: /spec/template/spec/initContainers/0/command/4, value: %[1]s}
  - {op: replace, path: /spec/template/spec/volumes/0/projected/sources/0/serviceAccountToken/audience, value: pentad/%[1]s}`

const writerContainer = `
      - name: client
        image: ` + pentadImage + `
        command: [/pentad, load, --config, /etc/bootstrap/load.json]
        env: [{name: GRPC_XDS_BOOTSTRAP, value: /etc/bootstrap/bootstrap.json}]
        readinessProbe: {httpGet: {port: 15000, path: /readyz}, timeoutSeconds: 10}
        volumeMounts:
        - {name: identity, mountPath: /identity}
        - {name: bootstrap, mountPath: /etc/bootstrap}
        - {name: records, mountPath: /records}`

// writers are the clusters with a client. The first one is in the region that fails.
var writers = []string{"hz-a", "sz-a"}

// cells is the estate of docs/examples, with its workloads in Kubernetes.
type cells struct {
	*deploying
	network  *processes.Provider
	users    *v1alpha1.Unitization
	stores   []sample.StoreConfig
	machines map[string]*storeMachine
	// records follow the clients' files, and requests has what they have returned.
	records  []*record.Follower
	requests []record.Request
	history  oracle.UnitHistory
}

// TestCells applies the files in docs/examples as they are. One Application runs the sample's service orders in the twelve cells of five
// Kubernetes clusters. Clients write to all shards while a region is left as planned, cut off and killed, and the drill's oracle judges.
func TestCells(t *testing.T) {
	places := estate.Places()
	slices.Reverse(places) // commands go to the first server, which must survive
	c := &cells{deploying: deploy(t, len(places), places...)}
	var ok bool
	if c.network, ok = c.Provider.(*processes.Provider); !ok {
		t.Skip("only clusters of processes can be cut off")
	}

	c.hub("", "apply --server-side --force-conflicts -f "+examples+"centers.yaml -f "+examples+"stores.yaml -f "+examples+"users.yaml")
	var err error
	c.users, err = c.api.Unitizations().Get(c.within(), "users", metav1.GetOptions{})
	c.must(err)
	c.stores, c.machines = c.startStores()
	stopWatching := c.watchMaps()

	c.deployOrders()
	c.startWriters()
	c.step("steady", c.steady)
	c.step("planned", c.leaveAsPlanned)
	c.step("cut", c.cutRegion)
	c.step("killed", c.killRegion)

	stopWatching()
	c.judge()
}

// watchMaps records the ownership maps until stop is called.
func (c *cells) watchMaps() (stop func()) {
	ctx, cancel := context.WithCancel(c.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		evidence.WatchMaps(ctx, c.api, func(m oracle.OwnershipMap) { c.history.Maps = append(c.history.Maps, m) })
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

func (c *cells) encode(value any) string {
	text, err := json.Marshal(value)
	c.must(err)
	return string(text)
}

// deployOrders allows one cluster's pods their cells only after they were refused.
func (c *cells) deployOrders() {
	const (
		late    = "sz-a"
		exports = `{"spec":{"exports":{"namespaceSelector":{"matchExpressions":null,"matchLabels":{"kubernetes.io/metadata.name":"shop"}}}}}`
		allow   = `{"spec":{"workloads":[{"namespace":"shop","serviceAccount":"orders","unitizations":["users"]}]}}`
	)
	spec := "placement: {unitization: users}\nperCell: true\noverrides:"
	for _, cluster := range c.clusters {
		name := cluster.Name()
		c.must(cluster.Apply(c.within(), shopNamespace))
		c.hub("", "patch cluster "+name+" --type merge -p "+exports)
		if name != late {
			c.hub("", "patch cluster "+name+" --type merge -p "+allow)
		}
		spec += fmt.Sprintf(overrideOfCluster, name)
	}

	c.declare("orders", spec)
	c.release("orders", fmt.Sprintf(ordersInCells, c.encode(c.cellFiles()), pentadImage))
	c.matches(`add \{namespace: shop, serviceAccount: orders, unitizations: \[users\]\} to spec.workloads of Cluster `+late,
		func(context.Context) (string, error) {
			return c.kubectl(c.cluster(late).Kubeconfig(), "", "logs", "-n", "shop", "-l", v1alpha1.LabelUnit+"=rz02", "-c", "identity")
		})

	c.hub("", "patch cluster "+late+" --type merge -p "+allow)
	c.wait("orders")
	c.Log(c.pentad("app show orders"))
}

// cellFiles returns the sample's configuration for each cell.
func (c *cells) cellFiles() map[string]string {
	files := map[string]string{}
	for _, unit := range c.users.Spec.Units {
		for _, cell := range unit.Cells {
			name := unit.Name + "." + cell.Center
			files[name+".json"] = c.encode(sample.ServerConfig{
				Name:      "orders-" + name,
				Place:     c.Server(cell.Center).Place,
				Listen:    sample.Listen{Admin: "0.0.0.0:15000"},
				Cluster:   cell.Center,
				Namespace: "shop",
				Records:   "/records",
				Relays:    []sample.Peer{{Name: "relays", GRPC: relayService}},
				Stores:    c.stores,
				Instances: []sample.Instance{{
					Name: "orders-" + name, Service: "orders", Listen: "0.0.0.0:9000",
					Unit: unit.Name, Cell: name, Store: unit.Store, Certificates: podFiles,
				}},
			})
		}
	}
	return files
}

// claim returns the directory of the claim records in a namespace of a cluster.
func (c *cells) claim(cluster, namespace string) string {
	return filepath.Join(c.cluster(cluster).Cluster.(*processes.Cluster).Logs(), "claims", namespace, "records")
}

// startWriters starts clients that together write to each shard every five seconds.
func (c *cells) startWriters() {
	for i, cluster := range writers {
		place, shards := c.Server(cluster).Place, int(c.users.Spec.Shards)
		load := sample.LoadConfig{
			Name:         "writer-" + cluster,
			Place:        place,
			Listen:       sample.Listen{Admin: "0.0.0.0:15000"},
			Services:     []string{"orders"},
			Namespace:    "shop",
			Rate:         1,
			Deadline:     &metav1.Duration{Duration: callTimeout},
			Records:      "/records",
			Relays:       []sample.Peer{{Name: "relays", GRPC: relayService}},
			Certificates: podFiles,
			Writes: []sample.Writes{{
				Service: "orders", Unitization: "users", Shards: shards, Header: c.users.Spec.Key.Header,
				First: float64(i * shards / len(writers)), Rate: 0.1,
			}},
		}
		files := map[string]string{"load.json": c.encode(load), "bootstrap.json": c.bootstrap(load.Name, place, relayService, podFiles)}
		pods := certified(cluster, "writer", writerContainer, files) + "      - {name: records, persistentVolumeClaim: {claimName: records}}\n"
		c.must(c.cluster(cluster).Apply(c.within(), pods))

		records := record.Follow(c.claim(cluster, "default"))
		c.Cleanup(func() { c.must(records.Close()) })
		c.records = append(c.records, records)
	}

	for _, cluster := range writers {
		c.must(c.cluster(cluster).WaitDeployment(c.within(), "default", "writer-client"))
	}
}

// readRequests adds the requests that have ended since the last call.
func (c *cells) readRequests() {
	for _, records := range c.records {
		readers, err := records.Readers()
		c.must(err)
		for _, reader := range readers {
			ended, _, err := reader.Next()
			c.must(err)
			c.requests = append(c.requests, ended...)
		}
	}
}

// everyShardIsWritten waits until each shard has taken a new write. None of these may be taken in the centers that were left.
func (c *cells) everyShardIsWritten(left ...string) {
	c.Helper()
	from := record.Now()
	c.must(kube.Until(c.within(), func() error {
		c.readRequests()
		written, failure := map[int]bool{}, ""
		for _, r := range c.requests {
			switch {
			case r.WriteID == "" || r.Start < from:
			case !r.OK():
				failure = r.Error
			case slices.Contains(left, r.Center):
				c.Fatalf("cell %s has taken write %s after its center was left", r.Cell, r.WriteID)
			default:
				written[r.Shard] = true
			}
		}
		if len(written) < int(c.users.Spec.Shards) {
			return fmt.Errorf("only %d shards have taken a write; the last failure: %s", len(written), failure)
		}
		return nil
	}))
}

// steady checks that each pod is in its own cell only.
func (c *cells) steady() {
	var want []string
	for file := range c.cellFiles() {
		want = append(want, strings.TrimSuffix(file, ".json"))
	}
	slices.Sort(want)
	c.must(kube.Until(c.within(), func() error { return c.hasOnePodIn(want) }))
	c.Log(c.pentad("service show orders.shop"))

	c.everyShardIsWritten()
	for _, cluster := range c.clusters {
		journals, err := record.ReadJournals(c.claim(cluster.Name(), "shop"))
		c.must(err)
		for name, entries := range journals {
			if slices.ContainsFunc(entries, func(e record.Entry) bool { return e.What == record.Refused && e.Reason == string(guard.WrongCell) }) {
				c.Errorf("%s got a call for another cell", name)
			}
		}
	}

	// A pod without its label is replaced, because its Deployment selects by the unit. But the Service still selects it.
	pod := strings.TrimSpace(c.member("sh-b", "", "get -n shop pods -o name -l "+v1alpha1.LabelUnit+"=rz03"))
	c.member("sh-b", "", "label -n shop "+pod+" "+v1alpha1.LabelUnit+"-")
	c.prints("status", "service orders.shop: endpoints in sh-b have no unit")
	c.member("sh-b", "", "label -n shop "+pod+" "+v1alpha1.LabelUnit+"=rz01")
	c.prints("service show orders.shop", `their unit has no cell in their cluster \(rz01 in sh-b\)`)
	c.member("sh-b", "", "delete -n shop "+pod)
	c.must(kube.Until(c.within(), func() error { return c.hasOnePodIn(want) }))
}

// hasOnePodIn returns an error unless the service has one ready endpoint in each of these cells, and no problem.
func (c *cells) hasOnePodIn(want []string) error {
	service, err := c.api.Service(c.Context(), "orders.shop", client.Page{})
	if err != nil {
		return err
	}

	var got []string
	for _, e := range service.Endpoints {
		if e.State == answers.Ready {
			got = append(got, e.Unit+"."+e.Center)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) || len(service.Problems) > 0 {
		return fmt.Errorf("got ready endpoints in %v and the problems %v, want one in each of %v", got, service.Problems, want)
	}
	return nil
}

// switchOver applies the Switchover in an example, approves it once the prechecks allow that, and waits for its end.
func (c *cells) switchOver(name, file string) {
	c.Helper()
	c.hub("", "apply -f "+examples+file)
	status := func() (*v1alpha1.SwitchoverStatus, error) {
		s, err := c.api.Switchovers().Get(c.Context(), name, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		return &s.Status, nil
	}
	defer func() {
		out, _ := c.tryPentad("", "switchover explain "+name)
		c.Log(out)
		c.hub("", "delete switchover "+name)
	}()

	c.must(estate.Until(c.within(), "the approval", func(context.Context) error {
		s, err := status()
		if err != nil {
			return err
		}
		if _, err = c.tryPentad("", "switchover approve "+name+" --plan-hash "+s.PlanHash); err != nil {
			time.Sleep(time.Second) // each attempt starts a process
		}
		return err
	}))
	c.must(kube.Until(c.within(), func() error {
		s, err := status()
		if err == nil && s.Phase != v1alpha1.PhaseDone {
			err = fmt.Errorf("switchover %s is %s", name, s.Phase)
		}
		return err
	}))
}

func (c *cells) returnToBaseline() {
	c.switchOver("to-the-baseline", "baseline.yaml")
	c.everyShardIsWritten("sz-a")
}

func (c *cells) leaveAsPlanned() {
	c.switchOver("evacuate-hangzhou", "evacuate-hangzhou.yaml")
	c.everyShardIsWritten(hangzhou...)
	c.returnToBaseline()
}

// cutRegion cuts the region off, while its guards, primaries and client go on.
func (c *cells) cutRegion() {
	host := func(center string) netip.Prefix { return netip.PrefixFrom(c.Server(center).Host.Address, 32) }
	for _, inside := range hangzhou {
		for _, cluster := range c.clusters {
			outside := cluster.Name()
			if slices.Contains(hangzhou, outside) {
				continue
			}
			c.must(c.Split([]*estate.Server{c.Server(inside)}, []*estate.Server{c.Server(outside)}))
			c.must(c.network.Cut(c.within(), inside, outside))
			c.must(c.network.CutFrom(inside, host(outside)))
			c.must(c.network.CutFrom(outside, host(inside)))
		}
	}
	c.loseRegion()

	c.must(c.Net.Heal())
	c.must(c.network.Heal(c.within()))
	c.must(c.Settled(c.within()))
	c.returnToBaseline()
}

func (c *cells) killRegion() {
	for _, center := range hangzhou {
		c.must(c.cluster(center).Kill(c.within()))
		c.machines[center].kill()
		c.Server(center).Kill()
	}
	c.loseRegion()
}

func (c *cells) loseRegion() {
	_, err := c.Leader(c.within(), c.Server(hangzhou[0]), c.Server(hangzhou[1]))
	c.must(err)
	c.switchOver("hangzhou-is-lost", "disaster.yaml")
	c.everyShardIsWritten(hangzhou...)
}

// judge stops the stores, and lets the oracle compare the records of clients, guards and stores.
func (c *cells) judge() {
	history := &c.history
	stores, err := c.api.Stores().List(c.within(), metav1.ListOptions{})
	c.must(err)
	history.Primaries = map[string]string{}
	for _, s := range stores.Items {
		history.Primaries[s.Name] = s.Status.Primary
	}

	c.readRequests() // before the logs, which must have all of these writes
	evidence.AddOrders(history, c.requests)
	for center, m := range c.machines {
		m.kill()
		for _, l := range m.ledgers {
			c.must(evidence.AddMember(history, "users", center, l))
		}
		c.must(evidence.AddGuards(history, c.claim(center, "shop")))
	}
	if len(history.Admitted) == 0 || len(history.Stored) == 0 {
		c.Errorf("the guards have recorded %d writes, and the stores %d", len(history.Admitted), len(history.Stored))
	}

	invariants := []string{oracle.RuleWritten, oracle.RuleOneWriter, oracle.RuleGuards}
	for _, f := range oracle.Judge(oracle.History{Units: history}, oracle.Bounds{}).Findings {
		if !slices.Contains(invariants, f.Rule) {
			continue
		}
		c.Logf("%s: %s", f.Rule, f.Measured)
		if !f.Pass {
			c.Errorf("%s: %d violations, such as %q", f.Rule, f.Violations, f.Examples)
		}
	}
}
