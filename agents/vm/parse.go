package vm

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/elide"
)

// Parse reads a registry file. One mistake refuses the whole file. The error lists every wrong field, its value, and what would be
// right.
func Parse(data []byte) (*Registry, error) {
	value, err := decode(data)
	if err != nil {
		return nil, err
	}
	var errs field.ErrorList
	root := tree{nil, value, &errs}
	if _, ok := value.(map[string]any); !ok {
		return nil, fmt.Errorf("the file must be a map with the field services, not %v", show(value))
	}
	root.fields("services")
	r := &Registry{}
	names := map[string]bool{}
	for _, item := range root.child("services").list() {
		s := service(item)
		if names[s.Name] && s.Name != "" {
			errs = append(errs, field.Duplicate(item.path.Child("name"), s.Name))
		}
		names[s.Name] = true
		r.Services = append(r.Services, s)
	}
	if more := len(errs) - maxMistakes; more > 0 {
		return nil, fmt.Errorf("%w, %s mistakes", errs[:maxMistakes].ToAggregate(), elide.More(more))
	}
	if len(errs) > 0 {
		return nil, errs.ToAggregate()
	}
	return r, nil
}

// maxMistakes is the number of mistakes that an error lists.
const maxMistakes = 20

func service(t tree) *Service {
	if _, ok := t.fields("name", "ports", "check", "instances"); !ok {
		return &Service{}
	}
	s := &Service{
		Name:  t.child("name").name(model.ValidateServiceName),
		Ports: ports(t.child("ports")),
	}
	if check := t.child("check"); check.value != nil {
		s.Check = checkOf(check, s.Ports)
	}
	names, taken := map[string]bool{}, map[socket]string{}
	for _, item := range t.child("instances").list() {
		i, ok := instance(item, s)
		if !ok {
			continue
		}
		if names[i.Name] {
			*t.errs = append(*t.errs, field.Duplicate(item.path.Child("name"), i.Name))
		}
		names[i.Name] = true
		ports := slices.Sorted(maps.Keys(i.Ports))
		for n, at := range s.sockets(i) {
			// One instance may serve two of its ports at the same number, but two instances can't.
			if other, dup := taken[at]; dup && other != i.Name {
				*t.errs = append(*t.errs, field.Invalid(item.path.Child("ports").Key(ports[n]), i.Ports[ports[n]],
					fmt.Sprintf("instance %q already listens at %s", other, at)))
			}
			taken[at] = i.Name
		}
		s.Instances = append(s.Instances, i)
	}
	return s
}

var protocols = map[string]carried{
	"TCP": {Protocol: modelpb.Protocol_PROTOCOL_TCP}, "HTTP": {Protocol: modelpb.Protocol_PROTOCOL_HTTP},
	"GRPC": {Protocol: modelpb.Protocol_PROTOCOL_GRPC},
	"UDP":  {Transport: modelpb.Transport_TRANSPORT_UDP}, "SCTP": {Transport: modelpb.Transport_TRANSPORT_SCTP},
}

func ports(t tree) []Port {
	var all []Port
	type called struct {
		transport modelpb.Transport
		number    uint32
	}
	names, numbers := map[string]bool{}, map[called]bool{}
	items := t.list()
	if t.value != nil && len(items) == 0 {
		t.refuse("must have at least one port")
	}
	for _, item := range items {
		if _, ok := item.fields("name", "port", "protocol", "appProtocol"); !ok {
			continue
		}
		number := item.child("port")
		p := Port{
			Name:    item.child("name").name(model.ValidatePortName),
			Number:  uint32(number.number(1, 1<<16-1, 0)),
			carried: choice(item.child("protocol"), "TCP", protocols),
		}
		if app := item.child("appProtocol"); app.value != nil {
			p.AppProtocol = app.name(model.ValidateAppProtocol)
		}
		if number.value == nil {
			*t.errs = append(*t.errs, field.Required(number.path, "the port number that clients use, from 1 to 65535"))
		}
		if names[p.Name] {
			*t.errs = append(*t.errs, field.Duplicate(item.child("name").path, p.Name))
		}
		at := called{p.Transport, p.Number}
		if p.Number != 0 && numbers[at] {
			*t.errs = append(*t.errs, field.Duplicate(number.path, p.Number))
		}
		names[p.Name], numbers[at] = true, true
		all = append(all, p)
	}
	return all
}

