package render

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"pentad.dev/pentad/crds/v1alpha1"
)

// A resource whose content depends on the policy of its service has a second record in the feed: its bare form, for data planes that
// reject the policy (rule 11). The kind is barePrefix and the type URL. The value is a line with the service and a hash of the policy,
// followed by the Body. Routes of the Gateway API count as a part of the policy.
//
// Endpoints have no bare form. A policy only chooses and orders them, which no data plane can reject, and it may have a reason to keep
// calls out of a region.
const barePrefix = "bare "

// Bare is a resource without the policy of its service.
type Bare struct {
	// Type is the type URL.
	Type string
	// Service and Version identify the policy. Like Body, they are empty for a deleted record.
	Service, Version string
	Body             []byte
}

// BareOf reads a record of a Renderer's feed. It returns false if the record is not a bare form.
func BareOf(kind string, value []byte) (Bare, bool) {
	typeURL, ok := strings.CutPrefix(kind, barePrefix)
	if !ok {
		return Bare{}, false
	}
	line, body, _ := bytes.Cut(value, []byte("\n"))
	service, version, _ := strings.Cut(string(line), " ")
	return Bare{Type: typeURL, Service: service, Version: version, Body: body}, true
}

// bareForms returns the records of the bare forms for a rendering.
func bareForms(before, now rendering, v View) ([]Resource, error) {
	if now.service.Policy == nil && now.service.Routes == nil {
		return nil, nil
	}
	if shared(before.clusters, now.clusters) && shared(before.routes, now.routes) {
		return before.bare, nil
	}
	policy, policyErr := json.Marshal(now.service.Policy)
	gamma, gammaErr := gammaVersion(now.service)
	s := *now.service
	s.Policy, s.Routes = nil, nil
	if now.service.Policy.MutualTLS() {
		s.Policy = &v1alpha1.ServicePolicySpec{Access: now.service.Policy.Access}
	}
	bareClusters, clustersErr := clusters(&s, now.pools, v)
	bareRoutes, _, routesErr := routes(&s, now.cells, now.pools, v)
	if err := errors.Join(policyErr, gammaErr, clustersErr, routesErr); err != nil {
		return nil, err
	}
	full := map[Name][]byte{}
	for _, res := range slices.Concat(now.clusters, now.routes) {
		full[Name{res.Type, res.Name}] = res.Body
	}
	line := fmt.Appendf(nil, "%s %016x\n", s.Name, xxhash.Sum64(append(policy, gamma...)))
	var out []Resource
	for _, res := range slices.Concat(bareClusters, bareRoutes) {
		if !bytes.Equal(res.Body, full[Name{res.Type, res.Name}]) {
			out = append(out, Resource{Type: barePrefix + res.Type, Name: res.Name, Body: slices.Concat(line, res.Body)})
		}
	}
	return out, nil
}
