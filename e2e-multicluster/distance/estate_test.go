//go:build linux && e2e

package distance

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/e2e-multicluster/netns"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
)

// regions are in the order of their units' shards.
var regions = []string{"aa", "bb", "cc"}

// roundTrips has the milliseconds between each two regions.
type roundTrips map[[2]string]time.Duration

var (
	country = roundTrips{{"aa", "bb"}: 30, {"aa", "cc"}: 30, {"bb", "cc"}: 30}
	world   = roundTrips{{"aa", "bb"}: 80, {"aa", "cc"}: 150, {"bb", "cc"}: 230}
)

var applyOptions = metav1.ApplyOptions{FieldManager: "distance", Force: true}

func center(region string) string { return region + "-1" }
func server(region string) string { return dev.ServerName(center(region)) }

// estate runs the processes of a dev.Site in their regions' namespaces. The test reaches each region without faults.
type estate struct {
	*testing.T
	dir   string
	site  *dev.Site
	net   *netns.Network
	trips roundTrips
	// addresses has the address of each listener that other regions reach, by "process/listener".
	addresses map[string]string
	running   map[string]*exec.Cmd
	api       map[string]*client.Client

	records *record.Follower
	writes  []record.Request
	stalls  []record.Line
}

// newEstate returns an estate in which aa leads, and all clients write.
func newEstate(t *testing.T, trips roundTrips) *estate {
	e := &estate{
		T: t, dir: t.TempDir(), trips: trips,
		addresses: map[string]string{}, running: map[string]*exec.Cmd{}, api: map[string]*client.Client{},
	}
	e.connect()
	e.configure()
	t.Cleanup(e.stop)

	e.tier(dev.RoleServer)
	e.declare()
	e.tier(dev.RoleRelay, dev.RoleAgent)
	e.tier(dev.RoleSample)
	e.tier(dev.RoleLoad)

	e.eventually("the API accepts Applications", time.Minute, func() error { return e.apply("aa", "first", 1) })
	e.settle("aa")
	return e
}

func (e *estate) connect() {
	hub, err := netns.Own()
	e.must(err)

	var places []netns.Place
	for _, region := range regions {
		places = append(places, netns.Place{Name: region, Region: region})
	}
	e.net, err = netns.NewNetwork(hub, places...)
	e.must(err)
	e.Cleanup(e.net.Close)

	e.shape(netns.Link{}, regions...)
}

// shape sets the loss and rate of all links to and from some regions.
func (e *estate) shape(link netns.Link, around ...string) {
	for pair, trip := range e.trips {
		if slices.Contains(around, pair[0]) || slices.Contains(around, pair[1]) {
			link.Delay = trip * time.Millisecond / 2
			e.must(e.net.SetLink(pair[0], pair[1], link))
			e.must(e.net.SetLink(pair[1], pair[0], link))
		}
	}
}

// configure writes the files of a Site, and moves its listeners from loopback to their regions' addresses.
func (e *estate) configure() {
	var err error
	e.site, err = dev.Open(dev.Config{
		Estate: "estate.yaml", Data: e.dir, Records: true, Out: io.Discard, Log: slog.New(slog.DiscardHandler),
	})
	e.must(err)
	e.Cleanup(e.site.Close)
	e.records = record.Follow(e.site.Records())

	var ports map[string]int
	e.must(yaml.Unmarshal([]byte(e.read("ports.yaml")), &ports))
	moved := map[string]string{}
	for name, port := range ports {
		// Only their own region calls webhooks and relays.
		if strings.Contains(name, "/webhook") || strings.HasPrefix(name, "relay") && strings.HasSuffix(name, "/grpc") {
			continue
		}
		e.addresses[name] = fmt.Sprintf("%s:%d", e.host(name).Address, port)
		moved[fmt.Sprint("127.0.0.1:", port)] = e.addresses[name]
	}

	loopback := regexp.MustCompile(`127\.0\.0\.1:\d+`)
	move := func(file string) {
		e.write(file, loopback.ReplaceAllStringFunc(e.read(file), func(old string) string { return cmp.Or(moved[old], old) }))
	}
	files, err := os.ReadDir(filepath.Join(e.dir, "config"))
	e.must(err)
	for _, file := range files {
		move("config/" + file.Name())
	}

	move("kubeconfig")
	serverLine := regexp.MustCompile(`(?m)^( +)server: .*$`)
	e.write("kubeconfig", serverLine.ReplaceAllString(e.read("kubeconfig"), "$0\n${1}tls-server-name: localhost"))

	for _, region := range regions {
		e.write(registry(region), strings.ReplaceAll(e.read(registry(region)), "127.0.0.1", e.net.Host(region).Address.String()))

		e.api[region], err = e.site.Client(0, e.addresses[server(region)+"/api"])
		e.must(err)
		e.Cleanup(e.api[region].Close)
	}
}

