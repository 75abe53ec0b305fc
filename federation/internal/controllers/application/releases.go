package application

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/federation/application/placement"
	"pentad.dev/pentad/federation/application/rollout"
)

// library remembers the little that decisions need of an application's content, so that an idle one is neither hashed nor decompressed.
type library struct {
	// digest is that of the spec at a generation, with these kinds and settings. It is empty without resources.
	digest     string
	generation int64
	kinds      []v1alpha1.WorkloadKind
	settings   settings
	cells      *manifest.Cells
	// selectors has the overrides of each digest, without their patches. outlines has an entry for each digest and list of overrides.
	selectors map[string][]v1alpha1.Override
	outlines  map[string]rollout.Outline
}

// settings has what else the content of a spec depends on.
type settings struct {
	level          uint32
	sidecar, envoy string
}

// releases implements rollout.Releases for one reconciliation. Decoded content lives no longer than that.
type releases struct {
	*library
	request
	seen     map[string]placement.Seen
	contents map[string]manifest.Content
	plans    map[string]placement.Plan
	sites    map[string]*v1alpha1.Site
	// err says that some content couldn't be read, so the answers must not be used.
	err error
}

func (l *library) open(r request) *releases {
	all := &releases{library: l, request: r,
		seen: map[string]placement.Seen{}, contents: map[string]manifest.Content{}, plans: map[string]placement.Plan{}}
	lookup := r.View.Lookup()
	kinds, now := v1alpha1.WorkloadKinds(lookup), settings{level: v1alpha1.EstateLevel(lookup)}
	now.sidecar, now.envoy = v1alpha1.InjectedImages(lookup)

	if l.generation != r.Object.Generation || !slices.Equal(l.kinds, kinds) || l.settings != now {
		*l = library{generation: r.Object.Generation, kinds: kinds, settings: now,
			selectors: map[string][]v1alpha1.Override{}, outlines: map[string]rollout.Outline{}}
		if len(r.Object.Spec.Resources) > 0 {
			content := manifest.Of(r.Object, lookup)
			l.digest, l.cells = content.Digest(), content.Cells
			all.contents[l.digest] = content
		}
	}
	return all
}

func (r *releases) content(ref v1alpha1.ReleaseRef) manifest.Content {
	content, ok := r.contents[ref.Digest]
	if ok {
		return content
	}
	var err error
	name := v1alpha1.ReleaseName(r.Object.Name, ref.Number)
	if ref.Digest == r.digest {
		content = manifest.New(&r.Object.Spec, r.kinds)
		content.Cells = r.cells
	} else if stored, ok := v1alpha1.Get[*v1alpha1.Release](r.View.Lookup(), name); !ok {
		r.fail(fmt.Errorf("release %s is missing", name))
	} else if content, err = manifest.Decode(stored.Spec.Content, ref.Digest); err != nil {
		r.fail(fmt.Errorf("read release %s: %w", name, err))
	}
	r.contents[ref.Digest] = content
	return content
}

// fail records an error, and makes the library forget what it has derived.
func (r *releases) fail(err error) { r.err, r.generation = err, 0 }

func (r *releases) create(ref v1alpha1.ReleaseRef) *v1alpha1.Release {
	release := &v1alpha1.Release{
		ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ReleaseName(r.Object.Name, ref.Number)},
		Spec:       v1alpha1.ReleaseSpec{Application: r.Object.Name, Number: ref.Number, Digest: ref.Digest, Content: r.content(ref).Encode()},
	}
	placement.MarkRelease(release, r.View.Lookup())
	return release
}

// input returns what the division of a release depends on.
func (r *releases) input(ref v1alpha1.ReleaseRef) placement.Input {
	outline := r.Outline(v1alpha1.Variant{ReleaseRef: ref})
	return placement.Input{
		Lookup:      r.View.Lookup(),
		Application: r.Object,
		Totals:      outline.Sizes,
		Pinned:      outline.Pinned,
		Layout:      outline.Layout,
		Earlier:     len(outline.Layout.Callees) > 0 && placement.MadeEarlier(r.View.Lookup(), r.Object, ref),
		Clusters:    r.seen,
		Now:         r.Now,
	}
}

