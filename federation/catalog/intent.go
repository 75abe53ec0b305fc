package catalog

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// These kinds of declared objects are used by the catalog. The keys of their records are the objects' names, and the
// values are their JSON.
const (
	kindCenter        = "Center"
	kindCluster       = "Cluster"
	kindRegistry      = "Registry"
	kindServicePolicy = "ServicePolicy"
	kindUnitization   = "Unitization"
)

// reads reports whether the catalog uses a kind of the intent feed.
func reads(kind string) bool {
	switch kind {
	case kindCenter, kindCluster, kindRegistry, kindServicePolicy, kindUnitization,
		model.KindOwnership, model.KindLiveness, model.KindIdentity, model.KindShift, model.KindMarking, application.KindWeights:
		return true
	}
	return false
}

// intent holds the part of the declared objects that the catalog uses, by object name.
type intent struct {
	centers  map[string]decoded[*declaredCenter]
	clusters map[string]decoded[*declaredCluster]
	policies map[string]decoded[*v1alpha1.ServicePolicySpec]
	// policyOf holds the names of the ServicePolicies of each service. The intent allows only one. If there were two,
	// every catalog would use the first by name.
	policyOf      map[string][]string
	policyChanges uint64
	// revoked holds the revoked workloads, and revocations counts its changes.
	revoked     map[string]decoded[*modelpb.Identity]
	revocations uint64
	// clusterChanges counts the changes of clusters.
	clusterChanges uint64

	// shifts holds the running TrafficShifts.
	shifts map[string]decoded[steered]
	// canaries holds the weights of canaries, by application.
	canaries map[string]decoded[application.Weights]

	tests loadTests

	// registries holds the cutover of each Registry.
	registries map[string]decoded[declaredCutover]

	// livenesses holds the quorum's decisions, by cluster.
	livenesses map[string]decoded[*modelpb.Liveness]

	unitizations map[string]decoded[*v1alpha1.UnitizationSpec]
	ownerships   map[string]decoded[*modelpb.Ownership]
	// known combines the two, by Unitization.
	known map[string]*unitization
	// boundBy holds the Unitizations that bind each service, sorted by name. The intent allows only one.
	boundBy map[string][]*unitization
	rules   uint64
}

func newIntent() intent {
	return intent{
		centers:  map[string]decoded[*declaredCenter]{},
		clusters: map[string]decoded[*declaredCluster]{},
		policies: map[string]decoded[*v1alpha1.ServicePolicySpec]{},
		policyOf: map[string][]string{},
		revoked:  map[string]decoded[*modelpb.Identity]{},
		shifts:   map[string]decoded[steered]{},
		canaries: map[string]decoded[application.Weights]{},
		tests:    loadTests{records: map[string]decoded[*modelpb.Marking]{}},

		registries: map[string]decoded[declaredCutover]{},
		livenesses: map[string]decoded[*modelpb.Liveness]{},

		unitizations: map[string]decoded[*v1alpha1.UnitizationSpec]{},
		ownerships:   map[string]decoded[*modelpb.Ownership]{},
		known:        map[string]*unitization{},
		boundBy:      map[string][]*unitization{},
	}
}

// place returns a cluster's center and region. It returns false if the Cluster object or the Center object of its
// center is missing.
func (in *intent) place(cluster string) (center, region string, ok bool) {
	cl, ok := in.clusters[cluster]
	if !ok {
		return "", "", false
	}
	ce, ok := in.centers[cl.message.Spec.Center]
	if !ok {
		return "", "", false
	}
	return cl.message.Spec.Center, ce.message.Region, true
}

// bounds returns the bounds of a cluster. An undeclared cluster has none.
func (in *intent) bounds(cluster string) *Bounds {
	if d := in.clusters[cluster].message; d != nil {
		return d.bounds
	}
	return &Bounds{}
}

// drained reports whether a center is declared and drained.
func (in *intent) drained(center string) bool {
	d := in.centers[center].message
	return d != nil && d.drained
}

func (in *intent) policy(service string) *v1alpha1.ServicePolicySpec {
	names := in.policyOf[service]
	if len(names) == 0 {
		return nil
	}
	return in.policies[names[0]].message
}

// applyIntent applies a batch of the intent feed.
func (c *Catalog) applyIntent(b feed.Batch, touched changes) {
	defer c.intent.dropUnitizations()
	defer c.settleLoadTests(touched)
	named := map[recordID]struct{}{}
	for _, r := range b.Records {
		if b.Reset && r.Value != nil {
			named[recordID{feed.IntentID, r.Kind, r.Key}] = struct{}{}
		}
		if reads(r.Kind) {
			c.noteRejection(feed.IntentID, r, c.declare(r.Kind, r.Key, r.Value, touched))
		}
	}
	if !b.Reset {
		return
	}
	for r := range c.rejected {
		if _, ok := named[r]; !ok && r.feed == feed.IntentID {
			delete(c.rejected, r)
		}
	}
	undeclareUnnamed(c, kindCenter, c.intent.centers, named, touched)
	undeclareUnnamed(c, kindCluster, c.intent.clusters, named, touched)
	undeclareUnnamed(c, kindRegistry, c.intent.registries, named, touched)
	undeclareUnnamed(c, kindServicePolicy, c.intent.policies, named, touched)
	undeclareUnnamed(c, kindUnitization, c.intent.unitizations, named, touched)
	undeclareUnnamed(c, model.KindOwnership, c.intent.ownerships, named, touched)
	undeclareUnnamed(c, model.KindLiveness, c.intent.livenesses, named, touched)
	undeclareUnnamed(c, model.KindIdentity, c.intent.revoked, named, touched)
	undeclareUnnamed(c, model.KindShift, c.intent.shifts, named, touched)
	undeclareUnnamed(c, model.KindMarking, c.intent.tests.records, named, touched)
	undeclareUnnamed(c, application.KindWeights, c.intent.canaries, named, touched)
}

