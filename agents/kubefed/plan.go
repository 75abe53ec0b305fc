package kubefed

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/process"
)

// maxExports is how many namespaces one command names. More may not fit into an argument.
const maxExports = 1000

// Placeholders in commands that a person must complete. No object can have such a name.
const (
	unknownCenter = "CENTER"
	unknownMember = "MEMBER"
)

// Plan says how the clusters of a KubeFed host join an estate, and what of KubeFed's work remains.
type Plan struct {
	Clusters []Member `json:"clusters"`
	// NotConverted has the types of objects that joining doesn't take over.
	NotConverted []Remaining `json:"notConverted"`
	// Keep is the command after which KubeFed leaves the copies in the clusters alone when its own objects are deleted.
	Keep []string `json:"keep,omitempty"`
}

// Member is a cluster that is to join.
type Member struct {
	Name              string   `json:"name"`
	APIEndpoint       string   `json:"apiEndpoint,omitempty"`
	KubernetesVersion string   `json:"kubernetesVersion,omitempty"`
	Region            string   `json:"region,omitempty"`
	Zones             []string `json:"zones,omitempty"`
	// Center is empty if it isn't known. If CenterGuessed is set, it is the name of the cluster's zone.
	Center        string `json:"center,omitempty"`
	CenterGuessed bool   `json:"centerGuessed,omitempty"`
	// Exports are the namespaces in which KubeFed places Services in this cluster.
	Exports []string `json:"exports,omitempty"`
	// Context is the one for this cluster in the host's kubeconfig.
	Context string `json:"context,omitempty"`
	// Open says what must be decided or repaired before the commands can be run.
	Open []string `json:"open,omitempty"`
	// Join is the command that prints the cluster's manifest, and Apply the one that reads it. CENTER and MEMBER stand for what isn't
	// known.
	Join  []string `json:"join"`
	Apply []string `json:"apply"`
}

// NewPlan makes a plan from what a host says. The map centers has the Center of each cluster that needs no guess.
func NewPlan(host *Host, access *Access, centers map[string]string) (*Plan, error) {
	names := map[string]bool{}
	for i := range host.Clusters {
		names[host.Clusters[i].Metadata.Name] = true
	}
	for name := range centers {
		if !names[name] {
			return nil, process.Usagef("--center-of: KubeFed has no cluster %q, only %s", name, strings.Join(slices.Sorted(maps.Keys(names)), ", "))
		}
	}
	plan := &Plan{Clusters: []Member{}, NotConverted: remaining(host)}
	plan.Keep = keep(plan.NotConverted, access)
	exported, guesses := exports(host), centersByZone(host)
	for i := range host.Clusters {
		c := &host.Clusters[i]
		region, zones := c.place()
		m := Member{
			Name: c.Metadata.Name, APIEndpoint: serverOf(c.Spec.APIEndpoint), KubernetesVersion: c.Status.KubernetesVersion,
			Region: region, Zones: zones, Exports: exported[c.Metadata.Name], Center: centers[c.Metadata.Name],
		}
		if m.Center == "" && len(zones) == 1 {
			m.Center = guesses[zones[0]]
			m.CenterGuessed = m.Center != ""
		}
		m.complete(c, access, host.partial())
		plan.Clusters = append(plan.Clusters, m)
	}
	slices.SortFunc(plan.Clusters, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	return plan, nil
}

// Open returns the names of the clusters whose commands can't be run yet.
func (p *Plan) Open() (names []string) {
	for i := range p.Clusters {
		if len(p.Clusters[i].Open) > 0 {
			names = append(names, printable(p.Clusters[i].Name))
		}
	}
	return names
}

// complete finds the cluster's context, writes the commands, and says what is open. Partial is set if exports may be missing.
func (m *Member) complete(c *Cluster, access *Access, partial bool) {
	if wrong := validation.IsDNS1123Label(m.Name); len(wrong) > 0 {
		m.open("Pentad can't use the name %q: %s. Choose another one", m.Name, wrong[0])
	}
	if why := c.notReady(); why != "" {
		m.open("%s", why)
	}
	center := m.Center
	if center == "" {
		center = unknownCenter
		m.open("its center isn't known: give it with --center-of %s=%s", m.Name, unknownCenter)
	}
	m.Join = []string{"pentad", "cluster", "join", m.Name, "--center", center}
	if partial {
		m.open("KubeFed has more than %d FederatedServices or FederatedNamespaces, and only so many were read: check the namespaces of --export", MaxObjects)
	}
	switch {
	case len(m.Exports) > maxExports:
		m.open("%d namespaces are too many for --export: select them by a label, in spec.exports of the Cluster", len(m.Exports))
	case len(m.Exports) > 0:
		m.Join = append(m.Join, "--export", strings.Join(m.Exports, ","))
	}
	contexts, sure := contextsOf(&access.file, c)
	if len(contexts) != 1 {
		m.Apply = []string{"kubectl", "--kubeconfig", unknownMember, "apply", "-f", "-"}
		if len(contexts) == 0 {
			m.open("%s has no context for it: write a kubeconfig of the cluster in place of %s", access.Kubeconfig, unknownMember)
		} else {
			m.open("%s has several contexts for it: add --context with one of %s", access.Kubeconfig, strings.Join(contexts, ", "))
			m.Apply[2] = access.Kubeconfig
		}
		return
	}
	m.Context = contexts[0]
	m.Apply = []string{"kubectl", "--kubeconfig", access.Kubeconfig, "--context", m.Context, "apply", "-f", "-"}
	if !sure {
		m.open("the context %s has another API server than KubeFed's %s: check that it is the same cluster", m.Context, m.APIEndpoint)
	}
}

func (m *Member) open(format string, args ...any) {
	m.Open = append(m.Open, fmt.Sprintf(format, args...))
}
