package dev

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/control/overview"
)

// fieldManager identifies this package in server-side apply.
const fieldManager = "pentad-dev"

// declareWithin limits the declaration of one object. The first one waits for the first leader.
const declareWithin = 20 * time.Second

// Client returns a client of the API with the operator's identity. It uses the given servers, or all if none are given. Timeout
// limits each call, and 0 means the client's default.
func (s *Site) Client(timeout time.Duration, addresses ...string) (*client.Client, error) {
	if len(addresses) == 0 {
		addresses = s.API()
	}
	source, err := identity.Load(s.operator)
	if err != nil {
		return nil, err
	}
	return client.New(client.Config{
		Endpoints: addresses, TLS: source.Client(identity.RoleServer), UserAgent: fieldManager, Timeout: timeout,
	})
}

// declare applies only the estate's Centers, Clusters, Stores and Unitizations, in this order. Units that switchovers have moved
// stay where they are.
func (s *Site) declare(ctx context.Context) error {
	c, err := s.Client(declareWithin)
	if err != nil {
		return err
	}
	defer c.Close()
	options := metav1.ApplyOptions{FieldManager: fieldManager, Force: true}
	for _, place := range s.estate.Places() {
		if err := s.declareCenter(ctx, c, place); err != nil {
			return err
		}
	}
	for _, store := range s.Stores() {
		if _, err := c.Stores().Apply(ctx, store, options); err != nil {
			return err
		}
	}
	for _, unitization := range s.Unitizations() {
		if _, err := c.Unitizations().Apply(ctx, unitization, options); err != nil {
			return err
		}
	}
	return nil
}

// declareCenter applies a Center, and its Cluster if it runs workloads as processes.
func (s *Site) declareCenter(ctx context.Context, c *client.Client, place Place) error {
	options := metav1.ApplyOptions{FieldManager: fieldManager, Force: true}
	_, err := c.Centers().Apply(ctx, &v1alpha1.Center{
		ObjectMeta: metav1.ObjectMeta{Name: place.Center},
		Spec:       v1alpha1.CenterSpec{Region: place.Region, Role: place.Role},
	}, options)
	if err != nil || !place.Full() || s.cfg.Kind != nil {
		return err
	}
	_, err = c.Clusters().Apply(ctx, &v1alpha1.Cluster{
		ObjectMeta: metav1.ObjectMeta{Name: place.Cluster()},
		Spec:       v1alpha1.ClusterSpec{Center: place.Center, Type: v1alpha1.ClusterVM},
	}, options)
	return err
}

// atLevel repeats apply until it succeeds, for a limited time. The API refuses newer fields until a new estate has reached their level.
func atLevel(ctx context.Context, apply func() error) error {
	for deadline := time.Now().Add(readyWithin); ; {
		if err := apply(); err == nil || time.Now().After(deadline) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(4 * readyPoll):
		}
	}
}

// awaitLevel waits until the API accepts every kind, which takes level.Settled in a new estate. It only warns if the level stays lower,
// because an older cluster that has joined must not prevent the start.
func (s *Site) awaitLevel(ctx context.Context) error {
	if s.cfg.SkipDeclare {
		return nil
	}
	c, err := s.Client(declareWithin)
	if err != nil {
		return err
	}
	defer c.Close()
	reached := func() error {
		for _, answer := range c.Statuses(ctx, time.Second) {
			var status overview.Status
			if err := cmp.Or(answer.Err, json.Unmarshal(answer.Page, &status)); err != nil {
				return err
			}
			if status.Level < status.Knows {
				return fmt.Errorf("server %s is at level %d of %d", status.Name, status.Level, status.Knows)
			}
		}
		return nil
	}
	if reached() == nil {
		return nil
	}
	fmt.Fprintln(s.cfg.Out, "waiting until the servers accept every kind of object, about 10 s")
	if err := atLevel(ctx, reached); err != nil && ctx.Err() == nil {
		fmt.Fprintf(s.cfg.Out, "warning: %v: see pentad status\n", err)
	}
	return ctx.Err()
}

// Stores returns the Store objects that the estate declares.
func (s *Site) Stores() []*v1alpha1.Store {
	clusters := map[string]string{}
	for _, place := range s.estate.Places() {
		clusters[place.Center] = place.Cluster()
	}
	var objects []*v1alpha1.Store
	for _, store := range s.estate.Stores {
		object := &v1alpha1.Store{
			ObjectMeta: metav1.ObjectMeta{Name: store.Name},
			Spec: v1alpha1.StoreSpec{
				Primary: store.Primary, Replication: v1alpha1.ReplicationSynchronous, HoldsPermit: true,
			},
		}
		for _, center := range store.Members {
			object.Spec.Members = append(object.Spec.Members, v1alpha1.StoreMember{
				Center: center, Cluster: clusters[center],
				Webhook: &v1alpha1.WebhookDriver{URL: "http://" + s.webhooks[store.Name][center]},
			})
		}
		objects = append(objects, object)
	}
	return objects
}

// Unitizations returns the Unitization objects that the estate declares.
func (s *Site) Unitizations() []*v1alpha1.Unitization {
	var objects []*v1alpha1.Unitization
	for _, u := range s.estate.Unitizations {
		objects = append(objects, u.object())
	}
	return objects
}

// object returns the API object.
func (u *Unitization) object() *v1alpha1.Unitization {
	object := &v1alpha1.Unitization{
		ObjectMeta: metav1.ObjectMeta{Name: u.Name},
		Spec:       v1alpha1.UnitizationSpec{Shards: int32(u.Shards), Isolation: v1alpha1.IsolationStop, Guard: true},
	}
	kind := v1alpha1.UnitSharded
	if u.Header != "" {
		object.Spec.Key = &v1alpha1.ShardingKey{Header: u.Header, Function: keyFunction(u.Shards)}
	} else {
		kind = v1alpha1.UnitGlobal
	}
	for _, name := range u.Services {
		object.Spec.Services = append(object.Spec.Services, v1alpha1.ServiceBinding{
			Name: name, Type: kind, Reads: sample.Reads(name),
		})
	}
	for _, unit := range u.Units {
		out := v1alpha1.Unit{Name: unit.Name, Type: unit.Type, Shards: unit.Shards, Store: unit.Store}
		for _, center := range unit.Cells {
			out.Cells = append(out.Cells, v1alpha1.Cell{Center: center})
		}
		for _, center := range unit.Standby {
			out.Cells = append(out.Cells, v1alpha1.Cell{Center: center, Standby: true})
		}
		object.Spec.Units = append(object.Spec.Units, out)
	}
	return object
}

// keyFunction uses the last digits of a user's id as the shard if the number of shards allows it.
func keyFunction(shards int) v1alpha1.KeyFunction {
	for shards%10 == 0 {
		shards /= 10
	}
	if shards == 1 {
		return v1alpha1.KeyLastDigits
	}
	return v1alpha1.KeyModulo
}
