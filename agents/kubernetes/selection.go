package kubernetes

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"pentad.dev/pentad/agents/intent"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process"
)

// selection is what Cluster.spec.exports selects. The data folder has a copy: an agent that starts while no server answers goes on
// exporting the same namespaces.
type selection struct {
	cluster string
	// path is the file in the data folder; empty: there is none.
	path string
	log  *slog.Logger
	// allowed is called with what the Cluster may publish, or with nil if it isn't declared.
	allowed func(*catalog.Bounds)
	// last is the selector that heed or stored returned last, as text; empty: none.
	last string
}

// stored returns the selection in the data folder; nil: there is none.
func (s *selection) stored() labels.Selector {
	if s.path == "" {
		return nil
	}
	data, err := os.ReadFile(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var exports *v1alpha1.ClusterExports
	if err == nil {
		err = json.Unmarshal(data, &exports)
	}
	var selected labels.Selector
	if err == nil {
		selected, err = namespaces(exports)
	}
	if err != nil {
		s.log.Warn("the copy of spec.exports can't be read: the agent waits for a server", "file", s.path, "error", err)
		return nil
	}
	s.last = text(selected)
	return selected
}

// text tells selectors apart: String is empty for everything, and for nothing.
func text(s labels.Selector) string { return fmt.Sprintf("%v %q", s.Empty(), s) }

// namespaces selects those whose Services are all exported.
func namespaces(exports *v1alpha1.ClusterExports) (labels.Selector, error) {
	if exports == nil {
		return labels.Nothing(), nil
	}
	return metav1.LabelSelectorAsSelector(&exports.NamespaceSelector)
}

// heed takes a step of the intent, and returns the selection if it is another one, else nil. While the Cluster isn't declared,
// the last selection holds: it may be declared again.
func (s *selection) heed(b feed.Batch) labels.Selector {
	var declared *feed.Record
	missing := b.Reset
	for _, r := range b.Records {
		if r.Kind == v1alpha1.KindCluster && r.Key == s.cluster {
			declared, missing = r, r.Value == nil
		}
	}
	if missing {
		s.allowed(nil)
	}
	if declared == nil || missing {
		if b.Reset && s.last == "" {
			s.last = text(labels.Nothing())
			return labels.Nothing()
		}
		return nil
	}
	var exports *v1alpha1.ClusterExports
	cluster, err := intent.DecodeCluster(declared)
	var selected labels.Selector
	if err == nil {
		exports = cluster.Spec.Exports
		selected, err = namespaces(exports)
		if bounds, wrong := catalog.NewBounds(cluster); wrong == nil { // else servers say what is wrong
			s.allowed(bounds)
		}
	}
	if err != nil {
		s.log.Error("spec.exports of the Cluster can't be read: the last one holds", "cluster", s.cluster, "error", err)
		return nil
	}
	if s.last == text(selected) {
		return nil
	}
	s.last = text(selected)
	if err := s.store(exports); err != nil {
		s.log.Warn("spec.exports isn't saved: after a restart the agent waits for a server", "error", err)
	}
	return selected
}

func (s *selection) store(exports *v1alpha1.ClusterExports) error {
	if s.path == "" {
		return nil
	}
	data, err := json.Marshal(exports)
	if err != nil {
		return err
	}
	return process.ReplaceFile(s.path, append(data, '\n'), 0o600)
}
