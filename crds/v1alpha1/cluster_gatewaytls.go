package v1alpha1

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ClusterGatewayTLS asks for mutual TLS at the network gateways of a cluster.
type ClusterGatewayTLS struct {
	// mode is Accept, Prefer or Require. While calls cross the gateways, change it by one step at a time, in this order or backwards.
	Mode GatewayTLSMode `json:"mode"`
	// identity is the workload in the gateways' certificates, such as workload/gateway-hz-a. The cluster's instances believe what this workload
	// says about its callers, so nothing else may use it.
	Identity string `json:"identity"`
}

// GatewayTLSMode is a step on the way to mutual TLS.
//
// +enum
type GatewayTLSMode string

const (
	// GatewayTLSAccept lets the gateways take mutual TLS. Callers don't use it yet.
	GatewayTLSAccept GatewayTLSMode = "Accept"
	// GatewayTLSPrefer makes callers use mutual TLS. The gateways still take calls without it, and log them.
	GatewayTLSPrefer GatewayTLSMode = "Prefer"
	// GatewayTLSRequire makes the gateways refuse calls without a certificate.
	GatewayTLSRequire GatewayTLSMode = "Require"
)

// ConditionGatewaysSecured is the type of a Cluster's condition that is True while relays confirm that its gateways require mutual TLS.
const ConditionGatewaysSecured = "GatewaysSecured"

// Reasons of ConditionGatewaysSecured.
const (
	// ReasonTLSRequired: the mode Require is in force.
	ReasonTLSRequired = "TLSRequired"
	// ReasonTLSOptional: another mode is in force, or none.
	ReasonTLSOptional = "TLSOptional"
	// ReasonTLSUnsupported: the message names gateways or callers that can't follow the mode.
	ReasonTLSUnsupported = "TLSUnsupported"
	// ReasonTLSUnconfirmed: the message says which reports are missing.
	ReasonTLSUnconfirmed = "TLSUnconfirmed"
)

func validateGatewayTLS(path *field.Path, tls *ClusterGatewayTLS) field.ErrorList {
	if tls == nil {
		return nil
	}
	errs := validateEnum(path.Child("mode"), tls.Mode, GatewayTLSAccept, GatewayTLSPrefer, GatewayTLSRequire)
	if !validIdentity(tls.Identity) || strings.Contains(tls.Identity, "*") {
		errs = append(errs, field.Invalid(path.Child("identity"), tls.Identity, fmt.Sprintf(
			"must be the workload in the gateways' certificates, as in workload/gateway-hz-a: at most %d bytes, without wildcards", maxIdentity)))
	}
	return errs
}

// validateOwnGatewayIdentity refuses an identity whose key another cluster holds. That cluster could call as any workload here.
func validateOwnGatewayIdentity(path *field.Path, cluster *Cluster, lookup Lookup) field.ErrorList {
	own := cluster.Spec.GatewayTLS
	if own == nil {
		return nil
	}
	if pod, ok := strings.CutPrefix(own.Identity, "workload/pod/"); ok && !strings.HasPrefix(pod, cluster.Name+"/") {
		return field.ErrorList{field.Invalid(path, own.Identity, "is a pod of another cluster: must begin with workload/pod/"+cluster.Name+"/")}
	}
	for other := range lookup.Clusters() {
		if tls := other.Spec.GatewayTLS; tls != nil && other.Name != cluster.Name && tls.Identity == own.Identity {
			return field.ErrorList{field.Invalid(path, own.Identity,
				fmt.Sprintf("belongs to the gateways of cluster %q: give each cluster's gateways their own workload", other.Name))}
		}
	}
	return nil
}
