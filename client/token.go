package client

import (
	"fmt"
	"net/http"

	"k8s.io/client-go/tools/clientcmd"

	"pentad.dev/pentad/internal/foundation/yamlfile"
)

// tokenTransport adds a bearer token to each request.
type tokenTransport struct {
	*http.Transport
	token func() string
}

// RoundTrip implements http.RoundTripper.
func (t tokenTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Response == nil { // a redirect may lead to another host
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+t.token())
	}
	return t.Transport.RoundTrip(r)
}

// PluginArgs returns the arguments of the credential plugin of a context's user, or none if the user has no plugin. paths and context
// are as for FromKubeconfigs.
func PluginArgs(paths []string, context string) ([]string, error) {
	if err := yamlfile.CheckFiles(paths...); err != nil {
		return nil, fmt.Errorf("client: kubeconfig %w", err)
	}

	file, err := (&clientcmd.ClientConfigLoadingRules{Precedence: paths}).Load()
	if err != nil {
		return nil, fmt.Errorf("client: kubeconfig: %w", err)
	}
	if context == "" {
		context = file.CurrentContext
	}
	if c := file.Contexts[context]; c != nil {
		if user := file.AuthInfos[c.AuthInfo]; user != nil && user.Exec != nil {
			return user.Exec.Args, nil
		}
	}
	return nil, nil
}
