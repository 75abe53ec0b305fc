package v1alpha1

import (
	"regexp"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ConsulRegistry has the settings of a Registry of the type Consul.
type ConsulRegistry struct {
	// datacenter is the datacenter to read and write. The default is the datacenter of the Consul agent that answers.
	// +optional
	Datacenter string `json:"datacenter,omitempty"`
	// tags adds the tags of an instance to its metadata, for import.labels and import.clusters. The tag version=v2 has the key version. The
	// tag canary has the key canary and the value true.
	// +optional
	Tags bool `json:"tags,omitempty"`
}

// consulDatacenter matches the names that Consul gives to datacenters.
var consulDatacenter = regexp.MustCompile(`^[a-z0-9_-]{1,128}$`)

// GetDatacenter returns the datacenter, or an empty string for the default one. The receiver may be nil.
func (r *ConsulRegistry) GetDatacenter() string {
	if r == nil {
		return ""
	}
	return r.Datacenter
}

// validate returns an error for each wrong field. The receiver is nil if the spec has no such section.
func (r *ConsulRegistry) validate(path *field.Path, _ *RegistrySpec) field.ErrorList {
	if name := r.GetDatacenter(); name != "" && !consulDatacenter.MatchString(name) {
		return field.ErrorList{field.Invalid(path.Child("datacenter"), name, "must have at most 128 lower-case letters, digits, hyphens and underscores")}
	}
	return nil
}
