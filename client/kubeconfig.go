package client

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"pentad.dev/pentad/internal/foundation/yamlfile"
)

// FromKubeconfig returns a Client for the servers in a kubeconfig file. It prefers the server of the current context. It also uses
// the servers of all other contexts with the same user and the same certificate authority, because they belong to the same
// federation.
func FromKubeconfig(path string) (*Client, error) {
	if err := yamlfile.CheckFiles(path); err != nil {
		return nil, fmt.Errorf("client: kubeconfig %w", err)
	}

	file, err := clientcmd.LoadFromFile(path)
	if err != nil {
		return nil, fmt.Errorf("client: kubeconfig %s: %w", path, err)
	}
	if err := clientcmd.ResolveLocalPaths(file); err != nil {
		return nil, fmt.Errorf("client: kubeconfig %s: %w", path, err)
	}
	return fromKubeconfig(path, file)
}

// FromKubeconfigs is FromKubeconfig of several files, which it merges as kubectl does with those of $KUBECONFIG: the first file that
// sets a value wins, and files that don't exist are left out. A context that is named takes the place of the current one.
func FromKubeconfigs(paths []string, context string) (*Client, error) {
	if err := yamlfile.CheckFiles(paths...); err != nil {
		return nil, fmt.Errorf("client: kubeconfig %w", err)
	}

	all := strings.Join(paths, string(filepath.ListSeparator))
	file, err := (&clientcmd.ClientConfigLoadingRules{Precedence: paths}).Load()
	if err != nil {
		return nil, fmt.Errorf("client: kubeconfig %s: %w", all, err)
	}
	if context != "" {
		if file.Contexts[context] == nil {
			return nil, fmt.Errorf("client: kubeconfig %s: there is no context %q, only %s", all, context,
				strings.Join(slices.Sorted(maps.Keys(file.Contexts)), ", "))
		}
		file.CurrentContext = context
	}
	return fromKubeconfig(all, file)
}

func fromKubeconfig(path string, file *api.Config) (*Client, error) {
	var configs []*rest.Config
	names := contexts(file)
	for _, name := range names {
		config, err := clientcmd.NewNonInteractiveClientConfig(*file, name, nil, nil).ClientConfig()
		if err != nil {
			return nil, fmt.Errorf("client: kubeconfig %s: context %q: %w", path, name, err)
		}
		if config.Host, err = endpointURL(config.Host); err != nil {
			return nil, fmt.Errorf("client: kubeconfig %s: context %q: server: %w", path, name, err)
		}
		if err := inForce(config, time.Now()); err != nil {
			return nil, fmt.Errorf("client: kubeconfig %s: context %q: %w", path, name, err)
		}
		configs = append(configs, config)
	}
	c, err := newClient(configs, nil, 0)
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		c.endpoints[i].context = name
	}
	return c, nil
}

// inForce returns an error if the client certificate has expired or is not valid yet. Servers would only answer that the caller is
// unknown.
func inForce(config *rest.Config, now time.Time) error {
	certificate, err := rest.TLSConfigFor(config)
	if err != nil || certificate == nil || certificate.GetClientCertificate == nil {
		return err
	}
	shown, err := certificate.GetClientCertificate(nil)
	if err != nil || shown == nil || len(shown.Certificate) == 0 {
		return err
	}
	leaf, err := x509.ParseCertificate(shown.Certificate[0])
	if err == nil && (now.Before(leaf.NotBefore) || now.After(leaf.NotAfter)) {
		err = fmt.Errorf("client-certificate: the certificate of %q is valid from %s to %s, but this machine's clock says %s: renew it, or set the clock",
			leaf.Subject.CommonName, leaf.NotBefore.UTC().Format(time.RFC3339), leaf.NotAfter.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	return err
}

// contexts returns the current context, and one context for each other server of the same federation. It leaves out the contexts of
// member clusters.
func contexts(file *api.Config) []string {
	names := []string{file.CurrentContext}
	current := file.Contexts[file.CurrentContext]
	if current == nil || file.Clusters[current.Cluster] == nil {
		return names // clientcmd returns a good error for it
	}
	home := file.Clusters[current.Cluster]
	seen := map[string]bool{home.Server: true}
	for _, name := range slices.Sorted(maps.Keys(file.Contexts)) {
		other := file.Contexts[name]
		cluster := file.Clusters[other.Cluster]
		if cluster == nil || isProxy(cluster) || other.AuthInfo != current.AuthInfo || seen[cluster.Server] || !sameAuthority(cluster, home) {
			continue
		}
		seen[cluster.Server] = true
		names = append(names, name)
	}
	if isProxy(home) && len(names) > 1 {
		return names[1:]
	}
	return names
}

func sameAuthority(a, b *api.Cluster) bool {
	return a.CertificateAuthority == b.CertificateAuthority &&
		bytes.Equal(a.CertificateAuthorityData, b.CertificateAuthorityData) &&
		(a.CertificateAuthority != "" || len(a.CertificateAuthorityData) > 0)
}
