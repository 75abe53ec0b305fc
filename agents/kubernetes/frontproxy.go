package kubernetes

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// frontProxyConfigMap is the ConfigMap in kube-system in which kube-apiserver describes its front-proxy certificate.
const frontProxyConfigMap = "extension-apiserver-authentication"

const errNoFrontProxy = MissingError("the Kubernetes cluster's API server has no front-proxy certificate, so it can't ask the agent for external " +
	"metrics: configure its aggregation layer, or run `pentad cluster upgrade --external-metrics=false`")

// frontProxy recognizes the certificate with which kube-apiserver calls the servers behind APIServices.
type frontProxy struct {
	authorities *x509.CertPool
	// names are the allowed common names. If there are none, Kubernetes accepts every name.
	names []string
}

// parseFrontProxy reads the data of frontProxyConfigMap.
func parseFrontProxy(data map[string]string) (*frontProxy, error) {
	p := &frontProxy{authorities: x509.NewCertPool()}
	if !p.authorities.AppendCertsFromPEM([]byte(data["requestheader-client-ca-file"])) {
		return nil, errNoFrontProxy
	}
	if names := data["requestheader-allowed-names"]; names != "" && json.Unmarshal([]byte(names), &p.names) != nil {
		return nil, MissingError(fmt.Sprintf("requestheader-allowed-names in the ConfigMap kube-system/%s is %.100q: it must be a list in JSON",
			frontProxyConfigMap, names))
	}
	return p, nil
}

// verify returns an error unless a client's chain of certificates belongs to kube-apiserver. A nil frontProxy accepts no client.
func (p *frontProxy) verify(chain []*x509.Certificate) error {
	if p == nil {
		return errors.New("the agent hasn't read the authority of the front-proxy certificate yet")
	}
	if len(chain) == 0 {
		return errors.New("the client has no certificate")
	}
	options := x509.VerifyOptions{Roots: p.authorities, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return err
	}
	if name := chain[0].Subject.CommonName; len(p.names) > 0 && !slices.Contains(p.names, name) {
		return fmt.Errorf("the name %q is not in --requestheader-allowed-names", name)
	}
	return nil
}
