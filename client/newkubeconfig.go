package client

import (
	"cmp"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// kubeconfigAdvice begins each new kubeconfig. The format has neither a timeout nor a list of servers to try.
const kubeconfigAdvice = `# kubectl uses only the server of the current context. If it hangs or fails, switch to a working one:
#   kubectl config use-context "$(pentad context)"
`

// Kubeconfig is the content of a new kubeconfig for one user. It contains all servers of a federation, each as a cluster and a
// context. FromKubeconfig uses all of them; kubectl uses the one of its context.
type Kubeconfig struct {
	// User is the name of the operator. It has no effect on rights.
	User string
	// Servers are the servers of the federation. The current context is the first one.
	Servers []KubeconfigServer
	// CA has the authorities that sign the certificates of servers, in PEM.
	CA []byte
	// Cert and Key are the operator's certificate and private key, in PEM.
	Cert, Key []byte
	// KeyFile names the file of the private key, if Key is empty.
	KeyFile string
	// Plugin is the command line of a credential plugin, for a user without a certificate.
	Plugin []string
}

// KubeconfigServer is one server and the host:port of its API.
type KubeconfigServer struct {
	Name string `json:"name"`
	API  string `json:"api"`
}

// Encode returns the content of the file, which includes the certificates.
func (k Kubeconfig) Encode() ([]byte, error) {
	config := api.NewConfig()
	config.AuthInfos[k.User] = &api.AuthInfo{ClientCertificateData: k.Cert, ClientKeyData: k.Key, ClientKey: k.KeyFile}
	if len(k.Plugin) > 0 {
		config.AuthInfos[k.User].Exec = &api.ExecConfig{
			APIVersion: "client.authentication.k8s.io/v1", Command: k.Plugin[0], Args: k.Plugin[1:], InteractiveMode: api.NeverExecInteractiveMode,
		}
	}
	for _, server := range k.Servers {
		config.Clusters[server.Name] = &api.Cluster{Server: "https://" + server.API, CertificateAuthorityData: k.CA}
		config.Contexts[server.Name] = &api.Context{Cluster: server.Name, AuthInfo: k.User}
		config.CurrentContext = cmp.Or(config.CurrentContext, server.Name)
	}
	content, err := clientcmd.Write(*config)
	if err != nil {
		return nil, err
	}
	return append([]byte(kubeconfigAdvice), content...), nil
}
