package dev

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"sync"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/dev/sample/record"
)

// The states of an instance in a registry file.
const (
	Ready    = "Ready"
	Draining = "Draining"
)

// Health checks for the sample's instances. They notice a killed instance at once by its broken connection. The interval matters
// only for instances that hang, or that return after a long time. In an idle estate, checks are most of the sample's traffic.
const (
	checkInterval     = "2s"
	idleCheckInterval = "5s"
	checkTimeout      = "1s"
)

// Registry is the static registry file of one cluster, which the cluster's agent watches. During a drill, only the Registry writes
// the file. Between drills, users may edit it.
type Registry struct {
	path     string
	interval string // of health checks

	mu       sync.Mutex
	services []registryService
}

// The format of the registry file. See agents/vm.
type registryFile struct {
	Services []registryService `json:"services"`
}

type registryService struct {
	Name      string             `json:"name"`
	Ports     []registryPort     `json:"ports"`
	Check     registryCheck      `json:"check"`
	Instances []registryInstance `json:"instances"`
}

type registryPort struct {
	Name     string `json:"name"`
	Port     int    `json:"port"`
	Protocol string `json:"protocol"`
}

type registryCheck struct {
	Type      string `json:"type"`
	Port      string `json:"port"`
	Path      string `json:"path,omitempty"`
	Interval  string `json:"interval"`
	Timeout   string `json:"timeout"`
	Healthy   int    `json:"healthy"`
	Unhealthy int    `json:"unhealthy"`
}

type registryInstance struct {
	Name    string         `json:"name"`
	Address string         `json:"address"`
	Ports   map[string]int `json:"ports"`
	Weight  int            `json:"weight"`
	State   string         `json:"state"`
	Unit    string         `json:"unit,omitempty"`
}

// openRegistry writes the file with the given instances. If the file exists, it stays as it is, because a user may have edited it,
// and this Registry can't change it.
func openRegistry(path, interval string, services []Service, instances []sample.Instance) (*Registry, error) {
	if _, err := os.Stat(path); err == nil {
		return &Registry{path: path}, nil
	}
	r := newRegistry(path, interval, services)
	for _, in := range instances {
		if err := r.set(in, Ready); err != nil {
			return nil, err
		}
	}
	_, err := r.write()
	return r, err
}

func newRegistry(path, interval string, services []Service) *Registry {
	r := &Registry{path: path, interval: interval}
	for _, s := range services {
		r.services = append(r.services, registryService{
			Name:  s.Name,
			Ports: []registryPort{{Name: sample.PortName, Port: sample.PortNumber, Protocol: "GRPC"}},
			Check: registryCheck{
				Type: "grpc", Port: sample.PortName, Interval: r.interval, Timeout: checkTimeout, Healthy: 1, Unhealthy: 2,
			},
			Instances: []registryInstance{},
		})
	}
	return r
}

// addHTTP adds an instance of a service with one port for HTTP. If an earlier run wrote the file, it stays as it is.
func (r *Registry) addHTTP(service, healthPath string, in registryInstance) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.services == nil {
		return nil
	}
	if s, err := r.service(service); err == nil {
		s.Instances = append(s.Instances, in)
	} else {
		r.services = append(r.services, registryService{
			Name: service, Ports: []registryPort{{Name: shopPort, Port: 80, Protocol: "HTTP"}}, Instances: []registryInstance{in},
			Check: registryCheck{
				Type: "http", Port: shopPort, Path: healthPath, Interval: r.interval, Timeout: checkTimeout, Healthy: 1, Unhealthy: 2,
			},
		})
	}
	_, err := r.write()
	return err
}

// Put adds an instance or changes its state. It returns the time just before the new file replaced the old one.
func (r *Registry) Put(in sample.Instance, state string) (record.Time, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.set(in, state); err != nil {
		return 0, err
	}
	return r.write()
}

// Remove removes an instance. It returns the time just before the new file replaced the old one.
func (r *Registry) Remove(in sample.Instance) (record.Time, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, err := r.service(in.Service)
	if err != nil {
		return 0, err
	}
	s.Instances = slices.DeleteFunc(s.Instances, func(i registryInstance) bool { return i.Name == in.Name })
	return r.write()
}

func (r *Registry) set(in sample.Instance, state string) error {
	s, err := r.service(in.Service)
	if err != nil {
		return err
	}
	address, err := netip.ParseAddrPort(in.Listen)
	if err != nil {
		return err
	}
	entry := registryInstance{
		Name: in.Name, Address: address.Addr().String(), Ports: map[string]int{sample.PortName: int(address.Port())},
		Weight: 1, State: state, Unit: in.Unit,
	}
	if i := slices.IndexFunc(s.Instances, func(i registryInstance) bool { return i.Name == in.Name }); i >= 0 {
		s.Instances[i] = entry
	} else {
		s.Instances = append(s.Instances, entry)
	}
	return nil
}

func (r *Registry) service(name string) (*registryService, error) {
	if i := slices.IndexFunc(r.services, func(s registryService) bool { return s.Name == name }); i >= 0 {
		return &r.services[i], nil
	}
	return nil, fmt.Errorf("registry %s: can't change service %q: either it does not exist, or the file was written by an earlier run", r.path, name)
}

// write replaces the file, and returns the time when that began. Unlike process.ReplaceFile it does not sync, because that would
// count as part of the time until readers have the change.
func (r *Registry) write() (record.Time, error) {
	data, err := yaml.Marshal(registryFile{Services: r.services})
	if err != nil {
		return 0, err
	}
	at, next := record.Now(), r.path+".next"
	if err := os.WriteFile(next, data, 0o644); err != nil {
		return at, err
	}
	return at, os.Rename(next, r.path)
}
