package registry

import (
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
)

// TLSKey is the key of the metadata, and of the label, that is "true" if an instance's port expects TLS. Every registry can store this key.
const TLSKey = "pentad-tls"

// secureKey is the metadata that makes Spring Cloud's clients of Consul and Nacos use HTTPS. These registries have no field for that.
const secureKey = "secure"

func hasSecureKey(kind v1alpha1.RegistryType) bool {
	return kind == v1alpha1.RegistryConsul || kind == v1alpha1.RegistryNacos
}

// MarkTLS records that a decoded instance's port expects TLS. It leaves an entry of Pentad alone, which must read back as it was written.
func (i *Instance) MarkTLS() {
	if len(i.Origin) > 0 {
		return
	}
	if i.Metadata == nil {
		i.Metadata = map[string]string{}
	}
	i.Metadata[TLSKey] = "true"
}

// ExpectsTLS reports whether the port of an instance in a registry of this type expects TLS.
func (i *Instance) ExpectsTLS(kind v1alpha1.RegistryType) bool {
	return i.Metadata[TLSKey] == "true" || hasSecureKey(kind) && strings.EqualFold(i.Metadata[secureKey], "true")
}

// AnnounceTLS adds the metadata that the clients of a registry of this type need, if the port expects TLS.
func (i *Instance) AnnounceTLS(kind v1alpha1.RegistryType) {
	if hasSecureKey(kind) && i.ExpectsTLS(kind) {
		i.Metadata[secureKey] = "true"
	}
}
