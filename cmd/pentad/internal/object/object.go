// Package object makes the commands list and show for a kind of the API. The columns are those of kubectl get.
package object

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/duration"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
)

// reader is the part of a kind's client that the commands use.
type reader[T v1alpha1.Object, L runtime.Object] interface {
	Get(context.Context, string, metav1.GetOptions) (T, error)
	List(context.Context, metav1.ListOptions) (L, error)
}

const needsLeader = `.

The command needs a leader; "pentad status" doesn't. With -o json or -o yaml it prints what the API holds.`

// Commands returns list and show for a kind. open is the method of the client for that kind, such as (*client.Client).Centers.
func Commands[R reader[T, L], T v1alpha1.Object, L runtime.Object](kind string, open func(*client.Client) R) []*cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List the objects of the kind " + kind, Args: cli.ExactArgs()}
	show := &cobra.Command{Use: "show NAME", Short: "Show a " + kind + " with its spec and its conditions", Args: cli.ExactArgs("NAME")}
	list.Long, show.Long = list.Short+needsLeader, show.Short+needsLeader
	cli.Read(list, func(cmd *cobra.Command, c *client.Client, _ []string) (L, error) {
		all, err := open(c).List(cmd.Context(), metav1.ListOptions{})
		if err != nil {
			return all, err
		}
		setKind(all, kind+"List")
		return all, meta.EachListItem(all, func(item runtime.Object) error { setKind(item, kind); return nil })
	}, func(out io.Writer, all L) error { return writeList(out, kind, all) })
	cli.Read(show, func(cmd *cobra.Command, c *client.Client, args []string) (T, error) {
		one, err := open(c).Get(cmd.Context(), args[0], metav1.GetOptions{})
		if err == nil {
			setKind(one, kind)
		}
		return one, err
	}, func(out io.Writer, one T) error { return write(out, kind, one) })
	return []*cobra.Command{list, show}
}

// setKind restores apiVersion and kind, which the client's decoder clears, so that kubectl accepts the output.
func setKind(object runtime.Object, kind string) {
	object.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(kind))
}

// writeList writes a list of objects as a table.
func writeList(out io.Writer, kind string, list runtime.Object) error {
	items, err := meta.ExtractList(list)
	if err != nil {
		return err
	}
	if len(items) == 0 {
		_, err := fmt.Fprintf(out, "There is no %s.\n", kind)
		return err
	}
	described := v1alpha1.Describe(kind)
	titles := []string{"NAME"}
	for _, header := range described.Headers() {
		if header.Priority == 0 { // the wide columns follow all others
			titles = append(titles, strings.ToUpper(header.Name))
		}
	}
	var rows [][]string
	for _, item := range items {
		object := item.(v1alpha1.Object)
		row := []string{object.GetName()}
		for _, cell := range described.Cells(object)[:len(titles)-1] {
			row = append(row, fmt.Sprint(cell))
		}
		rows = append(rows, append(row, age(object.GetCreationTimestamp())))
	}
	return plain.Table(out, append(titles, "AGE"), rows)
}

// write writes all columns of an object, its spec and its conditions.
func write(out io.Writer, kind string, object v1alpha1.Object) error {
	described, b := v1alpha1.Describe(kind), &bytes.Buffer{}
	plain.Line(b, "%s %s, created %s ago", kind, object.GetName(), age(object.GetCreationTimestamp()))
	cells := described.Cells(object)
	for i, header := range described.Headers() {
		plain.Line(b, "%-12s %v", strings.ToLower(header.Name)+":", cells[i])
	}
	spec, err := cli.YAML(described.SpecOf(object))
	if err != nil {
		return err
	}
	b.WriteString("\nspec:\n")
	for line := range strings.Lines(string(spec)) {
		plain.Line(b, "  %s", line)
	}
	var status struct {
		Conditions []metav1.Condition `json:"conditions"`
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(described.StatusOf(object))
	if err != nil {
		return err
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &status); err != nil {
		return err
	}
	var rows [][]string
	for _, c := range status.Conditions {
		rows = append(rows, []string{c.Type, string(c.Status), age(c.LastTransitionTime), c.Reason, c.Message})
	}
	_ = plain.Section(b, []string{"CONDITION", "STATUS", "FOR", "REASON", "MESSAGE"}, rows) // a buffer doesn't fail
	_, err = b.WriteTo(out)
	return err
}

func age(since metav1.Time) string {
	if since.IsZero() {
		return "unknown"
	}
	return duration.HumanDuration(max(0, time.Since(since.Time)))
}
