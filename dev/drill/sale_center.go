package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/sample/record"
)

// join declares the center for the sale, and starts its processes.
func (s *sale) join(ctx context.Context) error {
	defer s.calm(record.Now())
	place := dev.ElasticPlace()
	if err := s.persist(ctx, saleWaits, func(ctx context.Context) error { return s.site.DeclareElastic(ctx, s.client) }); err != nil {
		return fmt.Errorf("declare center %s: %w", place.Center, err)
	}
	if err := s.site.LayElastic(); err != nil {
		return err
	}
	if err := errors.Join(s.scaler.add(place), s.up(ctx)); err != nil {
		return err
	}
	s.scaler.limit(place.Center, 1) // until the step ramp
	s.event(place.Center + " joins")
	return s.awaitCatalog(ctx, true)
}

// awaitCatalog waits until a server's catalog has instances in the center for the sale, or none.
func (s *sale) awaitCatalog(ctx context.Context, want bool) error {
	cluster := dev.ElasticPlace().Cluster()
	return s.await(ctx, func() string {
		found, err := s.client.Service(ctx, dev.SaleService, client.Page{})
		if err != nil {
			return err.Error()
		}
		if has := slices.ContainsFunc(found.Endpoints, func(e answers.Endpoint) bool { return e.Cluster == cluster }); has != want {
			return fmt.Sprintf("instances of %s in the catalog: got %t, want %t", cluster, has, want)
		}
		return ""
	})
}

// leaveEstate drains and closes the center for the sale, stops its processes, and deletes it.
func (s *sale) leaveEstate(ctx context.Context) error {
	defer s.calm(record.Now())
	place := dev.ElasticPlace()
	err := s.persist(ctx, saleWaits, func(ctx context.Context) error {
		if _, err := s.client.DrainCenter(ctx, place.Center); err != nil {
			return err
		}
		if err := s.site.RemoveElasticUnit(ctx, s.client); err != nil {
			return err
		}
		outlook, err := s.client.DrainOutlook(ctx, place.Center)
		if err != nil {
			return err
		}
		if stays := append(outlook.Services, outlook.Units...); len(stays) > 0 {
			return fmt.Errorf("this stays there: %s", strings.Join(stays, "; "))
		}
		center, err := s.client.Centers().Get(ctx, place.Center, metav1.GetOptions{})
		if err == nil {
			center.Spec.Phase = v1alpha1.CenterClosed
			_, err = s.client.Centers().Update(ctx, center, metav1.UpdateOptions{})
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("drain and close center %s: %w", place.Center, err)
	}
	s.scaler.remove(place.Center)
	for _, name := range []string{dev.SampleName(place.Center), dev.AgentName(place.Center), dev.RelayName(place.Center, 1)} {
		s.site.Supervisor().Stop(name)
		s.site.Supervisor().Forget(name)
	}
	err = s.persist(ctx, saleWaits, func(ctx context.Context) error {
		if err := s.client.Clusters().Delete(ctx, place.Cluster(), metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return err
		}
		if err := s.client.Centers().Delete(ctx, place.Center, metav1.DeleteOptions{}); !apierrors.IsNotFound(err) {
			return err
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("delete center %s: %w", place.Center, err)
	}
	s.event(place.Center + " leaves")
	return errors.Join(s.awaitCatalog(ctx, false), pause(ctx, 2*quietFor), s.owners(ctx))
}
