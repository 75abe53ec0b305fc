package client

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"pentad.dev/pentad/internal/foundation/yamlfile"
)

// clustersPath, a cluster's name and "/proxy" lead to that cluster's API server.
const clustersPath = "/apis/pentad.dev/v1alpha1/clusters/"

// isProxy reports whether an entry of a kubeconfig leads through a server to a member cluster.
func isProxy(c *api.Cluster) bool { return strings.Contains(c.Server, clustersPath) }

// Pods lists pods of a member cluster, through a server and the cluster's agent. Of the options it uses only the selectors.
func (c *Client) Pods(ctx context.Context, cluster, namespace string, options metav1.ListOptions) (pods []corev1.Pod, err error) {
	for next := ""; ; {
		var list corev1.PodList
		err := c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
			body, err := page(r.Get().AbsPath(clustersPath, cluster, "proxy/api/v1").Namespace(namespace).Resource("pods").
				Param("labelSelector", options.LabelSelector).Param("fieldSelector", options.FieldSelector).
				Param("limit", "250").Param("continue", next).WarningHandler(rest.NoWarnings{}).DoRaw(ctx))
			if err != nil {
				return err
			}
			return json.Unmarshal(body, &list)
		})
		if err != nil {
			return nil, err
		}
		if pods, next = append(pods, list.Items...), list.Continue; next == "" {
			return pods, nil
		}
	}
}

// AddClusterContexts gives a kubeconfig a context for each of these member clusters, and returns the contexts' names. They have the server
// and the user of the context via. A context gets its cluster's name, with "pentad-" before it while another context has that name.
// Contexts from an earlier call keep their namespace. paths are merged as by FromKubeconfigs.
func AddClusterContexts(paths []string, via string, clusters []string) (names []string, err error) {
	if err := yamlfile.CheckFiles(paths...); err != nil {
		return nil, fmt.Errorf("client: kubeconfig %w", err)
	}

	files := &clientcmd.ClientConfigLoadingRules{Precedence: paths}
	file, err := files.GetStartingConfig()
	if err != nil {
		return nil, fmt.Errorf("client: kubeconfig: %w", err)
	}
	from := file.Contexts[via]
	if from == nil || file.Clusters[from.Cluster] == nil {
		return nil, fmt.Errorf("client: kubeconfig: there is no context %q with a server", via)
	}
	server := file.Clusters[from.Cluster]
	for _, cluster := range clusters {
		name, path := cluster, clustersPath+cluster+"/proxy"
		for ; ; name = "pentad-" + name {
			old, context := file.Clusters[name], file.Contexts[name]
			ours := old != nil && strings.HasSuffix(old.Server, path) && sameAuthority(old, server)
			if (old == nil || ours) && (context == nil || ours && context.Cluster == name) {
				break
			}
		}
		entry := server.DeepCopy()
		entry.Server = strings.TrimSuffix(server.Server, "/") + path
		if old := file.Clusters[name]; old != nil {
			entry.LocationOfOrigin = old.LocationOfOrigin
		}
		if file.Contexts[name] == nil {
			file.Contexts[name] = &api.Context{LocationOfOrigin: from.LocationOfOrigin, Cluster: name}
		}
		file.Clusters[name], file.Contexts[name].AuthInfo = entry, from.AuthInfo
		names = append(names, name)
	}
	if err := clientcmd.ModifyConfig(files, *file, true); err != nil {
		return nil, fmt.Errorf("client: write the kubeconfig: %w", err)
	}
	return names, nil
}
