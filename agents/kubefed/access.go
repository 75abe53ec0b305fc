package kubefed

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

// Access is a person's access to a host cluster.
type Access struct {
	// Kubeconfig is the absolute path of the file. It often has contexts for the other clusters too.
	Kubeconfig string
	// Context is the one that was named for the host. Empty: the current one.
	Context string

	file   api.Config
	config *rest.Config
}

// Open reads a kubeconfig. It doesn't call the API server.
func Open(kubeconfig, context string) (*Access, error) {
	path, err := filepath.Abs(kubeconfig)
	if err != nil {
		return nil, err
	}
	if err := yamlfile.CheckFiles(path); err != nil {
		return nil, process.Usagef("--host-kubeconfig %w", err)
	}

	file, err := clientcmd.LoadFromFile(path)
	if err == nil {
		err = clientcmd.ResolveLocalPaths(file)
	}
	if err != nil {
		return nil, process.Usagef("--host-kubeconfig %s: %w", kubeconfig, err)
	}
	known := strings.Join(slices.Sorted(maps.Keys(file.Contexts)), ", ")
	switch {
	case known == "":
		return nil, process.Usagef("--host-kubeconfig %s: the file has no context", kubeconfig)
	case context == "" && file.CurrentContext == "":
		return nil, process.Usagef("--host-kubeconfig %s: the file has no current context: choose one with --host-context: %s", kubeconfig, known)
	case context != "" && file.Contexts[context] == nil:
		return nil, process.Usagef("--host-context: %s has no context %q, only %s", kubeconfig, context, known)
	}
	config, err := clientcmd.NewNonInteractiveClientConfig(*file, context, nil, nil).ClientConfig()
	if err != nil {
		return nil, process.Usagef("--host-kubeconfig %s: %w", kubeconfig, err)
	}
	return &Access{Kubeconfig: path, Context: context, file: *file, config: config}, nil
}
