package bootstrap

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// NetworkGatewayConfig describes an Envoy through which callers in other networks reach one cluster.
type NetworkGatewayConfig struct {
	Config
	// Listen, Admin and Secrets are as in GatewayConfig.
	Listen, Admin, Secrets string
	// Cluster is the name of the Cluster. The relays must be its own.
	Cluster string
	// From has the ranges of addresses that may connect.
	From      []string
	Telemetry Telemetry
}

// maxRanges limits From, so that the name of the listener stays within maxListenerName.
const maxRanges = 16

// NetworkGateway is like Envoy, for a network gateway.
func NetworkGateway(c NetworkGatewayConfig) (text []byte, secrets map[string][]byte, err error) {
	at, errs := openAddress(c.Listen, c.Admin)
	if len(validation.IsDNS1123Label(c.Cluster)) > 0 {
		errs = append(errs, field.Invalid(field.NewPath("cluster"), c.Cluster, "must be the name of the Cluster to which the gateway leads"))
	}
	envoy := EnvoyConfig{Config: c.Config, Listen: c.Listen, Admin: c.Admin, Secrets: c.Secrets, Telemetry: c.Telemetry}
	listener, telemetryErrs := envoy.reportingGateway(fmt.Sprintf("gateway/%s/%s/%s", c.Cluster, at, strings.Join(c.From, ",")))
	errs = slices.Concat(errs, validateRanges(field.NewPath("from"), c.From), telemetryErrs)
	if err := utilerrors.NewAggregate([]error{c.Config.Validate(), errs.ToAggregate()}); err != nil {
		return nil, nil, fmt.Errorf("bootstrap: %w", err)
	}
	file := envoy.gatewayFile("network-gateway", listener)
	delete(file, "cluster_manager") // it reports no load, because its callers have counted the calls
	return encodeAll(file, envoy.secrets())
}

func validateRanges(path *field.Path, ranges []string) (errs field.ErrorList) {
	switch {
	case len(ranges) == 0:
		return field.ErrorList{field.Required(path, "the addresses of the callers as the gateway sees them, as in 10.2.0.0/16")}
	case len(ranges) > maxRanges:
		return field.ErrorList{field.TooMany(path, len(ranges), maxRanges)}
	}
	for i, text := range ranges {
		refuse := func(why string) { errs = append(errs, field.Invalid(path.Index(i), text, why)) }
		switch from, err := netip.ParsePrefix(text); {
		case err != nil || from.Addr().Is4In6():
			refuse("must be a range of addresses, as in 10.2.0.0/16 or fd00:2::/48")
		case from.Bits() == 0:
			refuse("would open the cluster's services to everybody: list the ranges of your own networks")
		case from.Masked().String() != text:
			refuse("must be spelled " + from.Masked().String())
		case slices.Contains(ranges[:i], text):
			errs = append(errs, field.Duplicate(path.Index(i), text))
		}
	}
	return errs
}
