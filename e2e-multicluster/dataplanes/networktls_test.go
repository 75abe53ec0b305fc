//go:build linux && e2e

package dataplanes

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
)

const (
	// gatewayWorkload matches a wildcard in crossingRules. So every caller would get in if the gateway lent its rights.
	gatewayWorkload = "infra/gateway"
	crossingRules   = "access: {servers: [workload/orders, workload/pay], allow: [{callers: [workload/checkout, workload/infra/*]}]}"
	uncertified     = "403 CERTIFICATE_REQUIRED"
)

// crossedShop is a checkedShop whose callers are in another network. Its service plain has no access rules, and names its callers too.
type crossedShop struct {
	checkedShop
	gateway      *envoy
	gatewayFiles identity.Files
	// early is a connection from before the gateway had TLS.
	early net.Conn
}

func TestMutualTLSBetweenNetworks(t *testing.T) {
	s := &crossedShop{checkedShop: checkedShop{estate: startNetworks(t)}}
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"calls cross without TLS", s.start},
		{"TLS is switched on, and no call fails", s.switchTLSOn},
		{"the gateway refuses strangers", s.checkStrangers},
		{"nobody can forge a caller", s.checkForgeries},
		{"callers fail over between instances without TLS and a gateway with it", s.checkMixed},
		{"rotated certificates are used", s.checkRotation},
		{"TLS is switched off, and no call fails", s.switchTLSOff},
		{"a gateway with another identity gets no calls", s.checkImpostor},
	} {
		begun := time.Now()
		step.run()
		t.Logf("%s (%s)", step.name, time.Since(begun).Round(time.Millisecond))
	}
}

// in returns the flags for a data plane at the relays of a center.
func (s *crossedShop) in(place string, files identity.Files, flags ...string) []string {
	relays := s.site.Relays(place)
	return append(showing(files, "--center", place, "--relay", relays[0], "--relay", relays[1]), flags...)
}

func (s *crossedShop) start() {
	free := freeAddresses(s.T, 2)
	s.application, s.ordersAt, s.payAt = s.startApplication(), free[0], free[1]
	s.applyAccess("orders", crossingRules)
	s.applyAccess("pay", crossingRules)
	s.runEnvoy("envoy", "orders", s.in(center, s.issueWorkload("orders"), "--secrets", s.TempDir(),
		"--inbound", s.ordersAt+"="+s.application, "--access", "orders", "--no-guard")...)
	s.startGRPCServer("pay", s.payAt, s.in(center, s.issueWorkload("pay"))...)
	s.more = func() []object {
		return []object{exported("orders", s.ordersAt), exported("pay", s.payAt), exported("plain", s.application)}
	}
	s.declareUnits()
	s.register()
	s.gatewayFiles, s.checkout = s.issueWorkload(gatewayWorkload), s.issueWorkload("checkout")
	s.gateway = s.runEnvoy("network-gateway", "between", s.in(center, s.gatewayFiles, "--secrets", s.TempDir(),
		"--cluster", servingCluster, "--from", "127.0.0.1/32")...)
	s.separate(s.gateway)

	s.web = s.startHolder("checkout", object{"relays": s.site.Relays(s.callersIn)})
	s.checkoutEnvoy = s.runEnvoy("envoy", "checkout", "--sidecar", s.web.socket)
	s.awaitCalls(s.gateway, "plain:http", func() { s.requesting(nil, s.checkoutEnvoy.egress, "GET /", "Host", "plain")() })
	s.planes = append(s.planes, dataPlane{"Envoy", grpcCall(s.T, s.checkoutEnvoy.egress)})
	s.startLibrary("Go", "Go", s.in(s.callersIn, s.checkout)...)
	for language, address := range map[string]string{"Java": s.web.port, "Node": s.web.socket, "Python": s.web.socket} {
		s.startLibrary(language, language, showing(s.web.files, "--sidecar", address)...)
	}
	for _, c := range callers(s.T, "Envoy", s.checkoutEnvoy.egress, "")[:3] { // without TCP
		s.beginCalling(c)
	}
	s.allGet("plain", unknown)
	s.allGet("orders", "Unavailable")
	s.settle("the callers started", 0)
}