func registry(region string) string { return "registry/" + center(region) + ".yaml" }

// host returns the host of a process, whose name has the form role-region-….
func (e *estate) host(name string) *netns.Host { return e.net.Host(strings.Split(name, "-")[1]) }

func (e *estate) declare() {
	for _, place := range e.site.Estate().Places() {
		e.eventually("declare a Center", time.Minute, func() error { return e.touch(place.Region) })

		_, err := e.api["aa"].Clusters().Apply(e.Context(), &v1alpha1.Cluster{
			ObjectMeta: metav1.ObjectMeta{Name: place.Cluster()},
			Spec:       v1alpha1.ClusterSpec{Center: place.Center, Type: v1alpha1.ClusterVM},
		}, applyOptions)
		e.must(err)
	}

	for _, store := range e.site.Stores() {
		_, err := e.api["aa"].Stores().Apply(e.Context(), store, applyOptions)
		e.must(err)
	}
	_, err := e.api["aa"].Unitizations().Apply(e.Context(), e.site.Unitizations()[0], applyOptions)
	e.must(err)
}

// tier starts all processes with some roles, and waits until they are ready.
func (e *estate) tier(roles ...dev.Role) {
	names := e.site.Supervisor().Names(roles...)
	for _, name := range names {
		e.start(name)
	}

	for _, name := range names {
		e.eventually(name+" is ready", time.Minute, func() error {
			_, err := e.admin(name, "/readyz")
			return err
		})
	}
}

func (e *estate) start(name string) {
	log, err := os.OpenFile(filepath.Join(e.dir, "logs", name), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	e.must(err)
	defer log.Close()

	status, _ := e.site.Supervisor().Status(name)
	cmd := exec.Command(os.Getenv(binaryVariable), status.Spec.Args...)
	cmd.Stdout, cmd.Stderr = log, log

	// Without simulated cuts, the processes dial as they do in production.
	cmd.Env = slices.DeleteFunc(slices.Clone(status.Spec.Env), func(v string) bool { return strings.HasPrefix(v, cut.Env+"=") })

	e.must(e.host(name).Start(cmd))
	e.running[name] = cmd
}

func (e *estate) kill(name string) {
	_ = e.running[name].Process.Kill()
	_ = e.running[name].Wait()
	delete(e.running, name)
}

// stop kills all processes. After a failure, it keeps their logs.
func (e *estate) stop() {
	for name := range e.running {
		e.kill(name)
	}
	_ = e.records.Close()

	if e.Failed() {
		kept, err := os.MkdirTemp("", "pentad-distance-")
		e.must(err)
		e.must(os.CopyFS(kept, os.DirFS(filepath.Join(e.dir, "logs"))))
		e.Log("the logs are in", kept)
	}
}

func (e *estate) admin(name, path string) (string, error) {
	c := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := c.Get("http://" + e.addresses[name+"/admin"] + path)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), err
}

func (e *estate) read(file string) string {
	data, err := os.ReadFile(filepath.Join(e.dir, file))
	e.must(err)
	return string(data)
}

func (e *estate) write(file, text string) {
	e.must(process.ReplaceFile(filepath.Join(e.dir, file), []byte(text), 0o600))
}

func (e *estate) must(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

// eventually repeats a check until it succeeds, and returns how long that took.
func (e *estate) eventually(what string, within time.Duration, check func() error) time.Duration {
	e.Helper()
	began := time.Now()
	await.Poll{Within: within, Every: 250 * time.Millisecond}.MustSucceed(e, what, check)
	return time.Since(began).Round(time.Millisecond)
}
