//go:build e2e

package zookeeper

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/agents/registry/dubbo/dubbotest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

const (
	testUser, testPassword = "pentad", "the-right-password"
	// The programs that register have their own login.
	appUser, appPassword = "app", "another-password"
)

func appOnly() []zk.ACL { return zk.DigestACL(zk.PermAll, appUser, appPassword) }
func both() []zk.ACL    { return append(appOnly(), zk.DigestACL(zk.PermAll, testUser, testPassword)...) }

// server is a real ZooKeeper, in which only two users may read. Its instances are persistent nodes, which look the same to readers.
type server struct {
	address, folder string
	layout          v1alpha1.ZooKeeperLayout
	process         *exec.Cmd
	output          strings.Builder
	app             *zk.Conn
	// nodes has the node of each instance, by service and address.
	nodes map[[2]string]string
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func classPath() string {
	return cmp.Or(os.Getenv("PENTAD_ZOOKEEPER"), "/usr/share/java/zookeeper.jar")
}

func startServer(t testing.TB, layout v1alpha1.ZooKeeperLayout) *server {
	s := newServer(t, layout)
	s.start(t)
	return s
}

// startEnsemble starts three servers that replicate each other.
func startEnsemble(t testing.TB, layout v1alpha1.ZooKeeperLayout) (servers []*server) {
	members := "initLimit=120\nsyncLimit=20\n"
	for id := 1; id <= 3; id++ {
		s := newServer(t, layout)
		must(t, os.Mkdir(s.data(), 0o700))
		must(t, os.WriteFile(filepath.Join(s.data(), "myid"), fmt.Append(nil, id), 0o600))
		_, election, _ := net.SplitHostPort(loopback.Address(t))
		members += fmt.Sprintf("server.%d=%s:%s\n", id, loopback.Address(t), election)
		servers = append(servers, s)
	}
	for _, s := range servers {
		s.launch(t, members)
	}
	for _, s := range servers {
		s.await(t)
	}
	return servers
}

func newServer(t testing.TB, layout v1alpha1.ZooKeeperLayout) *server {
	_, err := os.Stat(strings.TrimSuffix(filepath.SplitList(classPath())[0], "*"))
	suite.Need(t, err, suite.Command("java", "Debian's zookeeper, or run tools/registries/zookeeper.sh"))
	s := &server{address: loopback.Address(t), folder: t.TempDir(), layout: layout, nodes: map[[2]string]string{}}
	t.Cleanup(s.kill)
	return s
}

func (s *server) data() string { return filepath.Join(s.folder, "data") }

func (s *server) start(t testing.TB) {
	t.Helper()
	s.launch(t, "")
	s.await(t)
}

// launch starts the process, with more lines in its configuration.
func (s *server) launch(t testing.TB, more string) {
	t.Helper()
	host, port, _ := net.SplitHostPort(s.address)
	config := filepath.Join(s.folder, "zoo.cfg")
	must(t, os.WriteFile(config, fmt.Appendf(nil, "dataDir=%s\nclientPortAddress=%s\nclientPort=%s\n"+
		"tickTime=500\nmaxSessionTimeout=9000\nmaxClientCnxns=0\nforceSync=no\npreAllocSize=256\nadmin.enableServer=false\n4lw.commands.whitelist=mntr\n%s",
		s.data(), host, port, more), 0o600))
	s.process = exec.Command("java", "-XX:TieredStopAtLevel=1", "-Xshare:auto", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx256m",
		"-Dzookeeper.jmx.log4j.disable=true", "-cp", classPath(), "org.apache.zookeeper.server.quorum.QuorumPeerMain", config)
	s.process.Stdout, s.process.Stderr = &s.output, &s.output
	must(t, s.process.Start())
}

// await waits until the server answers, and logs in.
func (s *server) await(t testing.TB) {
	t.Helper()
	if !waitFor(func() bool { return s.metric("zk_global_sessions") != "" }) {
		s.kill()
		t.Fatalf("ZooKeeper has not started: %s", &s.output)
	}
	var err error
	s.app, _, err = zk.Connect([]string{s.address}, time.Minute, zk.WithLogger(quiet{}))
	must(t, err)
	must(t, s.app.AddAuth("digest", []byte(appUser+":"+appPassword)))
	_, err = s.app.SetACL("/", both(), -1)
	must(t, err)
}

var waitFor = await.Poll{Within: 2 * time.Minute, Every: 50 * time.Millisecond}.True

// metric returns a value of the command mntr, or an empty string if the server isn't ready.
func (s *server) metric(name string) string {
	socket, err := net.Dial("tcp", s.address)
	if err != nil {
		return ""
	}
	defer socket.Close()
	_ = socket.SetDeadline(time.Now().Add(5 * time.Second))
	_, _ = io.WriteString(socket, "mntr")
	text, _ := io.ReadAll(socket)
	_, rest, _ := strings.Cut(string(text), name+"\t")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

func (s *server) kill() {
	if s.app != nil {
		s.app.Close()
	}
	if s.process != nil && s.process.Process != nil {
		_ = s.process.Process.Kill()
		_ = s.process.Wait()
	}
}

func (s *server) Spec() v1alpha1.RegistrySpec {
	return v1alpha1.RegistrySpec{Type: v1alpha1.RegistryZooKeeper, Addresses: []string{s.address}, ZooKeeper: &v1alpha1.ZooKeeperRegistry{Layout: s.layout}}
}

func (s *server) Credentials() registry.Credentials {
	return registry.Credentials{Username: testUser, Password: testPassword}
}

func (s *server) Pace() registry.Pace { return 30 }

func (s *server) Lacks() conformance.Lacks {
	return conformance.Lacks{Unhealthy: s.layout != v1alpha1.ZooKeeperSpringCloud}
}

func (s *server) byInterface() bool { return s.layout == v1alpha1.ZooKeeperDubboInterfaces }

func (s *server) Name(short string) string {
	if s.byInterface() {
		return dubbotest.Name(short)
	}
	return short
}

// parent returns the node that has the instances of a service as its children.
func (s *server) parent(service string) string {
	if s.byInterface() {
		return "/dubbo/" + url.QueryEscape(dubbotest.Interface(service)) + "/providers"
	}
	return "/services/" + service
}

// put creates a node and its ancestors, or sets its data.
func (s *server) put(t testing.TB, node, data string) {
	t.Helper()
	_, err := s.app.Create(node, []byte(data), 0, both())
	switch {
	case errors.Is(err, zk.ErrNoNode):
		s.put(t, path.Dir(node), "")
		s.put(t, node, data)
	case errors.Is(err, zk.ErrNodeExists):
		_, err = s.app.Set(node, []byte(data), -1)
		fallthrough
	default:
		must(t, err)
	}
}

// record returns the data of an application's instance.
func (s *server) record(service string, i registry.Instance) string {
	class, metadata, port := springClass, dubbotest.Metadata(i), i.Port
	metadata["weight"] = fmt.Sprint(i.Weight)
	if s.layout == v1alpha1.ZooKeeperSpringCloud {
		metadata["instance_status"] = []string{"UP", "OUT_OF_SERVICE", "DOWN"}[i.State]
	} else {
		class, port = "org.apache.dubbo.registry.zookeeper.ZookeeperInstance", 50051
		metadata["dubbo.endpoints"] = fmt.Sprintf(`[{"port":50051,"protocol":"tri"},{"port":%d,"protocol":"dubbo"}]`, i.Port)
		metadata["enabled"] = fmt.Sprint(i.State == modelpb.EndpointState_ENDPOINT_STATE_READY)
	}
	data, _ := json.Marshal(map[string]any{
		"name": service, "address": i.Host, "port": port, "serviceType": "DYNAMIC", "payload": map[string]any{"@class": class, "metadata": metadata},
	})
	return string(data)
}

func (s *server) Register(t testing.TB, service string, instances ...registry.Instance) {
	t.Helper()
	for _, i := range instances {
		id := [2]string{service, conformance.Address(i)}
		old, node, data := s.nodes[id], s.parent(service)+"/"+id[1], ""
		if s.byInterface() {
			node = s.parent(service) + "/" + url.QueryEscape(dubbotest.URL(registry.Entry{Service: service, Instance: i}))
		} else {
			data = s.record(service, i)
		}
		s.put(t, node, data)
		if s.nodes[id] = node; old != "" && old != node {
			must(t, s.app.Delete(old, -1))
		}
	}
}

func (s *server) Deregister(t testing.TB, service string, instances ...registry.Instance) {
	t.Helper()
	for _, i := range instances {
		id := [2]string{service, conformance.Address(i)}
		must(t, s.app.Delete(s.nodes[id], -1))
		delete(s.nodes, id)
	}
	if !s.byInterface() {
		_ = s.app.Delete(s.parent(service), -1) // as ZooKeeper does with an empty container; it fails if instances are left
	}
}

func (s *server) RegisterUndecodable(t testing.TB, service string) {
	t.Helper()
	s.put(t, s.parent(service)+"/"+url.QueryEscape(dubbotest.BadURL(service)), "\xac\xed\x00\x05")
}

func (s *server) Instances(t testing.TB, service string) (instances []registry.Instance) {
	t.Helper()
	children, _, err := s.app.Children(s.parent(service))
	if errors.Is(err, zk.ErrNoNode) {
		return nil
	}
	must(t, err)
	if s.byInterface() {
		return dubbotest.Instances(t, service, unescapeAll(children))
	}
	for _, child := range children {
		data, _, err := s.app.Get(s.parent(service) + "/" + child)
		if errors.Is(err, zk.ErrNoNode) {
			continue
		}
		must(t, err)
		var record struct {
			Address string
			Port    int
			Payload struct{ Metadata map[string]string }
		}
		must(t, json.Unmarshal(data, &record))
		metadata := record.Payload.Metadata
		weight, _ := strconv.Atoi(metadata["weight"])
		instances = append(instances, registry.Instance{
			Host: record.Address, Port: record.Port, Weight: uint32(weight), Metadata: metadata, Origin: registry.ParseOrigin(metadata[registry.OriginKey]),
			State: map[string]modelpb.EndpointState{"OUT_OF_SERVICE": 1, "DOWN": 2}[metadata["instance_status"]],
		})
	}
	return instances
}

func (s *server) Restart(t testing.TB, empty bool) {
	t.Helper()
	s.kill()
	if empty {
		must(t, os.RemoveAll(s.data()))
		clear(s.nodes)
	}
	s.start(t)
}

// Expire waits until only the session of the programs is left.
func (s *server) Expire(t testing.TB) {
	if !waitFor(func() bool { return s.metric("zk_global_sessions") == "1" }) {
		t.Fatal("the adapter's session has not expired")
	}
}

// setACL sets the ACL of a node and of all nodes below it.
func (s *server) setACL(t testing.TB, node string, acl []zk.ACL) {
	t.Helper()
	_, err := s.app.SetACL(node, acl, -1)
	must(t, err)
	children, _, err := s.app.Children(node)
	must(t, err)
	for _, child := range children {
		s.setACL(t, node+"/"+child, acl)
	}
}

func (s *server) Revoke(t testing.TB) func() {
	root := "/services"
	if s.byInterface() {
		root = "/dubbo"
	}
	s.setACL(t, root, appOnly())
	return func() { s.setACL(t, root, both()) }
}
