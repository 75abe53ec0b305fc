package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// DrainOutlook describes what happens to the traffic of centers when they are drained, according to the first server that responds.
type DrainOutlook = answers.DrainOutlook

// DrainOutlook returns what would happen if centers were drained. It changes nothing.
func (c *Client) DrainOutlook(ctx context.Context, centers ...string) (*DrainOutlook, error) {
	outlook := &DrainOutlook{}
	err := c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		uri := "/pentad/drain?" + url.Values{"center": centers}.Encode()
		data, err := page(r.Get().RequestURI(uri).DoRaw(ctx))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, outlook)
	})
	if err != nil {
		return nil, fmt.Errorf("find out what a drain of %v would do: %w", centers, err)
	}
	return outlook, nil
}

// DrainCenter takes the traffic out of a center; see v1alpha1.DrainAnnotation. It returns the stored drain, with the name of the
// caller, which the servers add. If the center is drained already, nothing changes.
func (c *Client) DrainCenter(ctx context.Context, name string) (v1alpha1.Drain, error) {
	center, err := c.changeCenter(ctx, name, func(center *v1alpha1.Center) bool {
		if _, drained := center.Drained(); drained {
			return false
		}
		metav1.SetMetaDataAnnotation(&center.ObjectMeta, v1alpha1.DrainAnnotation, v1alpha1.Drain{By: "unknown", Since: time.Now()}.String())
		return true
	})
	if err != nil {
		return v1alpha1.Drain{}, fmt.Errorf("drain: %w", err)
	}
	drain, _ := center.Drained()
	return drain, nil
}

// UndrainCenter brings the traffic back to a center. It reports whether the center was drained.
func (c *Client) UndrainCenter(ctx context.Context, name string) (was bool, err error) {
	_, err = c.changeCenter(ctx, name, func(center *v1alpha1.Center) bool {
		_, was = center.Drained()
		delete(center.Annotations, v1alpha1.DrainAnnotation)
		return was
	})
	if err != nil {
		return false, fmt.Errorf("undrain: %w", err)
	}
	return was, nil
}

// changeCenter updates a Center, unless change returns false. If another client changes the Center meanwhile, changeCenter tries
// again.
func (c *Client) changeCenter(ctx context.Context, name string, change func(*v1alpha1.Center) bool) (*v1alpha1.Center, error) {
	for {
		center, err := c.Centers().Get(ctx, name, metav1.GetOptions{})
		if err != nil || !change(center) {
			return center, err
		}
		changed, err := c.Centers().Update(ctx, center, metav1.UpdateOptions{})
		if !apierrors.IsConflict(err) {
			return changed, err
		}
	}
}
