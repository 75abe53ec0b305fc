// Package manifest turns the content of a Release into the objects that one cluster runs. It does no I/O, so servers, agents and the command line
// get the same objects from the same content.
package manifest

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "k8s.io/apimachinery/pkg/util/json"

	"pentad.dev/pentad/crds/v1alpha1"
)

// MaxBytes limits uncompressed content, and the objects that it renders. An Application has at most 1 MiB, but JSON's escapes can take six bytes for one.
const MaxBytes = 8 << 20

// Content is what a Release holds. Its methods don't change it, so goroutines may share it.
type Content struct {
	// Resources is spec.resources.
	Resources []runtime.RawExtension `json:"resources,omitempty"`
	// Overrides is spec.overrides.
	Overrides []v1alpha1.Override `json:"overrides,omitempty"`
	// Kinds has the Estate's workload kinds that occur in Resources.
	Kinds []v1alpha1.WorkloadKind `json:"kinds,omitempty"`
	// Cells is set if the objects depend on the cells of their cluster. Releases from before level 6 never have it.
	Cells *Cells `json:"cells,omitempty"`
}

// Cells has what a Release needs to render objects for cells.
type Cells struct {
	// All is spec.perCell.
	All bool `json:"all,omitempty"`
	// SidecarImage and EnvoyImage are those of the Estate. They are empty unless a workload is injected.
	SidecarImage string `json:"sidecarImage,omitempty"`
	EnvoyImage   string `json:"envoyImage,omitempty"`
}

// Of returns the content of an Application's spec, as its next Release would have it.
func Of(app *v1alpha1.Application, lookup v1alpha1.Lookup) Content {
	c := New(&app.Spec, v1alpha1.WorkloadKinds(lookup))
	if level := v1alpha1.EstateLevel(lookup); level > 0 && level < v1alpha1.CellsLevel { // clients don't know the level
		return c
	}

	uses := c.uses()
	if app.Spec.PerCell || uses.annotations {
		c.Cells = &Cells{All: app.Spec.PerCell}
		if uses.injection {
			c.Cells.SidecarImage, c.Cells.EnvoyImage = v1alpha1.InjectedImages(lookup)
		}
		return c
	}

	// The default for CronJobs alone makes no new release: an upgrade of Pentad must not change what runs.
	if where := app.Spec.Placement; uses.cronJobs && where != nil && where.HasUnits() {
		if digest := c.Digest(); digest != app.Status.Release.Digest && digest != app.Status.LastGood.Digest {
			c.Cells = &Cells{}
		}
	}
	return c
}

// New returns the content of a spec without Cells, and shares memory with it. It keeps only the kinds in use,
// so that a change of another kind makes no release.
func New(spec *v1alpha1.ApplicationSpec, kinds []v1alpha1.WorkloadKind) Content {
	c := Content{Resources: spec.Resources, Overrides: spec.Overrides}
	if len(kinds) == 0 {
		return c
	}
	used := map[schema.GroupKind]bool{}
	for _, resource := range c.Resources {
		if object, err := parse(resource.Raw); err == nil { // Render reports the error
			used[object.GroupVersionKind().GroupKind()] = true
		}
	}
	for _, kind := range kinds {
		if used[groupKind(kind)] {
			c.Kinds = append(c.Kinds, withPaths(kind))
		}
	}
	slices.SortStableFunc(c.Kinds, func(a, b v1alpha1.WorkloadKind) int {
		return strings.Compare(groupKind(a).String(), groupKind(b).String())
	})
	return c
}

// canonical returns JSON that doesn't depend on white space, escapes, or the order of keys. Content that isn't JSON gives a text that Decode refuses.
func (c Content) canonical() []byte {
	text, _ := json.Marshal(c)
	var value any
	if kjson.Unmarshal(text, &value) == nil {
		text, _ = json.Marshal(value)
	}
	return text
}

// Digest returns the Release's spec.digest.
func (c Content) Digest() string { return digestOf(c.canonical()) }

func digestOf(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// Encode returns the Release's spec.content. Compare digests, not these bytes: compression may differ between versions of Go.
func (c Content) Encode() []byte { return Compress(c.canonical()) }

// compressors has unused writers. A new one allocates about a megabyte.
var compressors = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

// Compress returns text in the gzip format.
func Compress(text []byte) []byte {
	var out bytes.Buffer
	w := compressors.Get().(*gzip.Writer)
	defer compressors.Put(w)
	w.Reset(&out)
	_, _ = w.Write(text) // a Buffer returns no errors
	_ = w.Close()
	return out.Bytes()
}

// Decode reverses Encode. It refuses content that has another digest, or more than MaxBytes.
func Decode(content []byte, digest string) (Content, error) {
	r, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return Content{}, fmt.Errorf("decompress the release: %w", err)
	}
	text, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	if err != nil {
		return Content{}, fmt.Errorf("decompress the release: %w", err)
	}
	if len(text) > MaxBytes {
		return Content{}, fmt.Errorf("the release has more than %d MiB when decompressed", MaxBytes>>20)
	}
	if got := digestOf(text); got != digest {
		return Content{}, fmt.Errorf("the release has the digest %s, not %s", got, digest)
	}
	var c Content
	if err := json.Unmarshal(text, &c); err != nil {
		return Content{}, fmt.Errorf("decode the release: %w", err)
	}
	return c, nil
}

// parse reads whole numbers as int64, which package unstructured expects.
func parse(text []byte) (*unstructured.Unstructured, error) {
	object := &unstructured.Unstructured{}
	return object, kjson.Unmarshal(text, &object.Object)
}
