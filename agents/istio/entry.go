package istio

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/agents/kubernetes"
)

const (
	// namePrefix begins the name of each ServiceEntry that agents write.
	namePrefix = "pentad-"
	// clustersAnnotation lists the clusters that export the service, separated by commas.
	clustersAnnotation = "pentad.dev/clusters"
	// clusterLabel is the label of an endpoint with its cluster.
	clusterLabel = "pentad.dev/cluster"
)

// resource is served by Istio 1.22 and later.
var resource = schema.GroupVersionResource{Group: "networking.istio.io", Version: "v1", Resource: "serviceentries"}

// entry has the fields of a ServiceEntry that agents write. Patches leave its other fields as they are.
type entry struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              spec `json:"spec"`
}

type spec struct {
	Hosts      []string   `json:"hosts"`
	Addresses  []string   `json:"addresses"`
	Location   string     `json:"location"`
	Resolution string     `json:"resolution"`
	Ports      []port     `json:"ports"`
	Endpoints  []endpoint `json:"endpoints,omitempty"`
}

type port struct {
	Name     string `json:"name"`
	Number   int64  `json:"number"`
	Protocol string `json:"protocol,omitempty"`
}

type endpoint struct {
	Address  string            `json:"address"`
	Ports    map[string]int64  `json:"ports"`
	Labels   map[string]string `json:"labels"`
	Locality string            `json:"locality"`
	Weight   int64             `json:"weight"`
}

// ours reports whether an agent wrote the entry.
func (e *entry) ours() bool { return e.Annotations[imports.ManagedBy] == kubernetes.Manager }

// service returns the import that the entry's name belongs to: pentad-SERVICE or pentad-SERVICE.PORT.
func (e *entry) service() (at cache.ObjectName, ok bool) {
	name, ok := strings.CutPrefix(e.Name, namePrefix)
	name, _, _ = strings.Cut(name, ".")
	return cache.NewObjectName(e.Namespace, name), ok
}

// newEntries returns the entries for the ports of a service, without addresses, owners and annotations. Istio sends the calls for every
// port of an entry to all of its endpoints, so only ports with the same endpoints share one.
func newEntries(at cache.ObjectName, pools []pool) (all []*entry) {
	var firsts []pool
	for _, p := range pools {
		i := slices.IndexFunc(firsts, p.sameInstances)
		if i < 0 {
			e := newEntry(at, p.targets)
			if i = len(all); i > 0 {
				e.Name += "." + p.Name
			}
			all, firsts = append(all, e), append(firsts, p)
		}
		s := &all[i].Spec
		s.Ports = append(s.Ports, p.port)
		for j, t := range p.targets {
			s.Endpoints[j].Ports[p.Name] = t.port
		}
	}
	return all
}

// newEntry returns an entry without ports.
func newEntry(at cache.ObjectName, targets []target) *entry {
	e := &entry{
		TypeMeta:   metav1.TypeMeta{APIVersion: resource.GroupVersion().String(), Kind: "ServiceEntry"},
		ObjectMeta: metav1.ObjectMeta{Namespace: at.Namespace, Name: namePrefix + at.Name},
		Spec:       spec{Hosts: []string{at.Name + "." + at.Namespace + ".svc.clusterset.local"}, Location: "MESH_EXTERNAL", Resolution: "STATIC"},
	}
	for _, t := range targets {
		e.Spec.Endpoints = append(e.Spec.Endpoints, endpoint{
			Address: t.address, Ports: map[string]int64{}, Labels: map[string]string{clusterLabel: t.cluster}, Locality: t.locality, Weight: t.weight,
		})
	}
	return e
}

// pools returns the ports of an entry with their endpoints in some clusters.
func (e *entry) pools(clusters []string) (all []pool) {
	for _, port := range e.Spec.Ports {
		p := pool{port: port}
		for _, to := range e.Spec.Endpoints {
			if cluster := to.Labels[clusterLabel]; slices.Contains(clusters, cluster) {
				p.targets = append(p.targets, target{instance{to.Address, cluster, to.Locality, to.Weight}, to.Ports[port.Name]})
			}
		}
		all = append(all, p)
	}
	return all
}
