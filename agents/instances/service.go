package instances

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

const (
	maxServices = 1000
	maxPorts    = 16
)

// Caller is the identity of a caller: "user/1000" at the Unix socket, or "workload/NAME" from a certificate.
type Caller string

// User returns the Caller for a user of the machine.
func User(uid uint32) Caller { return Caller("user/" + strconv.FormatUint(uint64(uid), 10)) }

// Workload returns the Caller for the name in a workload's certificate.
func Workload(name string) Caller { return Caller("workload/" + name) }

// Service is a service in the agent's configuration, with the callers that may register instances of it.
type Service struct {
	Name string `json:"name"`
	// Ports are the ports that callers of the service name. The default is http, 80, HTTP. Each instance has its own numbers for them.
	Ports []Port `json:"ports,omitempty"`
	// Users are the numbers of the users that may register at the Unix socket.
	Users []uint32 `json:"users,omitempty"`
	// Workloads are the names in the certificates that may register, without "workload/".
	Workloads []string `json:"workloads,omitempty"`
}

// Port is a port of a service.
type Port struct {
	Name string `json:"name"`
	Port uint16 `json:"port"`
	// Protocol is TCP, HTTP, GRPC or UDP. The default is TCP.
	Protocol string `json:"protocol,omitempty"`
}

// ValidateServices lists every wrong field of the services at a path.
func ValidateServices(path *field.Path, services []Service) (errs field.ErrorList) {
	if len(services) > maxServices {
		return field.ErrorList{field.TooMany(path, len(services), maxServices)}
	}
	names := map[string]bool{}
	for i, s := range services {
		at := path.Index(i)
		errs = append(errs, model.ValidateServiceName(at.Child("name"), s.Name)...)
		if names[s.Name] {
			errs = append(errs, field.Duplicate(at.Child("name"), s.Name))
		}
		names[s.Name] = true
		errs = append(errs, validatePorts(at.Child("ports"), s.Ports)...)
		if len(s.Users) == 0 && len(s.Workloads) == 0 {
			errs = append(errs, field.Required(at, "must list the users or the workloads that may register instances"))
		}
		for j, name := range s.Workloads {
			_, err := identity.ID{TrustDomain: "any", Role: identity.RoleWorkload, Name: name}.SPIFFE()
			if err != nil || strings.HasPrefix(name, "workload/") {
				errs = append(errs, field.Invalid(at.Child("workloads").Index(j), name, `must be the name after "workload/" in a certificate, such as orders-1`))
			}
		}
	}
	return errs
}

func validatePorts(path *field.Path, ports []Port) (errs field.ErrorList) {
	if len(ports) > maxPorts {
		return field.ErrorList{field.TooMany(path, len(ports), maxPorts)}
	}
	for i, p := range ports {
		at := path.Index(i)
		errs = append(errs, model.ValidatePortName(at.Child("name"), p.Name)...)
		errs = append(errs, model.ValidatePortNumber(at.Child("port"), int64(p.Port))...)
		if known := []string{"TCP", "HTTP", "GRPC", "UDP"}; p.Protocol != "" && !slices.Contains(known, p.Protocol) {
			errs = append(errs, field.NotSupported(at.Child("protocol"), p.Protocol, known))
		}
		if slices.ContainsFunc(ports[:i], func(o Port) bool { return o.Name == p.Name }) {
			errs = append(errs, field.Duplicate(at.Child("name"), p.Name))
		}
		if slices.ContainsFunc(ports[:i], func(o Port) bool { return o.Port == p.Port && (o.Protocol == "UDP") == (p.Protocol == "UDP") }) {
			errs = append(errs, field.Duplicate(at.Child("port"), p.Port))
		}
	}
	return errs
}

// ports returns Ports, or their default.
func (s *Service) ports() []Port {
	if len(s.Ports) == 0 {
		return []Port{{Name: "http", Port: 80, Protocol: "HTTP"}}
	}
	return s.Ports
}

func (s *Service) portNames() (names []string) {
	for _, p := range s.ports() {
		names = append(names, p.Name)
	}
	return names
}

// allows returns an error unless a caller may register instances of the service. A nil Service allows no caller.
func (s *Service) allows(caller Caller, name string) error {
	if s != nil && (slices.ContainsFunc(s.Users, func(uid uint32) bool { return User(uid) == caller }) ||
		slices.ContainsFunc(s.Workloads, func(name string) bool { return Workload(name) == caller })) {
		return nil
	}
	return fmt.Errorf("%w: %s may not register instances of %q: add the caller to this service in http.services of the agent's configuration",
		ErrForbidden, caller, name)
}

// message returns the content of the service's record.
func (s *Service) message(createdUnixMs int64) *modelpb.Service {
	m := &modelpb.Service{Name: s.Name, CreatedUnixMs: createdUnixMs}
	for _, p := range s.ports() {
		port := &modelpb.Port{Name: p.Name, Number: uint32(p.Port), Protocol: model.ProtocolOf(cmp.Or(p.Protocol, "TCP"))}
		if p.Protocol == "UDP" {
			port.Transport = modelpb.Transport_TRANSPORT_UDP
		}
		m.Ports = append(m.Ports, port)
	}
	return m
}