// allGet waits until each data plane has an outcome at a service.
func (s *crossedShop) allGet(service, want string) {
	s.Helper()
	for _, p := range s.planes {
		s.becomes(p.node+" calls "+service, want, p.to(service))
	}
}

// setTLS sets spec.gatewayTLS, or removes it if the mode is empty.
func (s *crossedShop) setTLS(mode v1alpha1.GatewayTLSMode, workload string) {
	until(s.T, "the cluster gets the mode "+string(mode), func() error {
		c, err := s.operator.Clusters().Get(s.ctx, servingCluster, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if c.Spec.GatewayTLS = nil; mode != "" {
			c.Spec.GatewayTLS = &v1alpha1.ClusterGatewayTLS{Mode: mode, Identity: "workload/" + workload}
		}
		_, err = s.operator.Clusters().Update(s.ctx, c, metav1.UpdateOptions{})
		return err
	})
}

// shows waits until status, reason and message of the condition match a pattern. It repeats the calls meanwhile, because relays get only
// samples of them.
func (s *crossedShop) shows(pattern string, calls ...attempt) {
	s.Helper()
	until(s.T, "the cluster has its condition", func() error {
		for _, call := range calls {
			call()
		}
		c, err := s.operator.Clusters().Get(s.ctx, servingCluster, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if got := meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionGatewaysSecured); got != nil {
			return matches(fmt.Sprint(got.Status, " ", got.Reason, " ", got.Message), pattern)
		}
		return errors.New("it has none")
	})
}

func (s *crossedShop) logs(pattern string) {
	s.Helper()
	until(s.T, "the gateway logs a call", func() error {
		log, err := os.ReadFile(s.gateway.stderr)
		return errors.Join(err, matches(string(log), `(?s:.*)`+pattern))
	})
}

func (s *crossedShop) atGateway(files *identity.Files, service string, headers ...string) attempt {
	return s.requesting(files, s.gateway.egress, "GET /", append(headers, "Host", service+":80")...)
}

func (s *crossedShop) switchTLSOn() {
	var err error
	s.early, err = net.Dial("tcp", s.gateway.egress)
	s.must(err)
	s.Cleanup(func() { _ = s.early.Close() })
	s.setTLS(v1alpha1.GatewayTLSAccept, gatewayWorkload)
	s.shows("False TLSOptional mode Accept is in force")

	s.setTLS(v1alpha1.GatewayTLSPrefer, gatewayWorkload)
	bare := s.runEnvoy("envoy", "bare", "--sidecar", s.web.port) // this port serves no certificate
	for _, service := range []string{"plain", "orders", "pay"} {
		s.allGet(service, "checkout")
	}
	withoutCertificate := s.requesting(nil, bare.egress, "GET /bare", "Host", "plain")
	s.becomes("Prefer admits a caller without a certificate", unknown, withoutCertificate)
	s.is("access rules don't", denied, s.requesting(nil, bare.egress, "GET /", "Host", "orders"))
	s.shows(`False TLSUnsupported .*callers at relay \S+ have no known certificate, such as "bare":`)
	s.shows(`False TLSUnsupported .*127.0.0.1 called \S+ without a certificate`, withoutCertificate)
	s.logs(`"would be denied".*"/bare".*"plain"`)
	s.logs(`"denied".*"ACCESS_DENIED".*"orders`)

	s.setTLS(v1alpha1.GatewayTLSRequire, gatewayWorkload)
	s.becomes("Require refuses a caller without a certificate", uncertified, withoutCertificate)
	s.must(bare.process.Kill())
	s.shows("True TLSRequired")
	s.expect(shardedService, "4", "rz01")
	s.expect(shardedService, "5", "rz02")
	s.settle("TLS was switched on", 0)
}

func (s *crossedShop) checkStrangers() {
	s.is("no TLS", uncertified, s.atGateway(nil, "plain"))
	s.shows(`False TLSUnsupported 127.0.0.1 called plain without a certificate`, s.atGateway(nil, "plain")) // no relay knows this caller
	s.is("TLS without a certificate", "no answer", s.atGateway(&identity.Files{}, "plain"))
	s.is("a certificate of another CA", "no answer", s.atGateway(s.issueOutside(), "plain"))
	s.is("a load balancer's check", "", s.requesting(nil, s.gateway.egress, "GET /.pentad/ready"))
	s.must(refusesStrangers(s.ctx, s.gateway.egress))

	_, err := fmt.Fprint(s.early, "GET / HTTP/1.1\r\nHost: plain:80\r\nX-Forwarded-Client-Cert: URI=a\r\n\r\n")
	s.must(errors.Join(err, s.early.SetDeadline(time.Now().Add(patience))))
	response, err := http.ReadResponse(bufio.NewReader(s.early), nil)
	s.must(err)
	s.must(errors.Join(matches(response.Status, "403"), response.Body.Close()))

	stolen := s.issueWorkload("stolen")
	open := s.atGateway(&stolen, "plain")
	s.is("any workload at a service without rules", "stolen", open)
	_, err = s.operator.RevokeIdentity(s.ctx, "workload", "stolen", "stolen")
	s.must(err)
	s.becomes("a revoked workload on an open connection", uncertified, open)
}

func (s *crossedShop) checkForgeries() {
	mail, prefix := s.issueWorkload("mail"), "spiffe://"+trustDomain+"/workload/"
	as := func(name string) []string {
		return []string{"x-pentad-caller", prefix + name, "x-forwarded-client-cert", "URI=" + prefix + name}
	}
	s.is("a caller that no rule names", denied, s.atGateway(&mail, "orders"))
	s.is("the same by gRPC", "PermissionDenied", s.callingWithTLS(mail, s.gateway.egress, "pay"))
	s.is("a forged header at the gateway", denied, s.atGateway(&mail, "orders", as("checkout")...))
	s.is("a forged header without TLS", uncertified, s.atGateway(nil, "orders", as("checkout")...))
	s.is("a forged header for a service without rules", "mail", s.atGateway(&mail, "plain", as("checkout")...))
	s.is("a header that an application has copied", "checkout", s.requesting(nil, s.checkoutEnvoy.egress, "GET /", append(as("infra/a"), "Host", "orders")...))
	for _, c := range []struct {
		what, claimed, envoy, grpc string
		files                      identity.Files
	}{
		{"a stranger names an allowed caller", "checkout", denied, "PermissionDenied", mail},
		{"an allowed caller names another", "infra/a", denied, "PermissionDenied", s.checkout},
		{"the gateway names a stranger", "mail", denied, "PermissionDenied", s.gatewayFiles},
		{"the gateway names an allowed caller", "infra/a", "infra/a", "infra/a", s.gatewayFiles},
	} {
		s.is(c.what+" at Envoy", c.envoy, s.requesting(&c.files, s.ordersAt, "GET /", as(c.claimed)...))
		s.is(c.what+" at a gRPC server", c.grpc, s.callingWithTLS(c.files, s.payAt, "pay", as(c.claimed)...))
	}
	s.applyAccess("orders", strings.Replace(crossingRules, "{servers", "{mode: Report, servers", 1))
	s.becomes("with Report, the gateway replaces a forged header", "mail", s.atGateway(&mail, "orders", as("checkout")...))
	s.is("with Report, the instance refuses it", denied, s.requesting(&mail, s.ordersAt, "GET /", as("checkout")...))
}

// An instance in the callers' network sees no certificate, so the answer shows which way a call took.
func (s *crossedShop) checkMixed() {
	exportNear := func(services ...object) {
		text, err := yaml.Marshal(object{"services": services})
		s.must(errors.Join(err, process.ReplaceFile(s.path("registry", s.callersIn+".yaml"), text, 0o644)))
	}
	before := len(s.callers)
	for _, p := range s.planes {
		s.keepCalling(&caller{name: p.node + " to plain", call: func(ctx context.Context) (string, error) { return p.call(ctx, "plain", "0") }})
	}
	exportNear(exported("plain", s.application))
	s.allGet("plain", unknown)
	s.settle("an instance appeared in the callers' network", 0)
	exportNear(exported("plain", freeAddresses(s.T, 1)[0])) // it counts as ready, but nothing listens
	s.allGet("plain", "checkout")
	exportNear(exported("other", s.application))
	s.allGet("other", unknown)
	for _, c := range s.callers[before:] { // calls to the dead instance may have failed
		c.take()
	}
}

func (s *crossedShop) checkRotation() {
	replace := func(files, next identity.Files) {
		s.must(errors.Join(os.Rename(next.Key, files.Key), os.Rename(next.Cert, files.Cert)))
	}
	replace(s.gatewayFiles, s.issueWorkload(gatewayWorkload))
	want, err := tls.LoadX509KeyPair(s.gatewayFiles.Cert, s.gatewayFiles.Key)
	s.must(err)
	until(s.T, "the gateway shows its next certificate", func() error {
		conn, err := tls.Dial("tcp", s.gateway.egress, s.clientTLS(s.checkout))
		if err != nil {
			return err
		}
		defer conn.Close()
		if !bytes.Equal(conn.ConnectionState().PeerCertificates[0].Raw, want.Certificate[0]) {
			return errors.New("it shows another")
		}
		return nil
	})
	// A certificate with another name shows that it is used. Calls to another service need a new connection.
	files := s.issueWorkload("infra/first")
	proxy := s.runEnvoy("envoy", "renewing", s.in(s.callersIn, files, "--secrets", s.TempDir())...)
	s.becomes("a caller's first certificate", "infra/first", s.requesting(nil, proxy.egress, "GET /", "Host", "orders"))
	replace(files, s.issueWorkload("infra/next"))
	until(s.T, "Envoy reads the next certificate", func() error {
		text, err := proxy.page("/certs")
		if strings.Contains(text, "infra/first") {
			return errors.New(text)
		}
		return err
	})
	s.becomes("a caller's next certificate", "infra/next", dataPlane{call: grpcCall(s.T, proxy.egress)}.to("pay"))
	s.settle("certificates were rotated", 0)
}

func (s *crossedShop) switchTLSOff() {
	for _, mode := range []v1alpha1.GatewayTLSMode{v1alpha1.GatewayTLSPrefer, v1alpha1.GatewayTLSAccept} {
		s.setTLS(mode, gatewayWorkload)
		s.shows("False TLSOptional mode " + string(mode) + " is in force")
	}
	s.allGet("plain", unknown)
	s.setTLS("", "")
	s.becomes("the gateway has no TLS", "no answer", func() string { return s.atGateway(&s.checkout, "plain")() })
	s.settle("TLS was switched off", 0)
	for _, proxy := range []*envoy{s.gateway, s.checkoutEnvoy} {
		if rejected := proxy.rejected(); len(rejected) > 0 {
			s.Errorf("%s rejected %v", proxy.name, rejected)
		}
	}
}

func (s *crossedShop) checkImpostor() {
	s.setTLS(v1alpha1.GatewayTLSRequire, "another")
	s.shows(`False TLSUnsupported .*gateway "between" is \S+/` + gatewayWorkload)
	s.allGet("plain", "Unavailable")
	s.becomes("instances don't believe it", denied, s.atGateway(&s.checkout, "orders"))
}
