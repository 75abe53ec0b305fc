package kubernetes

import (
	"cmp"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation"
)

// Config is the section kubernetes in the configuration of an agent that runs for a Kubernetes cluster.
type Config struct {
	// Kubeconfig is the path of a file that names the API server and the credentials. Empty: the agent runs in a pod, and uses its
	// ServiceAccount.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// Namespace has the Lease and the Secret of the agent's replicas. Empty: pentad-system.
	Namespace string `json:"namespace,omitempty"`
	// Name is that of the Lease and of the Secret. Empty: pentad-agent.
	Name string `json:"name,omitempty"`
	// Deploy makes the agent apply the Applications that are placed in its cluster.
	Deploy bool `json:"deploy,omitempty"`
}

func (c *Config) namespace() string { return cmp.Or(c.Namespace, "pentad-system") }

func (c *Config) name() string { return cmp.Or(c.Name, "pentad-agent") }

// Validate names every wrong field.
func (c *Config) Validate() error {
	if c == nil {
		return nil
	}
	var errs []error
	for _, wrong := range validation.IsDNS1123Label(c.namespace()) {
		errs = append(errs, fmt.Errorf("kubernetes.namespace: %q: %s", c.Namespace, wrong))
	}
	for _, wrong := range validation.IsDNS1123Subdomain(c.name()) {
		errs = append(errs, fmt.Errorf("kubernetes.name: %q: %s", c.Name, wrong))
	}
	return errors.Join(errs...)
}