func undeclareUnnamed[M any](c *Catalog, kind string, held map[string]decoded[M], named map[recordID]struct{},
	touched changes) {
	for _, name := range slices.Collect(maps.Keys(held)) {
		if _, ok := named[recordID{feed.IntentID, kind, name}]; !ok {
			// deleting can't fail, because it decodes nothing
			_ = c.declare(kind, name, nil, touched)
		}
	}
}

// declare sets the value of an object, or removes the object if value is nil. If it returns an error, nothing has
// changed, except that a load test has ended.
func (c *Catalog) declare(kind, name string, value []byte, touched changes) error {
	switch kind {
	case kindCenter:
		changed, err := declare(c.intent.centers, name, value, decodeCenter)
		if changed {
			c.touchCenter(name, touched)
		}
		return err
	case kindCluster:
		return c.declareCluster(name, value, touched)
	case kindRegistry:
		return c.declareRegistry(name, value, touched)
	case kindUnitization:
		return c.declareUnitization(name, value, touched)
	case model.KindOwnership:
		return c.declareOwnership(name, value, touched)
	case model.KindLiveness:
		return c.declareLiveness(name, value, touched)
	case model.KindIdentity:
		return c.declareIdentity(name, value)
	case model.KindShift:
		return c.declareShift(name, value, touched)
	case model.KindMarking:
		return c.declareMarking(name, value)
	case application.KindWeights:
		return c.declareCanaries(name, value, touched)
	default:
		return c.declarePolicy(name, value, touched)
	}
}

func (c *Catalog) declareCluster(name string, value []byte, touched changes) error {
	old, network := c.intent.clusters[name].message, c.network()
	changed, err := declare(c.intent.clusters, name, value, decodeCluster)
	if !changed {
		return err
	}
	if now := c.intent.clusters[name].message; now != nil && old != nil && now.bounds.equal(old.bounds) {
		now.bounds = old.bounds
	}
	if cl := c.clusters[name]; cl != nil && !c.broken.has(breakTouch) {
		cl.touch(touched)
	}
	c.touchNetwork(network, touched)
	c.intent.clusterChanges++
	c.rangesChanged = true
	return nil
}

func (c *Catalog) touchCenter(center string, touched changes) {
	for name, cl := range c.clusters {
		if d := c.intent.clusters[name].message; d != nil && d.Spec.Center == center {
			cl.touch(touched)
		}
	}
	c.intent.touchCells(center, touched)
}

func (c *Catalog) declarePolicy(name string, value []byte, touched changes) error {
	old := c.intent.policies[name].message
	changed, err := declare(c.intent.policies, name, value, decodePolicy)
	if !changed {
		return err
	}
	c.intent.policyChanges++
	if old != nil {
		names := slices.DeleteFunc(c.intent.policyOf[old.Service], func(n string) bool { return n == name })
		if c.intent.policyOf[old.Service] = names; len(names) == 0 {
			delete(c.intent.policyOf, old.Service)
		}
		if !c.broken.has(breakPolicy) {
			touched.add(old.Service)
		}
	}
	if now := c.intent.policies[name].message; now != nil {
		names := append(c.intent.policyOf[now.Service], name)
		slices.Sort(names)
		c.intent.policyOf[now.Service] = names
		touched.add(now.Service)
	}
	return nil
}

func declare[M any](held map[string]decoded[M], name string, value []byte,
	decode func(string, []byte) (M, error)) (changed bool, err error) {
	d := held[name]
	if changed, err = d.put(name, value, decode); err != nil || !changed {
		return false, err
	}
	if value == nil {
		delete(held, name)
	} else {
		held[name] = d
	}
	return true, nil
}

// declaredCenter is the part of a Center that the catalog uses.
type declaredCenter struct {
	v1alpha1.CenterSpec
	drained bool
}

func decodeCenter(name string, value []byte) (*declaredCenter, error) {
	o := &v1alpha1.Center{}
	if err := json.Unmarshal(value, o); err != nil {
		return nil, fmt.Errorf("center %q: %w", name, err)
	}
	if o.Spec.Region == "" {
		return nil, fmt.Errorf("center %q: spec.region: Required value", name)
	}
	_, drained := o.Drained()
	return &declaredCenter{CenterSpec: o.Spec, drained: drained}, nil
}

func decodeCluster(name string, value []byte) (*declaredCluster, error) {
	o := &declaredCluster{}
	if err := json.Unmarshal(value, o); err != nil {
		return nil, fmt.Errorf("cluster %q: %w", name, err)
	}
	if o.Spec.Center == "" {
		return nil, fmt.Errorf("cluster %q: spec.center: Required value", name)
	}
	var err error
	if o.bounds, err = NewBounds(&v1alpha1.Cluster{ObjectMeta: o.ObjectMeta, Spec: o.Spec}); err != nil {
		return nil, fmt.Errorf("cluster %q: %w", name, err)
	}
	return o, nil
}

func decodePolicy(name string, value []byte) (*v1alpha1.ServicePolicySpec, error) {
	o := &v1alpha1.ServicePolicy{}
	if err := json.Unmarshal(value, o); err != nil {
		return nil, fmt.Errorf("servicepolicy %q: %w", name, err)
	}
	if o.Spec.Service == "" {
		return nil, fmt.Errorf("servicepolicy %q: spec.service: Required value", name)
	}
	return &o.Spec, nil
}
