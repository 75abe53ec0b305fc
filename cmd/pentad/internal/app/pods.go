package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/duration"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

// clusterPods has the pods of an application in one cluster, or the reason why they are unknown.
type clusterPods struct {
	Cluster string       `json:"cluster"`
	Pods    []corev1.Pod `json:"pods,omitempty"`
	Error   string       `json:"error,omitempty"`
}

func newPodsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "pods NAME",
		Short: "List the pods of an application in all its clusters, and fail if one doesn't answer",
		Args:  cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			app, err := c.Applications().Get(cmd.Context(), args[0], metav1.GetOptions{})
			if err != nil {
				return err
			}
			all, errs := make([]clusterPods, len(app.Status.Clusters)), make([]error, len(app.Status.Clusters))
			var group errgroup.Group
			group.SetLimit(32)
			for i, a := range app.Status.Clusters {
				group.Go(func() error {
					pods, err := podsIn(cmd.Context(), c, app, a)
					if all[i] = (clusterPods{Cluster: a.Cluster, Pods: pods}); err != nil {
						all[i].Error, errs[i] = err.Error(), fmt.Errorf("the pods of cluster %s are unknown: %q", a.Cluster, err)
					}
					return nil
				})
			}
			return errors.Join(group.Wait(), cli.Print(cmd, all, writePods), errors.Join(errs...))
		}),
	}
	cli.OutputFlag(cmd)
	return cmd
}

// podsIn finds pods by the selectors in the cluster's releases, because the pods of adopted workloads have no label of Pentad.
func podsIn(ctx context.Context, c *client.Client, app *v1alpha1.Application, a v1alpha1.Assignment) (pods []corev1.Pod, _ error) {
	for _, v := range []*v1alpha1.Variant{cmp.Or(a.Run, a.Next, &v1alpha1.Variant{ReleaseRef: app.Status.Release}), a.Canary} {
		if v == nil {
			continue
		}
		release, err := c.Releases().Get(ctx, v1alpha1.ReleaseName(app.Name, v.Number), metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		content, err := manifest.Decode(release.Spec.Content, v.Digest)
		if err != nil {
			return nil, err
		}
		objects, err := content.Render(*v)
		if err != nil {
			return nil, err
		}
		for _, object := range objects {
			if options := podSelector(object); options != (metav1.ListOptions{}) {
				found, err := c.Pods(ctx, a.Cluster, cmp.Or(object.GetNamespace(), metav1.NamespaceDefault), options)
				if err != nil {
					return nil, err
				}
				pods = append(pods, found...)
			}
		}
	}
	order := func(a, b corev1.Pod) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	}
	slices.SortFunc(pods, order)
	return slices.CompactFunc(pods, func(a, b corev1.Pod) bool { return order(a, b) == 0 }), nil
}

// podSelector returns the options that select the pods of an object. They are zero if it has none, or nothing selects them.
func podSelector(object *unstructured.Unstructured) metav1.ListOptions {
	switch object.GroupVersionKind().GroupKind().String() {
	case "Pod":
		return metav1.ListOptions{FieldSelector: "metadata.name=" + object.GetName()}
	case "Job.batch":
		return metav1.ListOptions{LabelSelector: "job-name=" + object.GetName()}
	case "CronJob.batch":
		if set, _, _ := unstructured.NestedStringMap(object.Object, "spec", "jobTemplate", "spec", "template", "metadata", "labels"); len(set) > 0 {
			return metav1.ListOptions{LabelSelector: "job-name," + labels.Set(set).String()}
		}
	}
	var declared metav1.LabelSelector
	fields, _, _ := unstructured.NestedMap(object.Object, "spec", "selector")
	if len(manifest.PodSpecs(object)) > 0 && runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &declared) == nil {
		if selector, err := metav1.LabelSelectorAsSelector(&declared); err == nil {
			return metav1.ListOptions{LabelSelector: selector.String()}
		}
	}
	return metav1.ListOptions{}
}

func writePods(out io.Writer, all []clusterPods) error {
	var rows [][]string
	for _, c := range all {
		for _, p := range c.Pods {
			ready, restarts, reason := 0, int32(0), p.Status.Reason
			for i, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
				if restarts += s.RestartCount; s.Ready && i >= len(p.Status.InitContainerStatuses) {
					ready++
				}
				if s.State.Waiting != nil {
					reason = cmp.Or(reason, s.State.Waiting.Reason)
				} else if s.State.Terminated != nil && s.State.Terminated.ExitCode != 0 {
					reason = cmp.Or(reason, s.State.Terminated.Reason)
				}
			}
			if p.DeletionTimestamp != nil {
				reason = "Terminating"
			}
			rows = append(rows, []string{
				c.Cluster, p.Namespace, p.Name, fmt.Sprintf("%d/%d", ready, len(p.Spec.Containers)), cmp.Or(reason, string(p.Status.Phase)),
				fmt.Sprint(restarts), duration.HumanDuration(time.Since(p.CreationTimestamp.Time)),
			})
		}
	}
	return plain.Table(out, []string{"CLUSTER", "NAMESPACE", "NAME", "READY", "STATUS", "RESTARTS", "AGE"}, rows)
}
