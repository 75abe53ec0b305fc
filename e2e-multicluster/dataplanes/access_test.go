//go:build linux && e2e

package dataplanes

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
)

const (
	// webPod is long enough to exceed Envoy's usual limit for regular expressions.
	webPod      = "pod/hz-a-k8s/a-namespace-with-a-name-of-nearly-the-greatest-length/the-account-of-the-web-servers-of-the-shop"
	denied      = "403 ACCESS_DENIED"
	ordersRules = `
gateway: {hosts: [shop.example.com], port: http}
access:
  mode: MODE
  servers: [workload/orders]
  allow:
  - callers: [workload/checkout, workload/gateway, workload/pod/*/a-namespace-with-a-name-of-nearly-the-greatest-length/the-account-of-the-web-servers-of-the-shop]
  - {callers: [workload/audit/**], paths: [/orders], methods: [GET]}
  - {callers: [anyone], paths: [/healthz]}
`
	payRules = `
access:
  mode: MODE
  servers: [workload/pay]
  allow: [{callers: [workload/checkout, workload/pod/**], paths: [/grpc.health.v1.Health]}]
`
)

// checkedShop has two services that check their callers: orders behind an Envoy, and pay as a proxyless gRPC server.
type checkedShop struct {
	*estate
	application, ordersAt, payAt string
	orders, pay, web             *holder
	front                        *envoy
	stopPay                      func()
	// checkout calls through an Envoy without a sidecar.
	checkout      identity.Files
	checkoutEnvoy *envoy
	// allowed are data planes with the names under which the services know them.
	allowed []knownPlane
	// bare is a gRPC library of an allowed workload that has no certificate. mail is a workload that no rule names.
	bare, mail dataPlane
}

type knownPlane struct {
	dataPlane
	name string
}

func TestOnlyAllowedCallersReachAService(t *testing.T) {
	s := &checkedShop{estate: startEstate(t)}
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"instances without rules refuse every call", s.startWithoutRules},
		{"a running service goes to Enforce, and no allowed call fails", s.switchOn},
		{"only the certificate counts", s.checkCertificates},
		{"paths and methods can't be disguised", s.checkRequests},
		{"a gateway calls with its certificate", s.checkGateway},
		{"the rules come before the guard", s.checkGuard},
		{"callers refuse other servers", s.checkServers},
		{"an Envoy without a sidecar checks callers", s.checkWithoutSidecar},
		{"an Envoy without secrets keeps its other services", s.checkWithoutSecrets},
		{"renewed certificates are used", s.checkRenewal},
		{"changes hold for open connections", s.checkChanges},
		{"the examples in the manual are accepted", s.applyExamples},
		{"the rules hold without servers and relays", s.checkAlone},
	} {
		begun := time.Now()
		step.run()
		t.Logf("%s (%s)", step.name, time.Since(begun).Round(time.Millisecond))
	}
}

func (s *checkedShop) startInstances() {
	s.front = s.runEnvoy("envoy", "orders", "--sidecar", s.orders.socket, "--inbound", s.ordersAt+"="+s.application, "--access", "orders", "--no-guard")
	s.stopPay = s.startGRPCServer("pay", s.payAt, showing(s.pay.files, "--sidecar", s.pay.socket)...)
}

func (s *checkedShop) setMode(mode string) {
	s.applyAccess("orders", strings.Replace(ordersRules, "MODE", mode, 1))
}

func (s *checkedShop) startWithoutRules() {
	free := freeAddresses(s.T, 2)
	s.application, s.ordersAt, s.payAt = s.startApplication(), free[0], free[1]
	s.orders, s.pay, s.web = s.startHolder("orders", nil), s.startHolder("pay", nil), s.startHolder(webPod, nil)
	s.startInstances()
	get := s.requesting(nil, s.ordersAt, "GET /")
	s.becomes("Envoy without a policy", "503 NO_ACCESS_RULES", get)
	pay := dataPlane{call: grpcCall(s.T, s.payAt)}.to("pay")
	s.becomes("a gRPC server without a policy", "Unavailable", pay)

	s.setMode("Open")
	s.applyAccess("pay", strings.Replace(payRules, "MODE", "Open", 1))
	s.becomes("Envoy of a service that isn't exported yet", unknown, get)
	s.becomes("a gRPC server of a service that isn't exported yet", unknown, pay)
	s.more = func() []object { return []object{exported("orders", s.ordersAt), exported("pay", s.payAt)} }
	s.register()
}

