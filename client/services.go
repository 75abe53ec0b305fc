package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/foundation/reason"
)

// Page is a part of a long answer. The zero value is the first one, of the size that the server chooses.
type Page struct {
	// Limit is the largest number of entries. 0: the server chooses.
	Limit int
	// Continue is the field of the same name in the answer before. Empty: the first page.
	Continue string
}

func (p Page) add(to url.Values) {
	if p.Limit != 0 {
		to.Set("limit", strconv.Itoa(p.Limit))
	}
	if p.Continue != "" {
		to.Set("continue", p.Continue)
	}
}

// ServiceQuery selects services. The zero value selects all.
type ServiceQuery struct {
	// Name is a part of the service's name.
	Name string
	// Namespace is the part after the name's first dots: shop selects orders.shop.
	Namespace string
	// Cluster selects what this cluster exports.
	Cluster string
	// Problems selects services that an operator should look at.
	Problems bool
	// ProblemsFirst sorts by severity, and asks for counts. Servers of level 4 sort by name, and give no counts.
	ProblemsFirst bool
}

// Services returns a page of the estate's services, as the server that answers first knows them. It needs no leader.
func (c *Client) Services(ctx context.Context, q ServiceQuery, p Page) (*answers.Services, error) {
	values := url.Values{}
	for name, value := range map[string]string{"name": q.Name, "namespace": q.Namespace, "cluster": q.Cluster} {
		if value != "" {
			values.Set(name, value)
		}
	}
	if q.Problems {
		values.Set("problems", "true")
	}
	if q.ProblemsFirst {
		values.Set("order", "problems")
	}
	p.add(values)
	found := &answers.Services{}
	err := c.answer(ctx, "/v1/services", values, found)
	if apierrors.IsBadRequest(err) && reason.IsOrderUnknown(err) {
		values.Del("order")
		err = c.answer(ctx, "/v1/services", values, found)
	}
	if err != nil {
		return nil, fmt.Errorf("list the services: %w", err)
	}
	return found, nil
}

// Service returns where a service is, with a page of its endpoints, as the server that answers first knows it. It needs no leader. If
// nothing is known of the service, the error is one of apierrors.IsNotFound, and suggests other names.
func (c *Client) Service(ctx context.Context, name string, p Page) (*answers.Service, error) {
	values := url.Values{}
	p.add(values)
	found := &answers.Service{}
	return found, c.answer(ctx, "/v1/services/"+url.PathEscape(name), values, found)
}

// Load returns the calls and errors of each center, and the recent load of up to 20 services of TrafficShifts. It needs no leader.
func (c *Client) Load(ctx context.Context, services ...string) (*answers.EstateLoad, error) {
	found := &answers.EstateLoad{}
	if err := c.answer(ctx, "/v1/load", url.Values{"service": services}, found); err != nil {
		return nil, fmt.Errorf("read the load: %w", err)
	}
	return found, nil
}

// answer asks for a page under /v1.
func (c *Client) answer(ctx context.Context, path string, values url.Values, into any) error {
	return c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		data, err := page(r.Get().RequestURI(path + "?" + values.Encode()).DoRaw(ctx))
		if apierrors.IsNotFound(err) && apierrors.HasStatusCause(err, metav1.CauseTypeUnexpectedServerResponse) {
			return apierrors.NewServiceUnavailable("this server's version doesn't have " + path + ": upgrade it") // another one may
		}
		if err != nil {
			return err
		}
		return json.Unmarshal(data, into)
	})
}