// plan divides the replicas of a release.
func (r *releases) plan(ref v1alpha1.ReleaseRef) placement.Plan {
	plan, ok := r.plans[ref.Digest]
	if !ok {
		plan = placement.Divide(r.input(ref))
		r.plans[ref.Digest] = plan
	}
	return plan
}

// Variant implements rollout.Releases.
func (r *releases) Variant(ref v1alpha1.ReleaseRef, cluster string) v1alpha1.Variant {
	selectors, ok := r.selectors[ref.Digest]
	if !ok {
		for _, override := range r.content(ref).Overrides {
			selectors = append(selectors, v1alpha1.Override{In: override.In})
		}
		r.selectors[ref.Digest] = selectors
	}

	plan := r.plan(ref)
	v := placement.Variant(r.View.Lookup(), selectors, cluster, r.site(ref, cluster))
	v.ReleaseRef, v.Scales = ref, plan.Scales[cluster]
	if len(plan.Reserved[cluster]) > 0 {
		v.Scales = plan.WithReserved(cluster, r.Outline(v).Sizes)
	}
	if r.Object.Spec.Division != nil {
		v.Scales = append(slices.Clip(v.Scales), r.droppedVolumes(cluster, v.Scales)...)
	}
	return v
}

func (r *releases) layout(ref v1alpha1.ReleaseRef) manifest.Layout {
	return r.Outline(v1alpha1.Variant{ReleaseRef: ref}).Layout
}

// site returns a cluster's site, or nil if a release needs none.
func (r *releases) site(ref v1alpha1.ReleaseRef, cluster string) *v1alpha1.Site {
	if !r.layout(ref).Cells {
		return nil
	}

	if r.sites == nil {
		in := r.input(ref)
		for _, a := range r.Object.Status.Clusters {
			if a.Run != nil {
				in.Layout.Unleased = slices.Concat(in.Layout.Unleased, r.layout(a.Run.ReleaseRef).Unleased)
			}
		}
		r.sites = placement.Sites(in)
	}
	return r.sites[cluster]
}

// droppedVolumes returns a cluster's scales of the pinned workloads that are missing in planned, while a rollback can
// bring them back. Agents ignore these scales. They only record which cluster has the volumes.
func (r *releases) droppedVolumes(cluster string, planned []v1alpha1.Scale) (dropped []v1alpha1.Scale) {
	status := &r.Object.Status
	for _, a := range status.Clusters {
		if a.Cluster != cluster || a.Run == nil {
			continue
		}

		for _, had := range a.Run.Scales {
			pinnedIn := func(good v1alpha1.ReleaseRef) bool {
				return good.Number > 0 && slices.Contains(r.Outline(v1alpha1.Variant{ReleaseRef: good}).Pinned, had.Workload)
			}
			stays := slices.ContainsFunc(planned, func(s v1alpha1.Scale) bool { return s.Workload == had.Workload })
			if !stays && (pinnedIn(status.LastGood) || pinnedIn(status.PreviousGood)) {
				dropped = append(dropped, had)
			}
		}
	}
	return dropped
}

// Outline implements rollout.Releases.
func (r *releases) Outline(v v1alpha1.Variant) rollout.Outline {
	key := fmt.Sprint(v.Digest, v.Overrides, v.Site)
	found, ok := r.outlines[key]
	if !ok {
		content := r.content(v.ReleaseRef)
		// An agent gets the same error, applies nothing, and reports it with the name of its cluster.
		if objects, err := content.Render(v1alpha1.Variant{Overrides: v.Overrides, Site: v.Site}); err == nil {
			found = rollout.Outline{Sizes: content.Scales(objects), Images: manifest.Images(objects), Canary: len(manifest.Canary(objects, objects)) > 0}
			found.Pinned = content.Pinned()
			found.DataHolders = manifest.DataHolders(objects)
			if v.Site == nil {
				found.Layout = content.Layout(objects)
			}
		}
		found.Layout.Cells = content.Cells != nil
		r.outlines[key] = found
	}
	return found
}
