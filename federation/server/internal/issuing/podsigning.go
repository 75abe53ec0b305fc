package issuing

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/federation/identity/identitypb"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server/internal/replica"
)

const (
	// PodValidity is how long the certificate of a pod is valid. While no server answers, running pods keep theirs for so long.
	PodValidity = 24 * time.Hour
	// podsPerSecond limits how many certificates a server signs for pods, and podsAtOnce a burst.
	podsPerSecond, podsAtOnce = 200, 1000
	// cellPrefix begins the name in the certificate of a cell's workload.
	cellPrefix = "cell/"
)

// podSigning issues certificates for pods, when the agent of their cluster has checked their tokens. They are not recorded in the log:
// there are too many, and they end soon.
type podSigning struct {
	identitypb.UnimplementedPodsServer
	*issuer
	audit *identityAudit
	limit *rate.Limiter
}

// Sign implements the service Pods.
func (s *podSigning) Sign(ctx context.Context, request *identitypb.PodRequest) (*identitypb.CertificateResponse, error) {
	if s.Signing == nil {
		return nil, status.Errorf(codes.Unimplemented, "server %s signs no certificates: its configuration has no field signing",
			s.Name)
	}
	caller, err := identity.Caller(ctx)
	if err != nil {
		return nil, status.Error(codes.Unauthenticated, err.Error())
	}
	if !s.limit.Allow() {
		return nil, status.Errorf(codes.ResourceExhausted, "server %s signs at most %d certificates for pods each second: try again",
			s.Name, podsPerSecond)
	}
	name, answer, err := s.sign(ctx, caller.Cluster(), request)
	s.audit.write(identityEvent{
		Verb: "sign", Caller: caller.String(), Identity: name, ServiceAccount: request.GetNamespace() + "/" + request.GetServiceAccount(), Err: err,
	})
	return answer, issueStatus(err)
}

// signsPodsAgain returns when the pods of a revoked cluster may get certificates. The times in a certificate are whole seconds, so
// one that is signed earlier would count as revoked for all its life.
func signsPodsAgain(revoked time.Time) time.Time {
	return revoked.Add(identity.RevocationSettles).Truncate(time.Second).Add(time.Second)
}

// sign returns the identity, as far as it is known, and its certificate.
func (s *podSigning) sign(ctx context.Context, cluster string, request *identitypb.PodRequest) (string, *identitypb.CertificateResponse, error) {
	if n := len(request.GetRequest()); n > MaxJoinRequest {
		return "", nil, fmt.Errorf("%w: request: it has %d bytes: it must have at most %d", replica.ErrRefused, n, MaxJoinRequest)
	}
	declared := s.declared(cluster)
	if declared == nil {
		return "", nil, fmt.Errorf("%w: cluster %s is not declared", replica.ErrRefused, cluster)
	}
	name, err := podName(declared, s.Machine.View().Lookup(), request)
	if err != nil {
		return "", nil, fmt.Errorf("%w: %w", replica.ErrRefused, err)
	}
	id := identity.ID{Role: identity.RoleWorkload, Name: name}
	if s.Machine.Identity(id.RoleName()).GetRevoked() != 0 {
		return id.RoleName(), nil, fmt.Errorf("%w: %s is revoked: `pentad certs restore workload %s` takes that back",
			replica.ErrRefused, id.RoleName(), name)
	}
	revoked := time.UnixMilli(s.Machine.Identity(ClusterRole + "/" + cluster).GetRevokedAtUnixMs())
	if wait := signsPodsAgain(revoked).Sub(s.Now()); wait > 0 {
		return id.RoleName(), nil, fmt.Errorf("cluster %s was revoked a moment ago: its pods get certificates in %s", cluster, wait.Round(time.Second))
	}
	answer, err := s.issue(ctx, ca.Request{ID: id, Cluster: cluster, Validity: PodValidity}, request.GetRequest(),
		func(*intentpb.Certificate) error { return nil })
	return id.RoleName(), answer, err
}

// declared returns a declared Cluster, or nil.
func (s *issuer) declared(cluster string) *v1alpha1.Cluster {
	for c := range s.Machine.View().Lookup().Clusters() {
		if c.Name == cluster {
			return c
		}
	}
	return nil
}

// podName returns the name that a pod gets in its certificate. Names with rights are only for the ServiceAccounts that the Cluster gives
// them to.
func podName(cluster *v1alpha1.Cluster, lookup v1alpha1.Lookup, r *identitypb.PodRequest) (string, error) {
	namespace, account := r.GetNamespace(), r.GetServiceAccount()
	switch {
	case cluster.Spec.Type != v1alpha1.ClusterKubernetes:
		return "", fmt.Errorf("cluster %s has no pods: its spec.type is %s", cluster.Name, cluster.Spec.Type)
	case len(validation.IsDNS1123Label(namespace)) > 0:
		return "", fmt.Errorf("namespace: %.64q must be the name of a namespace", namespace)
	case len(validation.IsDNS1123Subdomain(account)) > 0:
		return "", fmt.Errorf("service_account: %.64q must be the name of a ServiceAccount", account)
	}
	own := "pod/" + cluster.Name + "/" + namespace + "/" + account
	if r.GetName() == "" || r.GetName() == own {
		return own, nil
	}

	name := r.GetName()
	unitization := unitizationWithCell(lookup, cluster.Name, name)
	for _, w := range cluster.Spec.Workloads {
		allowed := slices.Contains(w.Names, name) || unitization != "" && slices.Contains(w.Unitizations, unitization)
		if w.Namespace == namespace && w.ServiceAccount == account && allowed {
			return name, nil
		}
	}

	refusal := fmt.Sprintf("name: ServiceAccount %s/%s may not have %.80q", namespace, account, name)
	switch {
	case unitization != "":
		return "", fmt.Errorf("%s: an admin must add {namespace: %s, serviceAccount: %s, unitizations: [%s]} to spec.workloads of Cluster %s",
			refusal, namespace, account, unitization, cluster.Name)
	case strings.HasPrefix(name, cellPrefix):
		return "", fmt.Errorf("%s: no Unitization has that cell in cluster %s: declare the cell, check its center and its selector "+
			"clusters, or add the name to spec.workloads of Cluster %s", refusal, cluster.Name, cluster.Name)
	}
	return "", fmt.Errorf("%s: spec.workloads of Cluster %s must give it that name", refusal, cluster.Name)
}

// unitizationWithCell returns the Unitization of the cell with a name such as cell/rz01.hz-a. It returns "" unless that cell includes
// the cluster.
func unitizationWithCell(lookup v1alpha1.Lookup, cluster, name string) (found string) {
	cell, ok := strings.CutPrefix(name, cellPrefix)
	if !ok {
		return ""
	}

	for u := range lookup.Unitizations() {
		selector := v1alpha1.ClusterSelector{Unitization: u.Name, Cells: []string{cell}}
		selector.EachCell(lookup, func(_ *v1alpha1.Unit, _ string, clusters []string) {
			if slices.Contains(clusters, cluster) {
				found = u.Name
			}
		})
	}
	return found
}
