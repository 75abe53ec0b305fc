//go:build linux && e2e

package dataplanes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/process"
)

// service is what the callers call. It has the name of a Kubernetes Service, with its namespace.
const service = "checkout.shop"

// center is where the services run.
const center = "hz-a"

const trustDomain = "pentad.test"

const estateFile = `
trustDomain: ` + trustDomain + `
regions: [{name: hangzhou, centers: [{name: hz-a}]}]
relays: 2
services: [{name: catalog, instances: 1}] # never started
`

// T is the test or benchmark that an estate belongs to.
type T = testing.TB

// estate is a server, an agent and two relays, with instances of the service.
type estate struct {
	T
	site      *dev.Site
	operator  *client.Client
	callersIn string
	binary    string
	data      string
	instances []*instance
	made      int
	services  []string             // with the same instances
	units     map[string]*instance // of shardedService
	more      func() []object      // further services for the registry, if not nil
	loopback  string               // the port of the sidecar
	planes    []dataPlane
	steps     []stepCalls
	proxies   []*envoy
	callers   []*caller
	calling   sync.WaitGroup
	stop      context.CancelFunc
	ctx       context.Context
}

func startEstate(t testing.TB) *estate {
	t.Helper()
	return startEstateOf(t, estateFile, center)
}

// startEstateOf is like startEstate, for any estate file. The data planes will be in the center callersIn.
func startEstateOf(t testing.TB, text, callersIn string, options ...func(*dev.Config)) *estate {
	t.Helper()
	e := &estate{T: t, binary: executable(t, "PENTAD_BINARY"), data: t.TempDir(), services: []string{service}, callersIn: callersIn}
	file := filepath.Join(e.data, "small.yaml")
	e.must(os.WriteFile(file, []byte(text), 0o644))
	config := dev.Config{
		Estate: file, Data: filepath.Join(e.data, "estate"), Binary: e.binary, Out: io.Discard, Log: slog.New(slog.DiscardHandler),
		StopGrace: patience, LocalRegistries: true,
	}
	for _, option := range options {
		option(&config)
	}
	var err error
	e.site, err = dev.Open(config)
	e.must(err)
	t.Cleanup(func() {
		e.site.Close()
		if t.Failed() {
			kept, err := os.MkdirTemp("", "pentad-dataplanes-")
			t.Logf("the logs of the estate are in %s (%v)", kept, errors.Join(err, os.CopyFS(kept, os.DirFS(e.path("logs")))))
		}
	})
	for _, name := range e.site.Supervisor().Names(dev.RoleSample, dev.RoleLoad) {
		e.site.Supervisor().Forget(name)
	}
	e.add()
	e.add()
	e.register()
	e.must(e.site.Up(t.Context()))
	e.operator, err = e.site.Client(patience)
	e.must(err)
	t.Cleanup(e.operator.Close)
	e.ctx, e.stop = context.WithCancel(context.Background())
	t.Cleanup(func() {
		e.stop()
		e.calling.Wait()
	})
	return e
}

func (e *estate) must(err error) {
	e.Helper()
	if err != nil {
		e.Fatal(err)
	}
}

func (e *estate) path(parts ...string) string {
	return filepath.Join(append([]string{e.data, "estate"}, parts...)...)
}

// add starts an instance, which is not registered yet.
func (e *estate) add() *instance {
	e.Helper()
	e.made++
	e.instances = append(e.instances, newInstance(e.T, fmt.Sprintf("checkout-%d", e.made)))
	return e.instances[len(e.instances)-1]
}

// object is a part of the registry file.
type object = map[string]any

// register writes the registry file with all instances.
func (e *estate) register() {
	e.Helper()
	var instances []object
	for _, in := range e.instances {
		numbers := object{}
		for _, port := range ports {
			numbers[port] = in.port(port)
		}
		instances = append(instances, object{"name": in.name, "address": "127.0.0.1", "ports": numbers})
	}
	var services []object
	for _, name := range e.services {
		services = append(services, object{"name": name, "instances": instances, "ports": []object{
			{"name": "http1", "port": 80, "protocol": "HTTP"},
			{"name": "http2", "port": 9001, "protocol": "HTTP", "appProtocol": "kubernetes.io/h2c"},
			{"name": "grpc", "port": 9002, "protocol": "GRPC"},
			{"name": "tcp", "port": 9003},
		}})
	}
	if e.units != nil {
		var instances []object
		for unit, in := range e.units {
			instances = append(instances, object{"name": in.name, "unit": unit, "address": "127.0.0.1", "ports": object{"grpc": in.port("grpc")}})
		}
		services = append(services, object{"name": shardedService, "instances": instances, "ports": []object{{"name": "grpc", "port": 9002, "protocol": "GRPC"}}})
	}
	if e.more != nil {
		services = append(services, e.more()...)
	}
	text, err := yaml.Marshal(object{"services": services})
	e.must(err)
	e.must(process.ReplaceFile(e.path("registry", center+".yaml"), text, 0o644))
}

