package manifest

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/process"
)

// Names in the cluster.
const (
	// Namespace is the namespace of everything that runs for Pentad in a cluster.
	Namespace = "pentad-system"
	// Agent is the name of the agent's Deployment, ServiceAccount, Lease and Secret, and Relay that of the relays' StatefulSet,
	// ServiceAccount and headless Service.
	Agent, Relay = "pentad-agent", "pentad-relay"
	// DataPlanes is the name of the Service at which pods reach the relays that are ready.
	DataPlanes = "pentad-xds"
	// Authorities is the name of the ConfigMap with which the agent gives the estate's authorities to pods of every namespace.
	Authorities = "pentad-ca"
	// Prometheus is the name of the Secret in which the cluster's administrator may describe the agent's Prometheus, in prometheus.yaml.
	Prometheus = "pentad-prometheus"
	// Recovery is the name of the Secret with the addresses and credentials that the agent needs in a recovery, such as hooks.yaml.
	Recovery = "pentad-recovery"
	// Registries is the name of the Secret in which the cluster's administrator may give the agent credentials, in registries.yaml.
	Registries = "pentad-registries"
	// MonitoringLabel is the label of namespaces whose pods may read the admin pages. Its value is "true".
	MonitoringLabel = "pentad.dev/monitoring"
	// ClusterLabel has the name of the Cluster. It is not app.kubernetes.io/instance, by which Argo CD finds objects to prune.
	ClusterLabel = "pentad.dev/cluster"
)

// Ports of the agent and of the relays.
const (
	AgentAdminPort      = 7500
	AgentPodsPort       = 7501
	AgentMetricsAPIPort = 7502
	RelayPort           = 7601
	RelayAdminPort      = 7602
)

// relays is the number of relays: one is enough while the other is down.
const relays = 2

// Config says what one cluster's manifest holds.
type Config struct {
	// Cluster is the name of the Cluster.
	Cluster string
	// Place is where it is.
	process.Place
	// Image is the name of the container image.
	Image string
	// Servers are all federation servers.
	Servers []Server
	// Imports says that the agent may write the services of other clusters into this one.
	Imports bool
	// ServiceEntries says that it may write them as Istio's ServiceEntries.
	ServiceEntries bool
	// ImportNamespaces and ServiceEntryNamespaces select the namespaces in which it may write each. Nil selects all.
	ImportNamespaces, ServiceEntryNamespaces *metav1.LabelSelector
	// ExternalMetrics says that the agent serves the planned load of TrafficShifts to HorizontalPodAutoscalers.
	ExternalMetrics bool
	// Deploy says that the agent applies Applications, with the roles that are bound to Deployer.
	Deploy bool
	// NoProxy says that the agent may not pass on the requests of the users of Pentad's API.
	NoProxy bool
	// NoCRDs leaves out the CRDs of the Multi-Cluster Services API, because something else owns them.
	NoCRDs bool
	// OpenShift leaves the ids of user and group to the cluster, as OpenShift's restricted-v2 demands.
	OpenShift bool
	// CA has the estate's CA certificates in PEM. If it is set, the pods join with their ServiceAccount tokens instead of Tokens.
	CA string
	// Domain is the estate's trust domain. It is needed with CA.
	Domain string
	// Tokens are the files to join with. Those that are empty are left out.
	Tokens Tokens
}

// Server is a federation server, as agents and relays reach it.
type Server struct {
	Name string `json:"name"`
	process.Place
	GRPC string `json:"grpc"`
	// Join is where the server signs certificates, if it does. Set it only with Config.CA.
	Join string `json:"join,omitempty"`
}

// Tokens are the files from `pentad token create`.
type Tokens struct {
	Agent string
	// Relays has one for each of RelayNames, or none.
	Relays []string
}

// Validate returns an error that names every wrong field.
func (c Config) Validate() error {
	errs := []error{process.Required("cluster", c.Cluster), c.Place.Validate(), ValidateImage(c.Image)}
	if len(c.Servers) == 0 {
		errs = append(errs, errors.New("servers: must name at least one federation server"))
	}
	for i, s := range c.Servers {
		errs = append(errs, process.Required(fmt.Sprintf("servers[%d].name", i), s.Name), process.Address(fmt.Sprintf("servers[%d].grpc", i), s.GRPC))
	}
	if c.CA != "" {
		errs = append(errs, process.Required("domain", c.Domain))
	}
	if c.CA != "" && !slices.ContainsFunc(c.Servers, func(s Server) bool { return s.Join != "" }) {
		errs = append(errs, errors.New("servers: none has an address for joining: let a server sign (docs/guides/run/certificates.md)"))
	}
	for _, s := range []*metav1.LabelSelector{c.ImportNamespaces, c.ServiceEntryNamespaces} {
		if _, err := metav1.LabelSelectorAsSelector(s); err != nil {
			errs = append(errs, fmt.Errorf("namespaceSelector: %w", err))
		}
	}
	if n := len(c.Tokens.Relays); n != 0 && n != relays {
		errs = append(errs, fmt.Errorf("tokens: %d are for relays: must be %d", n, relays))
	}
	return errors.Join(errs...)
}

// RelayNames returns the names of the relays in their cluster.
func RelayNames() []string {
	var names []string
	for i := range relays {
		names = append(names, fmt.Sprintf("relay-%d", i))
	}
	return names
}

// AgentHosts returns the names at which pods reach the agent: its certificate needs them.
func AgentHosts() []string { return hostsOf(Agent) }

// RelayHosts returns the names at which pods reach the relays: their certificates need them.
func RelayHosts() []string { return hostsOf(DataPlanes) }

// hostsOf returns the names of a Service.
func hostsOf(service string) []string {
	host := service + "." + Namespace
	return []string{host, host + ".svc", host + ".svc.cluster.local"}
}

// imageName is a reference as container runtimes read it: a registry, a path in lower case, a tag, a digest.
var imageName = regexp.MustCompile(`^(?:(?:[a-zA-Z0-9](?:[a-zA-Z0-9.-]*[a-zA-Z0-9])?|\[[a-fA-F0-9:]+\])(?::[0-9]+)?/)?` +
	`[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*(?:/[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*)*(?::[\w][\w.-]{0,127})?(?:@sha256:[0-9a-f]{64})?$`)

// maxImage is the longest name of an image, in bytes.
const maxImage = 512

// ValidateImage refuses what no container runtime could pull.
func ValidateImage(image string) error {
	if len(image) > maxImage || !imageName.MatchString(image) {
		return fmt.Errorf("image: %.100q is not the name of an image, as registry.example/pentad:1.2.3", image)
	}
	return nil
}

// ImageOf returns the name of a version's image, in the repository of another one.
func ImageOf(other, version string) (string, error) {
	if strings.Contains(other, "@") {
		return "", fmt.Errorf("image: %s names a digest, which only that version has: name the image of version %s", other, version)
	}
	repository, _ := cutTag(other)
	return repository + ":" + version, nil
}

// cutTag splits the name of an image that has no digest.
func cutTag(image string) (repository, tag string) {
	path := strings.LastIndex(image, "/") + 1
	name, tag, _ := strings.Cut(image[path:], ":")
	return image[:path] + name, tag
}

// DefaultImage is the name that `make image` gives to the image of a version. No registry has it: nodes must have loaded it.
func DefaultImage(version string) string { return "pentad.dev/pentad:" + version }
