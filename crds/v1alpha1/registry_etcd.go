package v1alpha1

import "k8s.io/apimachinery/pkg/util/validation/field"

// maxEtcdPrefix limits the prefix of keys, in bytes.
const maxEtcdPrefix = 256

// EtcdRegistry has the settings of a Registry of the type Etcd.
type EtcdRegistry struct {
	// prefix begins the keys of all instances, such as services/. It is not part of the names of services. Empty: all keys are read.
	// +optional
	Prefix string `json:"prefix,omitempty"`
}

// KeyPrefix returns the prefix. The receiver may be nil.
func (r *EtcdRegistry) KeyPrefix() string {
	if r == nil {
		return ""
	}
	return r.Prefix
}

// validate returns an error for each wrong field. The receiver is nil if the spec has no such section.
func (r *EtcdRegistry) validate(path *field.Path, _ *RegistrySpec) field.ErrorList {
	if len(r.KeyPrefix()) > maxEtcdPrefix {
		return field.ErrorList{field.TooLong(path.Child("prefix"), r.Prefix, maxEtcdPrefix)}
	}
	return nil
}
