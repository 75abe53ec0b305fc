package object

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

// region is not an object of the API: it exists while a Center names it.
type region struct {
	Name    string            `json:"name"`
	Centers []v1alpha1.Center `json:"centers"`
}

// RegionCommands returns list and show for regions.
func RegionCommands() []*cobra.Command {
	list := &cobra.Command{Use: "list", Short: "List the regions with their centers, and which of these are drained", Args: cli.ExactArgs()}
	show := &cobra.Command{Use: "show NAME", Short: "Show the centers of a region", Args: cli.ExactArgs("NAME")}
	cli.Read(list, readRegions, writeRegions)
	cli.Read(show, func(cmd *cobra.Command, c *client.Client, args []string) (region, error) {
		all, err := readRegions(cmd, c, nil)
		if err != nil {
			return region{}, err
		}
		at := slices.IndexFunc(all, func(r region) bool { return r.Name == args[0] })
		if at < 0 {
			return region{}, process.Usagef("no Center is in the region %q: `pentad region list` shows the regions", args[0])
		}
		return all[at], nil
	}, func(out io.Writer, r region) error {
		return writeList(out, v1alpha1.KindCenter, &v1alpha1.CenterList{Items: r.Centers})
	})
	return []*cobra.Command{list, show}
}

func readRegions(cmd *cobra.Command, c *client.Client, _ []string) ([]region, error) {
	centers, err := c.Centers().List(cmd.Context(), metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	byRegion := map[string][]v1alpha1.Center{}
	for _, center := range centers.Items {
		setKind(&center, v1alpha1.KindCenter)
		byRegion[center.Spec.Region] = append(byRegion[center.Spec.Region], center)
	}
	all := []region{}
	for _, name := range slices.Sorted(maps.Keys(byRegion)) {
		all = append(all, region{name, byRegion[name]})
	}
	return all, nil
}

func writeRegions(out io.Writer, all []region) error {
	if len(all) == 0 {
		_, err := fmt.Fprintln(out, "There is no Center, and so no region.")
		return err
	}
	var rows [][]string
	for _, r := range all {
		var names, drained []string
		for _, center := range r.Centers {
			names = append(names, center.Name)
			if _, is := center.Drained(); is {
				drained = append(drained, center.Name)
			}
		}
		rows = append(rows, []string{r.Name, strings.Join(names, ", "), cmp.Or(strings.Join(drained, ", "), "none")})
	}
	return plain.Table(out, []string{"REGION", "CENTERS", "DRAINED"}, rows)
}
