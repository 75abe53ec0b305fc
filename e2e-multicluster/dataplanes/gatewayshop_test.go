//go:build linux && e2e

package dataplanes

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/permit/stream"
)

const publicHost = "shop.example.com"

// oddKey is the key of an override that would end a careless literal in Lua.
const oddKey = "\"]=1} --\\\n张"

// shop is an estate with public services and a gateway. Guards use the first relay, and the gateway uses the second.
//
//	/           web, without units
//	/orders     orders and, over gRPC,
//	/shop.Pay   pay: both in the units rz01 and rz02 of users, with guards
//	/stock      stock, in merchants, without a guard
type shop struct {
	*estate
	users, merchants v1alpha1.UnitizationSpec
	// bounces counts the requests to /orders/bounce, which each unit refuses in favour of the other.
	bounces atomic.Int32

	gateway *envoy
	public  identity.Files
	tls     *tls.Config
	browser *http.Client
	signer  ed25519.PrivateKey
}

func startShop(e *estate) *shop {
	e.Helper()
	s := &shop{estate: e}
	s.declare()
	s.startServices()
	s.startGateway(s.site.Relays(s.callersIn)[1])
	for _, path := range []string{"/", "/orders?uid=1", "/orders?uid=999", "/stock?id=1"} {
		s.await(path, "200")
	}
	return s
}

func (s *shop) declare() {
	unit := func(name string, from, to int32) v1alpha1.Unit {
		return v1alpha1.Unit{Name: name, Shards: []v1alpha1.ShardRange{{From: from, To: to}}, Cells: []v1alpha1.Cell{{Center: center}}}
	}
	s.users = v1alpha1.UnitizationSpec{
		Shards: 100, Key: &v1alpha1.ShardingKey{Header: "x-user-id", Function: v1alpha1.KeyLastDigits, SkipDigits: 1}, Guard: true,
		KeySources: []v1alpha1.KeySource{{Cookie: "uid"}, {Query: "uid"}, {Path: "/*/users/{key}"}, {Claim: "sub"}, {Claim: "uid"}},
		Overrides:  []v1alpha1.KeyOverride{{Key: "42", Shard: 77}, {Key: "boss", Shard: 0}, {Key: oddKey, Shard: 88}},
		Units:      []v1alpha1.Unit{unit("rz01", 0, 49), unit("rz02", 50, 99)},
		Services:   []v1alpha1.ServiceBinding{{Name: "orders"}, {Name: "pay"}},
		Permit:     v1alpha1.PermitTerms{Duration: &metav1.Duration{Duration: 10 * time.Second}}, // outlasts the pauses of a busy machine
	}
	s.merchants = v1alpha1.UnitizationSpec{
		Shards: 16381, Key: &v1alpha1.ShardingKey{Header: "x-merchant-id", Function: v1alpha1.KeyModulo}, Guard: true,
		KeySources: []v1alpha1.KeySource{{Query: "id"}},
		Units:      []v1alpha1.Unit{unit("mz01", 0, 16380)},
		Services:   []v1alpha1.ServiceBinding{{Name: "stock"}},
	}
	for i := range int32(v1alpha1.MaxOverrides) {
		s.merchants.Overrides = append(s.merchants.Overrides, v1alpha1.KeyOverride{Key: fmt.Sprint(7 * i), Shard: i})
	}
	for name, spec := range map[string]v1alpha1.UnitizationSpec{"users": s.users, "merchants": s.merchants} {
		until(s.T, "the estate has the level for keySources", func() error {
			_, err := s.operator.Unitizations().Create(s.ctx, &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}, metav1.CreateOptions{})
			return err
		})
	}
	for name, path := range map[string]string{"web": "/", "orders": "/orders", "pay": "/shop.Pay", "stock": "/stock"} {
		s.open(name, path)
	}
}

// open makes a service public.
func (s *shop) open(name, path string) {
	_, err := s.operator.ServicePolicies().Create(s.ctx, &v1alpha1.ServicePolicy{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       v1alpha1.ServicePolicySpec{Service: name, Gateway: &v1alpha1.GatewayRoutes{Hosts: []string{publicHost}, Paths: []string{path}, Port: "main"}},
	}, metav1.CreateOptions{})
	s.must(err)
}

// echo answers with a name, the values of all headers of Pentad and Envoy, and the body.
func echo(name string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprint(w, name)
		for header, values := range r.Header {
			if header := strings.ToLower(header); strings.Contains(header, "pentad") || strings.HasPrefix(header, "x-envoy-r") {
				fmt.Fprint(w, " ", strings.Join(values, ","))
			}
		}
		fmt.Fprintf(w, ".%s", body)
	})
}