func (s *checkedShop) switchOn() {
	s.checkout = s.issueWorkload("checkout")
	s.checkoutEnvoy = s.runEnvoy("envoy", "checkout", s.withoutSidecar(s.checkout)...)
	relays := s.site.Relays(center)
	s.allowed = []knownPlane{
		{dataPlane{"Envoy", grpcCall(s.T, s.checkoutEnvoy.egress)}, "checkout"},
		{dataPlane{"Envoy with a sidecar", grpcCall(s.T, s.runEnvoy("envoy", "web", "--sidecar", s.web.socket).egress)}, webPod},
		{s.startLibrary("Go", "Go", showing(s.issueWorkload("checkout"), "--relay", relays[0], "--relay", relays[1])...), "checkout"},
		{s.startLibrary("Java", "Java", showing(s.web.files, "--sidecar", s.web.port)...), webPod},
		{s.startLibrary("Node", "Node", showing(s.web.files, "--sidecar", s.web.socket)...), webPod},
		{s.startLibrary("Python", "Python", showing(s.web.files, "--sidecar", s.web.socket)...), webPod},
	}
	s.bare = s.startLibrary("Node without a certificate", "Node", "--sidecar", s.web.socket)
	s.mail = s.startLibrary("Go of the mail", "Go", showing(s.issueWorkload("mail"), "--relay", relays[0], "--relay", relays[1])...)
	s.beginCalling(&caller{name: "HTTP to orders", call: httpCall(s.T, s.checkoutEnvoy.egress, "orders", false)})
	for _, p := range s.allowed {
		s.becomes(p.node+" calls pay without TLS", unknown, p.to("pay"))
		s.becomes(p.node+" calls orders without TLS", unknown, p.to("orders"))
		s.keepCalling(&caller{name: p.node + " to orders", call: func(ctx context.Context) (string, error) { return p.call(ctx, "orders", "0") }})
	}
	s.settle("the callers started", 0)

	s.setMode("Report")
	for _, p := range s.allowed {
		s.becomes(p.node+" shows its certificate", p.name, p.to("orders"))
	}
	s.becomes("Report admits a caller without a certificate", unknown, s.bare.to("orders"))
	s.becomes("Report admits a caller that no rule names", "mail", s.mail.to("orders"))
	s.reported("would be denied", "shadow_denied")

	s.setMode("Enforce")
	s.applyAccess("pay", strings.Replace(payRules, "MODE", "Enforce", 1))
	s.expectRules()
	s.reported("denied", "denied")
	s.settle("orders went from Open to Enforce", 0)
}

// reported waits until the Envoy in front of orders has counted and logged a call of the mail.
func (s *checkedShop) reported(verdict, counter string) {
	until(s.T, "Envoy reports a call as "+verdict, func() error {
		text, err := s.front.page("/stats?filter=rbac")
		if err != nil || !regexp.MustCompile(`inbound_\d+\.rbac\.access\.`+counter+`: [1-9]`).MatchString(text) {
			return fmt.Errorf("its counters are %s (%v)", text, err)
		}
		log, err := os.ReadFile(s.front.stderr)
		for line := range bytes.Lines(log) {
			var entry struct{ Access, Caller, Path string }
			if json.Unmarshal(line, &entry) == nil && entry.Access == verdict && callerIn(entry.Caller) == "mail" && strings.HasSuffix(entry.Path, "/Check") {
				return nil
			}
		}
		return fmt.Errorf("its log is %.1000s (%v)", log, err)
	})
}

// expectRules waits until each data plane gets from both services what their first rules say.
func (s *checkedShop) expectRules() {
	s.Helper()
	for _, service := range []string{"orders", "pay"} {
		s.becomes(service+" refuses a caller that no rule names", "PermissionDenied", s.mail.to(service))
		for _, p := range s.allowed {
			s.becomes(p.node+" calls "+service, p.name, p.to(service))
		}
	}
	s.becomes("orders refuses a caller without a certificate", "PermissionDenied", s.bare.to("orders"))
	s.becomes("pay refuses a caller without a certificate", "Unavailable", s.bare.to("pay"))
}

// is checks the outcome of one attempt.
func (s *checkedShop) is(what, want string, try attempt) {
	s.Helper()
	if err := try.gives(want); err != nil {
		s.Errorf("%s: %v", what, err)
	}
}

// issueOutside returns a certificate for checkout from a new authority.
func (s *checkedShop) issueOutside() *identity.Files {
	authority, err := ca.Create(trustDomain, time.Hour)
	s.must(err)
	made, err := authority.Make(ca.Request{ID: identity.ID{TrustDomain: trustDomain, Role: identity.RoleWorkload, Name: "checkout"}, Validity: time.Hour})
	s.must(err)
	folder := s.TempDir()
	files := &identity.Files{Cert: filepath.Join(folder, "tls.crt"), Key: filepath.Join(folder, "tls.key")}
	s.must(errors.Join(os.WriteFile(files.Cert, made.Cert, 0o600), os.WriteFile(files.Key, made.Key, 0o600)))
	return files
}

