package zookeeper

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
)

// A survey reads at most surveyNodes nodes, and of each node at most surveyChildren children.
const surveyNodes, surveyChildren = 300, 20

// Survey implements mismatch.Surveyor.
func (c *client) Survey(ctx context.Context) (text string, err error) {
	settings := c.conn.Spec.ZooKeeper.WithDefaults()
	own := place(settings.Layout, settings.ServicesRoot)
	if settings.Layout == v1alpha1.ZooKeeperDubboInterfaces {
		own = place(settings.Layout, settings.DubboRoot)
	}
	err = c.do(ctx, func(s *session) error {
		if places := slices.DeleteFunc(s.survey(), func(p string) bool { return p == own }); len(places) > 0 {
			text = fmt.Sprintf("spec.zooKeeper: %s finds no instance, but ZooKeeper has some for %s", own, strings.Join(places, " and "))
		}
		return nil
	})
	return text, err
}

// missingRoot is the error for a root that doesn't exist. It says what is there.
func (w *watch) missingRoot(root string) error {
	if places := w.session.survey(); len(places) > 0 {
		return fmt.Errorf("%w; ZooKeeper has instances for %s", missing(root), strings.Join(places, " and "))
	}
	return missing(root)
}

// place returns the settings of a Registry that reads a root.
func place(layout v1alpha1.ZooKeeperLayout, root string) string {
	if layout == v1alpha1.ZooKeeperDubboInterfaces {
		return fmt.Sprintf("{layout: %s, dubboRoot: %.100s}", layout, root)
	}
	return fmt.Sprintf("{layout: %s, servicesRoot: %.100s}", layout, root)
}

// survey samples the tree from the top, and returns the places that have instances. It skips what it can't read.
func (s *session) survey() (places []string) {
	queue := []string{"/"}
	for i := 0; i < min(len(queue), surveyNodes) && s.ctx.Err() == nil; i++ {
		node := queue[i]
		root := path.Dir(path.Dir(node))
		children, stat, err := s.Children(node)
		slices.Sort(children)
		switch {
		case err != nil:
		case path.Base(node) == "providers" && len(children) > 0:
			places = append(places, place(v1alpha1.ZooKeeperDubboInterfaces, root))
		case len(children) == 0 && root != "/" && stat.DataLength > 0 && stat.DataLength <= maxInstance:
			data, _, _ := s.Get(node)
			if instance, ofDubbo, _ := decodeCurator("", data); ofDubbo {
				places = append(places, place(v1alpha1.ZooKeeperDubboApplications, root))
			} else if instance.Host != "" {
				places = append(places, place(v1alpha1.ZooKeeperSpringCloud, root))
			}
		case slices.Contains(children, "providers"):
			queue = append(queue, path.Join(node, "providers"))
		default:
			for _, child := range children[:min(len(children), surveyChildren)] {
				queue = append(queue, path.Join(node, child))
			}
		}
	}
	slices.Sort(places)
	return slices.Compact(places)
}