func (s *shop) startServices() {
	type object = map[string]any
	instances := map[string][]object{}
	add := func(service, unit string, at net.Addr) {
		instance := object{"name": service + unit, "address": "127.0.0.1", "ports": object{"main": at.(*net.TCPAddr).Port}}
		if unit != "" {
			instance["unit"] = unit
		}
		instances[service] = append(instances[service], instance)
	}
	serve := func(service, unit string, handler http.Handler) {
		server := httptest.NewServer(handler)
		s.Cleanup(server.Close)
		add(service, unit, server.Listener.Addr())
	}
	serve("web", "", echo("web"))
	serve("stock", "", echo("stock"))
	for unit, other := range map[string]string{"rz01": "rz02", "rz02": "rz01"} {
		g := s.startGuard(unit)
		orders := http.NewServeMux()
		orders.Handle("/", g.Handler(echo(unit)))
		orders.HandleFunc("/orders/key", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("x-user-id")) })
		orders.HandleFunc("/orders/crash", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		orders.HandleFunc("/orders/bounce", func(w http.ResponseWriter, _ *http.Request) {
			s.bounces.Add(1)
			w.Header().Set("x-pentad-reason", string(guard.WrongCell))
			w.Header().Set(guard.HeaderCell, other+"."+center)
			w.WriteHeader(http.StatusMisdirectedRequest)
		})
		serve("orders", unit, orders)
		pay := grpc.NewServer(grpc.StreamInterceptor(g.StreamServerInterceptor()), grpc.UnknownServiceHandler(func(_ any, call grpc.ServerStream) error {
			return call.SendMsg(wrapperspb.String(unit))
		}))
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		s.must(err)
		go func() { _ = pay.Serve(listener) }()
		s.Cleanup(pay.Stop)
		add("pay", unit, listener.Addr())
	}
	var services []object
	for name, protocol := range map[string]string{"web": "HTTP", "stock": "HTTP", "orders": "HTTP", "pay": "GRPC"} {
		services = append(services, object{"name": name, "instances": instances[name], "ports": []object{{"name": "main", "port": 80, "protocol": protocol}}})
	}
	text, err := yaml.Marshal(object{"services": services})
	s.must(err)
	s.must(process.ReplaceFile(s.path("registry", center+".yaml"), text, 0o644))
}

func (s *shop) startGuard(unit string) *guard.Guard {
	cell := unit + "." + center
	own, err := identity.Load(s.issueWorkload("cell/" + cell))
	s.must(err)
	g, err := guard.New(guard.Config{
		Name: unit, Cells: []string{cell}, Service: "orders", Center: center, Log: slog.New(slog.DiscardHandler),
		Relays: []stream.Peer{{Name: "first", Address: s.site.Relays(center)[0], TLS: own.Client(identity.RoleRelay)}},
	})
	s.must(err)
	s.calling.Go(func() { _ = g.Run(s.ctx) })
	return g
}

// issuePublic returns a certificate for publicHost.
func (s *shop) issuePublic(name string) identity.Files {
	authorities, err := ca.OpenAuthorities(s.path("certificates", "authorities"), trustDomain, time.Hour)
	s.must(err)
	folder := s.TempDir()
	files := identity.Files{Cert: filepath.Join(folder, "tls.crt"), Key: filepath.Join(folder, "tls.key"), CA: filepath.Join(folder, "ca.crt")}
	id := identity.ID{TrustDomain: trustDomain, Role: identity.RoleWorkload, Name: name}
	s.must(authorities.Issue(ca.Request{ID: id, Hosts: []string{publicHost}, Validity: time.Hour}, files))
	return files
}

func (s *shop) startGateway(relay string) {
	verifier, signer, err := ed25519.GenerateKey(nil)
	s.must(err)
	login := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","alg":"EdDSA","x":%q}]}`, base64.RawURLEncoding.EncodeToString(verifier))
	}))
	s.Cleanup(login.Close)
	folder, free := s.TempDir(), freeAddresses(s.T, 2)
	loginCA := filepath.Join(folder, "login.crt")
	s.must(os.WriteFile(loginCA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: login.Certificate().Raw}), 0o644))
	s.signer, s.public = signer, s.issuePublic("first")
	config := s.printBootstrap("gateway", "gateway-1", append(s.directly(relay), "--single-relay",
		"--listen", free[0], "--admin", free[1], "--secrets", folder, "--tls-cert", s.public.Cert, "--tls-key", s.public.Key,
		"--jwks", login.URL+"/keys", "--jwks-ca", loginCA)...)
	s.gateway = startEnvoy(s.T, "the gateway", free[0], free[1], "delta", config)
	authority, err := os.ReadFile(s.public.CA)
	s.must(err)
	s.tls = &tls.Config{ServerName: publicHost, RootCAs: x509.NewCertPool()}
	s.tls.RootCAs.AppendCertsFromPEM(authority)
	s.browser = &http.Client{Timeout: patience, Transport: &http.Transport{TLSClientConfig: s.tls.Clone(), MaxIdleConnsPerHost: 16}}
	s.Cleanup(s.browser.CloseIdleConnections)
}

// token returns a signed JWT.
func (s *shop) token(claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode([]byte(claims))
	return signed + "." + encode(ed25519.Sign(s.signer, []byte(signed)))
}

// post sends a request to the gateway, with headers in the form "name: value". It returns status and body, or the error.
func (s *shop) post(path, body string, headers ...string) string {
	request, err := http.NewRequest(http.MethodPost, "https://"+s.gateway.egress+path, strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	request.Host = publicHost
	for _, header := range headers {
		if name, value, _ := strings.Cut(header, ": "); name == "host" {
			request.Host = value
		} else {
			request.Header[name] = append(request.Header[name], value)
		}
	}
	response, err := s.browser.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", response.StatusCode, answer)
}

// await repeats a request until its answer begins with a text.
func (s *shop) await(path, want string) {
	s.Helper()
	until(s.T, path+" is answered with "+want, func() error {
		if got := s.post(path, ""); !strings.HasPrefix(got, want) {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
}