var checkTypes = map[string]CheckType{
	string(CheckTCP): CheckTCP, string(CheckHTTP): CheckHTTP, string(CheckGRPC): CheckGRPC,
}

func checkOf(t tree, ports []Port) *Check {
	if _, ok := t.fields("type", "port", "path", "service", "interval", "timeout", "healthy", "unhealthy"); !ok {
		return nil
	}
	c := &Check{
		Type:      choice(t.child("type"), "", checkTypes),
		Path:      t.child("path").text(""),
		Service:   t.child("service").text(""),
		Interval:  t.child("interval").duration(minInterval, maxInterval, defaultInterval),
		Timeout:   t.child("timeout").duration(minTimeout, maxTimeout, defaultTimeout),
		Healthy:   t.child("healthy").number(1, maxThreshold, defaultHealthy),
		Unhealthy: t.child("unhealthy").number(1, maxThreshold, defaultUnhealthy),
	}
	switch path := t.child("path"); {
	case c.Type == CheckHTTP && path.value == nil:
		c.Path = "/"
	case c.Type == CheckHTTP && !isPath(c.Path):
		path.refuse("must be a path that begins with /, such as /healthz")
	case c.Type != CheckHTTP && c.Type != "" && path.value != nil:
		path.refuse("only a check of type http has a path")
	}
	if s := t.child("service"); s.value != nil && c.Type != CheckGRPC {
		s.refuse("only a check of type grpc has a service")
	}
	names := map[string]string{}
	for _, p := range ports {
		if p.Transport == modelpb.Transport_TRANSPORT_TCP {
			names[p.Name] = p.Name
		}
	}
	switch port := t.child("port"); {
	case port.value == nil && len(names) == 1:
		c.Port = slices.Collect(maps.Keys(names))[0]
	case len(names) > 0:
		c.Port = choice(port, "", names)
	case len(ports) > 0:
		t.refuse("a check needs a port over TCP, and the service has none")
	}
	return c
}

func isPath(s string) bool {
	_, err := url.ParseRequestURI(s)
	return err == nil && strings.HasPrefix(s, "/")
}

func validateUnit(at *field.Path, name string) field.ErrorList {
	var errs field.ErrorList
	for _, wrong := range validation.IsDNS1123Label(name) {
		errs = append(errs, field.Invalid(at, name, wrong))
	}
	return errs
}

func instance(t tree, s *Service) (*Instance, bool) {
	if _, ok := t.fields("name", "address", "ports", "weight", "state", "unit", "hostname", "zone", "labels"); !ok {
		return nil, false
	}
	before := len(*t.errs)
	i := &Instance{
		Name:     t.child("name").name(model.ValidateServiceName),
		Address:  t.child("address").name(model.ValidateAddress),
		Ports:    map[string]uint32{},
		Weight:   uint32(t.child("weight").number(1, model.MaxWeight, 1)),
		Draining: choice(t.child("state"), "Ready", map[string]bool{"Ready": false, "Draining": true}),
	}
	if unit := t.child("unit"); unit.value != nil {
		i.Unit = unit.name(validateUnit)
	}
	i.Details = details(t)
	known := make([]string, 0, len(s.Ports))
	for _, p := range s.Ports {
		known = append(known, p.Name)
	}
	at := t.child("ports")
	numbers, ok := at.fields(known...)
	if !ok {
		return nil, false
	}
	for _, port := range slices.Sorted(maps.Keys(numbers)) {
		number := at.child(port)
		if number.value == nil {
			number.refuse("must be a whole number from 1 to 65535")
		}
		i.Ports[port] = uint32(number.number(1, 1<<16-1, 0))
	}
	if s.Check != nil && s.Check.Port != "" && numbers[s.Check.Port] == nil {
		*t.errs = append(*t.errs, field.Required(at.child(s.Check.Port).path, "the check of the service uses this port"))
	} else if len(numbers) == 0 {
		at.refuse("must have at least one of the service's ports")
	}
	return i, len(*t.errs) == before
}

// details returns the host name, the zone and the labels of an instance, or nil if it has none.
func details(t tree) *modelpb.EndpointDetails {
	d := &modelpb.EndpointDetails{Hostname: t.child("hostname").text(""), Zone: t.child("zone").text(""), Labels: t.child("labels").texts()}
	if d.Hostname == "" && d.Zone == "" && len(d.Labels) == 0 {
		return nil
	}
	*t.errs = append(*t.errs, model.ValidateEndpointDetails(t.path, d)...)
	return d
}
