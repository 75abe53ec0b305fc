package registries

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
)

// Limits of Settings.
const (
	maxCredentials = 256
	maxAddresses   = 64
)

// anyPort stands for all ports of a host in Credentials.Addresses.
const anyPort = "*"

// Settings say what an agent may use for Registries. They come from the agent's own files, never from the API.
type Settings struct {
	// Allow has the ranges of loopback, link-local and metadata addresses that the agent may connect to.
	Allow       []string      `json:"allow,omitempty"`
	Credentials []Credentials `json:"credentials,omitempty"`
}

// Credentials are what a Registry names in spec.credentials. The agent reads their files every second.
type Credentials struct {
	Name string `json:"name"`
	// Addresses may receive the credentials. Each is host:port, or host:* for all ports.
	Addresses []string `json:"addresses"`
	// Plaintext allows Registries without spec.tls to use the credentials.
	Plaintext bool `json:"plaintext,omitempty"`
	// TokenFile names a file with a token.
	TokenFile string `json:"tokenFile,omitempty"`
	// Username and the content of PasswordFile are a login. A password may come alone.
	Username     string `json:"username,omitempty"`
	PasswordFile string `json:"passwordFile,omitempty"`
	// CA names a file with the authorities of the servers' certificates. Empty: the system's authorities.
	CA string `json:"ca,omitempty"`
	// Cert and Key name the files of a client certificate.
	Cert string `json:"cert,omitempty"`
	Key  string `json:"key,omitempty"`
}

// Validate returns an error that lists every wrong field.
func (s *Settings) Validate() error {
	if n := len(s.Credentials); n > maxCredentials {
		return fmt.Errorf("credentials: has %d entries, but may have at most %d", n, maxCredentials)
	}
	_, err := outbound.ParseAllowList(s.Allow)
	errs := []error{err}
	for i, c := range s.Credentials {
		at := fmt.Sprintf("credentials[%d]", i)
		if slices.ContainsFunc(s.Credentials[:i], func(other Credentials) bool { return other.Name == c.Name }) {
			errs = append(errs, fmt.Errorf("%s.name: %q is already in use: choose another name", at, c.Name))
		}
		errs = append(errs, c.validate(at)...)
	}
	return errors.Join(errs...)
}

func (c *Credentials) validate(at string) (errs []error) {
	if len(validation.IsDNS1123Label(c.Name)) > 0 {
		errs = append(errs, fmt.Errorf("%s.name: %q must be a DNS label, such as consul-token", at, c.Name))
	}
	if n := len(c.Addresses); n == 0 || n > maxAddresses {
		errs = append(errs, fmt.Errorf("%s.addresses: has %d entries, but must name 1 to %d servers that may receive the credentials", at, n, maxAddresses))
	}
	for i, address := range c.Addresses {
		host, port, _ := net.SplitHostPort(address)
		if host == "" || strings.Contains(host, "*") || port != anyPort && process.Address(at, address) != nil {
			errs = append(errs, fmt.Errorf("%s.addresses[%d]: %q must be host:port, or host:* for all ports", at, i, address))
		}
	}
	if c.Username != "" && c.PasswordFile == "" {
		errs = append(errs, fmt.Errorf("%s.username: %q needs passwordFile", at, c.Username))
	}
	if (c.Cert == "") != (c.Key == "") {
		errs = append(errs, fmt.Errorf("%s: cert and key: set both, or neither", at))
	}
	if c.TokenFile+c.PasswordFile+c.CA+c.Cert == "" {
		errs = append(errs, fmt.Errorf("%s: must have tokenFile, passwordFile, ca or cert", at))
	}
	return errs
}

// check returns an error unless an address may receive the credentials.
func (c *Credentials) check(address string) error {
	if host, port, err := net.SplitHostPort(address); err == nil && slices.ContainsFunc(c.Addresses, func(allowed string) bool {
		h, p, _ := net.SplitHostPort(allowed)
		return strings.EqualFold(h, host) && (p == anyPort || p == port)
	}) {
		return nil
	}
	return fmt.Errorf("%.300q may not receive the credentials %q: if it should, add it to their addresses in the agent's configuration", address, c.Name)
}
