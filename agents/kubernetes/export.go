package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// serviceName is the estate's name of a Service.
func serviceName(namespace, name string) string { return name + "." + namespace }

// refusal is why a Service with a ServiceExport isn't exported: the reason of the condition Valid or Ready.
type refusal struct {
	condition mcsv1beta1.ServiceExportConditionType
	reason    mcsv1beta1.ServiceExportConditionReason
	message   string
}

func (r *refusal) Error() string { return r.message }

func invalidExport(reason mcsv1beta1.ServiceExportConditionReason, format string, args ...any) *refusal {
	return &refusal{mcsv1beta1.ServiceExportConditionValid, reason, fmt.Sprintf(format, args...)}
}

func failedExport(format string, args ...any) *refusal {
	return &refusal{mcsv1beta1.ServiceExportConditionReady, mcsv1beta1.ServiceExportReasonFailed, fmt.Sprintf(format, args...)}
}

// refused returns why a Service can't be exported, or nil.
func refused(s *corev1.Service) *refusal {
	switch {
	case s == nil:
		return invalidExport(mcsv1beta1.ServiceExportReasonNoService, "there is no Service with this name: create it, or delete the ServiceExport")
	case s.Spec.Type == corev1.ServiceTypeExternalName:
		return invalidExport(mcsv1beta1.ServiceExportReasonInvalidServiceType, "a Service of type ExternalName has no endpoints to export")
	case imported(s):
		return invalidExport(mcsv1beta1.ServiceExportReasonInvalidServiceType, "the Service belongs to a ServiceImport: only the clusters with its pods export it")
	case len(s.Spec.Ports) == 0:
		return failedExport("the Service has no ports: add those that its callers use to spec.ports")
	}
	return nil
}

// imported reports whether a Service was made for a ServiceImport. To export it again would send its endpoints in a circle.
func imported(s *corev1.Service) bool {
	return slices.ContainsFunc(s.OwnerReferences, func(o metav1.OwnerReference) bool {
		return o.Kind == mcsv1beta1.ServiceImportKindName && strings.HasPrefix(o.APIVersion, mcsv1beta1.GroupName+"/")
	})
}

// selectable reports whether Cluster.spec.exports is meant to select a Service. Some have no endpoints of this cluster. The API server's
// own Service needs a ServiceExport: calls of kubernetes.default must stay in the cluster.
func selectable(s *corev1.Service) bool {
	return s != nil && s.Spec.Type != corev1.ServiceTypeExternalName && !imported(s) && !(s.Namespace == metav1.NamespaceDefault && s.Name == "kubernetes")
}

// exportedSince is when an export began. On a conflict between clusters the oldest one wins.
func exportedSince(s *corev1.Service, export *mcsv1beta1.ServiceExport) time.Time {
	if export != nil {
		return export.CreationTimestamp.Time
	}
	return s.CreationTimestamp.Time
}

// translateService returns the record of a Service that is exported. Without a ServiceExport, export is nil.
func translateService(s *corev1.Service, export *mcsv1beta1.ServiceExport) *modelpb.Service {
	details := &modelpb.ServiceDetails{Headless: s.Spec.ClusterIP == corev1.ClusterIPNone}
	if s.Spec.SessionAffinity == corev1.ServiceAffinityClientIP {
		details.AffinitySeconds = uint32(corev1.DefaultClientIPServiceAffinitySeconds)
		if c := s.Spec.SessionAffinityConfig; c != nil && c.ClientIP != nil && c.ClientIP.TimeoutSeconds != nil {
			details.AffinitySeconds = uint32(*c.ClientIP.TimeoutSeconds)
		}
	}
	for _, family := range s.Spec.IPFamilies {
		details.IpFamilies = append(details.IpFamilies, families[family])
	}
	if p := s.Spec.InternalTrafficPolicy; p != nil && *p == corev1.ServiceInternalTrafficPolicyLocal {
		details.InternalTrafficPolicy = modelpb.InternalTrafficPolicy_INTERNAL_TRAFFIC_POLICY_LOCAL
	}
	if d := s.Spec.TrafficDistribution; d != nil {
		details.TrafficDistribution = *d
	}
	if ports := s.Spec.Ports; len(ports) == 1 {
		details.PortIsNamed = ports[0].Name == portName(corev1.ServicePort{Protocol: ports[0].Protocol, Port: ports[0].Port})
	}
	if export != nil {
		details.Labels, details.Annotations = export.Spec.ExportedLabels, export.Spec.ExportedAnnotations
	}
	message := &modelpb.Service{
		Name: serviceName(s.Namespace, s.Name), CreatedUnixMs: max(exportedSince(s, export).UnixMilli(), 0), Details: details,
	}
	for _, p := range s.Spec.Ports {
		message.Ports = append(message.Ports, translatePort(p))
	}
	return message
}

var families = map[corev1.IPFamily]modelpb.IPFamily{
	corev1.IPv4Protocol: modelpb.IPFamily_IP_FAMILY_IPV4, corev1.IPv6Protocol: modelpb.IPFamily_IP_FAMILY_IPV6,
}

func translatePort(p corev1.ServicePort) *modelpb.Port {
	port := &modelpb.Port{Name: portName(p), Number: uint32(p.Port)}
	if p.AppProtocol != nil {
		port.AppProtocol = *p.AppProtocol
	}
	switch p.Protocol {
	case corev1.ProtocolUDP:
		port.Transport = modelpb.Transport_TRANSPORT_UDP
	case corev1.ProtocolSCTP:
		port.Transport = modelpb.Transport_TRANSPORT_SCTP
	default:
		port.Protocol = model.ProtocolOf(port.AppProtocol)
	}
	return port
}

// portName is the port's name, or one like tcp-80 for a port without a name.
func portName(p corev1.ServicePort) string {
	if p.Name != "" {
		return p.Name
	}
	protocol := p.Protocol
	if protocol == "" {
		protocol = corev1.ProtocolTCP
	}
	return fmt.Sprintf("%s-%d", strings.ToLower(string(protocol)), p.Port)
}

// recordFields are those of a record, by their names in the objects that they come from.
var recordFields = strings.NewReplacer("details.labels", "spec.exportedLabels", "details.annotations", "spec.exportedAnnotations",
	"details.", "the Service's spec.", "ports[", "the Service's spec.ports[")

// encodeService returns the value of a Service's record, or why the estate can't have it.
func encodeService(message *modelpb.Service) ([]byte, *refusal) {
	if errs := model.ValidateService(message); len(errs) > 0 {
		return nil, failedExport("the Service can't be exported: %s", recordFields.Replace(errs.ToAggregate().Error()))
	}
	value, err := model.Encode(message)
	if err != nil {
		return nil, failedExport("the Service can't be exported: %s", err)
	}
	return value, nil
}