func (s *checkedShop) checkCertificates() {
	forged := []string{"x-forwarded-client-cert", "URI=spiffe://" + trustDomain + "/workload/checkout"}
	mail, similar := s.issueWorkload("mail"), s.issueWorkload(strings.Replace(webPod, "hz-a-k8s", "hz-a-k8s/more", 1))
	s.is("a forged header without TLS", denied, s.requesting(nil, s.ordersAt, "GET /", forged...))
	s.is("a forged header of another workload", denied, s.requesting(&mail, s.ordersAt, "GET /", forged...))
	s.is("a forged header at an open path", unknown, s.requesting(nil, s.ordersAt, "GET /healthz", forged...))
	s.is("a forged header of another workload at an open path", "mail", s.requesting(&mail, s.ordersAt, "GET /healthz", forged...))
	s.is("two parts of a name for one wildcard", denied, s.requesting(&similar, s.ordersAt, "GET /"))
	s.is("TLS without a certificate", "no answer", s.requesting(&identity.Files{}, s.ordersAt, "GET /"))
	s.is("a certificate of another authority", "no answer", s.requesting(s.issueOutside(), s.ordersAt, "GET /"))
}

func (s *checkedShop) checkRequests() {
	audit := s.issueWorkload("audit/daily")
	for _, line := range []string{"GET /orders", "GET /orders/7?full=1", "GET //orders/./7"} {
		s.is(line, "audit/daily", s.requesting(&audit, s.ordersAt, line))
	}
	for _, line := range []string{
		"POST /orders/7", "GET /orders7", "GET /ORDERS", "GET /admin?/orders", "GET /orders/../admin", "GET /orders/%2e%2e/admin", "GET /orders/..%2fadmin",
		"GET /orders/..;/admin", "GET /orders/7?_method=DELETE", "GET /healthz/../admin",
	} {
		s.is(line, denied, s.requesting(&audit, s.ordersAt, line))
	}
	for _, header := range []string{"X-HTTP-Method-Override", "X-Original-URL"} {
		s.is(header, denied, s.requesting(&audit, s.ordersAt, "GET /orders", header, "/admin"))
	}
}

func (s *checkedShop) checkGateway() {
	gateway := s.runEnvoy("gateway", "gateway", s.withoutSidecar(s.issueWorkload("gateway"), "--plaintext")...)
	s.becomes("a request from outside", "gateway", s.requesting(nil, gateway.egress, "GET /", "Host", "shop.example.com"))
}

// The sidecar's service has no Unitization, so its guard refuses every request that reaches it.
func (s *checkedShop) checkGuard() {
	cell, at := s.startHolder("cell/rz01."+center, object{"guard": object{"service": "orders", "writeLimit": "1s"}}), freeAddresses(s.T, 1)[0]
	s.runEnvoy("envoy", "guarded", "--sidecar", cell.socket, "--inbound", at+"="+s.application, "--access", "orders")
	allowed, other := s.requesting(&s.checkout, at, "POST /", "x-pentad-shard", "0"), s.requesting(nil, at, "POST /", "x-pentad-shard", "0")
	s.becomes("an allowed caller reaches the guard", "409 NO_PERMIT", allowed)
	s.is("another caller doesn't", denied, other)
	cell.running.end(syscall.SIGKILL)
	s.becomes("an allowed caller without the sidecar", "503 NO_PERMIT", allowed)
	s.is("another caller without the sidecar", denied, other)
}

// The service stock has the address of orders, which has no certificate for it.
func (s *checkedShop) checkServers() {
	s.applyAccess("stock", "access: {servers: [workload/stock, workload/*/orders]}")
	s.applyAccess("ledger", "access: {}")
	s.more = func() []object {
		return []object{exported("orders", s.ordersAt), exported("pay", s.payAt), exported("stock", s.ordersAt), exported("ledger", s.ordersAt)}
	}
	s.register()
	for _, p := range s.allowed {
		// The test wrote stock's policy before ledger's. So once ledger's policy applies, the relay has both.
		s.becomes(p.node+" accepts every workload as ledger", p.name, p.to("ledger"))
		s.becomes(p.node+" refuses orders as stock", "Unavailable", p.to("stock"))
	}
	s.applyAccess("stock", "access: {servers: [workload/stock, workload/*]}")
	for _, p := range s.allowed {
		s.becomes(p.node+" accepts orders as stock", p.name, p.to("stock"))
	}
}

func (s *checkedShop) checkWithoutSidecar() {
	at := freeAddresses(s.T, 1)[0]
	s.applyAccess("files", "access: {allow: [{callers: [workload/checkout]}]}")
	s.runEnvoy("envoy", "files", s.withoutSidecar(s.issueWorkload("files"), "--inbound", at+"="+s.application, "--access", "files", "--no-guard")...)
	allowed := s.requesting(&s.checkout, at, "GET /")
	s.becomes("an allowed caller", "checkout", allowed)
	s.is("another caller", denied, s.requesting(nil, at, "GET /"))
	s.must(s.operator.ServicePolicies().Delete(s.ctx, "files", metav1.DeleteOptions{}))
	s.becomes("the allowed caller after the policy is deleted", "503 NO_ACCESS_RULES", allowed)
}