// replace adds an instance, and removes the oldest when all callers have reached the new one. The old one stops as soon as no data plane
// uses it any more.
func (e *estate) replace() {
	e.Helper()
	begun, added, old := time.Now(), e.add(), e.instances[0]
	e.register()
	for _, c := range e.callers {
		until(e.T, c.name+" reaches "+added.name, func() error {
			if !c.uses(added) {
				return fmt.Errorf("%s answered", c.answeredBy())
			}
			return nil
		})
	}
	reached := time.Since(begun)
	e.instances = slices.Delete(e.instances, 0, 1)
	begun = time.Now()
	e.register()
	for _, proxy := range e.proxies {
		until(e.T, proxy.name+" forgets "+old.name, func() error {
			text, err := proxy.page("/clusters")
			for _, port := range ports {
				if strings.Contains(text, fmt.Sprintf("%s:%s::127.0.0.1:%d::", service, port, old.port(port))) {
					return fmt.Errorf("it still has port %s", port)
				}
			}
			return err
		})
	}
	for _, c := range e.callers {
		until(e.T, c.name+" leaves "+old.name, func() error {
			if c.uses(old) {
				return errors.New("it still answers")
			}
			return nil
		})
	}
	e.Logf("%s answers all callers after %s, and none uses %s after %s", added.name, reached.Round(time.Millisecond), old.name,
		time.Since(begun).Round(time.Millisecond))
	old.stop()
}

// startAgain starts a relay that was killed, and returns when the agent publishes to it. Until then the relay has endpoints that may be five
// seconds old.
func (e *estate) startAgain(relay string) {
	e.Helper()
	place := strings.TrimPrefix(relay[:strings.LastIndexByte(relay, '-')], "relay-") // as in relay-hz-a-1
	log := e.path("logs", "agent-"+place+".log")
	before, err := os.ReadFile(log)
	e.must(err)
	e.must(e.site.Supervisor().Start(relay))
	e.must(e.site.WaitReady(e.ctx, patience, relay))
	until(e.T, "the agent publishes to "+relay, func() error {
		now, err := os.ReadFile(log)
		if err == nil && !regexp.MustCompile(`msg="publishing feeds to a peer" .*peer=`+relay+`\b`).Match(now[min(len(before), len(now)):]) {
			err = errors.New("its log doesn't say so")
		}
		return err
	})
}

// settle checks the calls since the last time, at least some from each caller. Each caller makes one call at a time, and may have lost
// the given number.
func (e *estate) settle(during string, may int) {
	e.Helper()
	total, slowest := 0, time.Duration(0)
	step := stepCalls{during, map[string]string{}}
	e.steps = append(e.steps, step)
	for _, c := range e.callers {
		// On a busy machine, Java may take more than a minute until its first call.
		for end := time.Now().Add(2 * patience); c.made() == 0 && time.Now().Before(end); {
			time.Sleep(lookEach)
		}
		until(e.T, c.name+" goes on", func() error {
			if made := c.made(); made < 20 {
				return fmt.Errorf("%d calls", made)
			}
			return nil
		})
	}
	for _, c := range e.callers {
		count, failed, slow := c.take()
		total, slowest = total+count, max(slowest, slow)
		step.calls[c.name] = fmt.Sprintf("%d/%d", count-len(failed), count)
		if len(failed) > may {
			e.Errorf("while %s: %s: %d of %d calls failed: %v", during, c.name, len(failed), count, errors.Join(failed...))
		}
	}
	e.Logf("while %s: %d calls, the slowest took %s", during, total, slowest.Round(time.Millisecond))
}

// issueWorkload returns a new certificate for a workload.
func (e *estate) issueWorkload(name string, hosts ...string) identity.Files {
	e.Helper()
	authorities, err := ca.OpenAuthorities(e.path("certificates", "authorities"), trustDomain, time.Hour)
	e.must(err)
	folder := e.TempDir()
	files := identity.Files{Cert: filepath.Join(folder, "tls.crt"), Key: filepath.Join(folder, "tls.key"), CA: filepath.Join(folder, "ca.crt")}
	id := identity.ID{TrustDomain: trustDomain, Role: identity.RoleWorkload, Name: name}
	e.must(authorities.Issue(ca.Request{ID: id, Hosts: hosts, Validity: time.Hour}, files))
	return files
}

// renewCertificate gives the Envoys a new certificate, and returns when they use it. Envoy notices only files that replace others.
func (e *estate) renewCertificate() {
	e.Helper()
	now, next := e.site.Workload(center), e.issueWorkload("renewed")
	e.must(errors.Join(os.Rename(next.Key, now.Key), os.Rename(next.Cert, now.Cert)))
	for _, proxy := range e.proxies {
		until(e.T, proxy.name+" reads its new certificate", func() error {
			text, err := proxy.page("/certs")
			if err == nil && !strings.Contains(text, "/workload/renewed") {
				err = errors.New(text)
			}
			return err
		})
	}
}