// The relay doesn't know where this Envoy has its certificate.
func (s *checkedShop) checkWithoutSecrets() {
	free := freeAddresses(s.T, 2)
	config := s.printBootstrap("envoy", "by hand", s.withoutSidecar(s.checkout, "--listen", free[0], "--admin", free[1])...)
	startEnvoy(s.T, "by hand", free[0], free[1], "delta", bytes.Replace(config, []byte(`"certificates"`), []byte(`"other"`), 1))
	s.becomes("a service without rules", s.instances[0].name, s.requesting(nil, free[0], "GET /", "Host", service))
	s.is("a service with rules", "503", s.requesting(nil, free[0], "GET /", "Host", "orders"))
}

func (s *checkedShop) checkRenewal() {
	// A certificate with another name shows that it is used. Calls to the second port need a new connection.
	first, next := s.issueWorkload("checkout"), s.issueWorkload("gateway")
	proxy := s.runEnvoy("envoy", "renewing", s.withoutSidecar(first)...)
	s.is("the first call, with the first certificate", "checkout", s.requesting(nil, proxy.egress, "GET /", "Host", "orders"))
	s.must(errors.Join(os.Rename(next.Key, first.Key), os.Rename(next.Cert, first.Cert)))
	until(s.T, "Envoy reads the next certificate", func() error {
		text, err := proxy.page("/certs")
		if err == nil && strings.Contains(text, "/workload/checkout") {
			err = errors.New(text)
		}
		return err
	})
	s.becomes("a call with the next certificate", "gateway", dataPlane{call: grpcCall(s.T, proxy.egress)}.to("orders"))
}

func (s *checkedShop) checkChanges() {
	s.settle("other callers were refused", 0)
	s.applyAccess("orders", strings.NewReplacer("MODE", "Enforce", "workload/gateway", "workload/mail").Replace(ordersRules))
	s.applyAccess("pay", strings.NewReplacer("MODE", "Enforce", "workload/checkout", "workload/checkout, workload/mail").Replace(payRules))
	s.becomes("orders takes a new caller", "mail", s.mail.to("orders"))
	s.becomes("pay takes a new caller", "mail", s.mail.to("pay"))

	_, err := s.operator.RevokeIdentity(s.ctx, "workload", "mail", "stolen")
	s.must(err)
	s.becomes("orders refuses a revoked workload", "PermissionDenied", s.mail.to("orders"))
	s.becomes("pay refuses a revoked workload", "PermissionDenied", s.mail.to("pay"))

	s.must(s.operator.ServicePolicies().Delete(s.ctx, "pay", metav1.DeleteOptions{}))
	s.becomes("pay refuses every call without its policy", "Unavailable", s.allowed[0].to("pay"))
	s.applyAccess("pay", strings.Replace(payRules, "MODE", "Enforce", 1))
	s.expectRules()
	s.settle("rules changed", 0)
}

func (s *checkedShop) applyExamples() {
	page, err := os.ReadFile("../../docs/guides/traffic/access.md")
	s.must(err)
	applied := 0
	for _, block := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(page, -1) {
		if !strings.Contains(string(block[1]), "kind: ServicePolicy") {
			continue
		}
		policy := &v1alpha1.ServicePolicy{}
		s.must(yaml.UnmarshalStrict(block[1], policy))
		_, err := s.operator.ServicePolicies().Apply(s.ctx, policy, metav1.ApplyOptions{FieldManager: "manual"})
		s.must(err)
		applied++
	}
	if applied == 0 {
		s.Error("docs/guides/traffic/access.md has no example")
	}
}

func (s *checkedShop) checkAlone() {
	processes := s.site.Supervisor()
	processes.Kill(processes.Names(dev.RoleServer, dev.RoleRelay)...)
	s.expectRules()
	s.settle("servers and relays were dead", 0)

	s.stopPay()
	s.must(s.front.process.Kill())
	s.becomes("the Envoy of orders has ended", "no answer", s.requesting(nil, s.ordersAt, "GET /healthz"))
	for _, h := range []*holder{s.orders, s.pay} {
		h.running.end(syscall.SIGTERM)
		h.start()
	}
	s.startInstances()
	s.expectRules()

	at := freeAddresses(s.T, 1)[0]
	s.runEnvoy("envoy", "new", "--sidecar", s.orders.socket, "--inbound", at+"="+s.application, "--access", "ledger", "--no-guard")
	s.becomes("an instance whose rules are not on disk", "503 NO_ACCESS_RULES", s.requesting(&s.checkout, at, "GET /"))
}
