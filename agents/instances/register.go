package instances

import (
	"fmt"
	"net/netip"
	"reflect"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/planted"
)

const (
	// maxPerCaller and maxInstances limit the instances of one caller, and of all callers.
	maxPerCaller = 1000
	maxInstances = 10_000
)

// unowned is the owner of instances that were read back from the feed, whose records name no owners.
const unowned Caller = ""

// breakage plants bugs. Only tests set it.
type breakage struct {
	// anyCaller lets every caller register instances of every configured service.
	anyCaller planted.Fault
	// sharedIDs lets a caller change the instances of other callers.
	sharedIDs planted.Fault
	// neverExpire keeps instances that are not renewed.
	neverExpire planted.Fault
	// forget begins empty after a restart.
	forget planted.Fault
}

// register holds the instances, and the records that result from them. It does no I/O and reads no clock. Only one goroutine may use it.
type register struct {
	services map[string]*Service
	leases   map[key]*lease
	// taken says which instance has an address and port. A slice with the same pair twice would be invalid.
	taken map[socket]key
	// owned counts the instances of each caller.
	owned map[Caller]int
	table *source.Table
	// changed is set by each change, but not by a renewal. The user of the register resets it.
	changed bool
	broken  breakage
}

// key identifies an instance. Each caller has its own ids.
type key struct {
	owner Caller
	id    string
}

func (k key) String() string { return string(k.owner) + " " + k.id }

type socket struct {
	service string
	address netip.AddrPort
}

type lease struct {
	*Instance
	expires time.Time
}

// newRegister returns a register without instances. created returns when the export of a service began, in Unix milliseconds.
func newRegister(services []Service, created func(service string) int64, broken breakage) *register {
	r := &register{
		services: map[string]*Service{}, leases: map[key]*lease{}, taken: map[socket]key{}, owned: map[Caller]int{}, table: source.NewTable(),
		broken: broken,
	}
	for _, s := range services {
		r.services[s.Name] = &s
		r.table.PutService(s.message(created(s.Name)))
	}
	return r
}

func (r *register) key(owner Caller, id string) key {
	if r.broken.sharedIDs.Active() {
		return key{id: id}
	}
	return key{owner, id}
}

func (i *Instance) sockets() (all []socket) {
	for _, port := range i.Ports {
		all = append(all, socket{i.Service, netip.AddrPortFrom(i.Address, uint16(port))})
	}
	return all
}

// put registers, changes or renews an instance of a caller. If it fails, nothing has changed.
func (r *register) put(caller Caller, address netip.Addr, id string, request Request, now time.Time) (i *Instance, created bool, err error) {
	if request.Service == "" {
		return nil, false, invalid(field.Required(field.NewPath("service"), "must name the service, such as orders.shop"))
	}
	s := r.services[request.Service]
	if err := s.allows(caller, request.Service); err != nil && (s == nil || !r.broken.anyCaller.Active()) {
		return nil, false, err
	}
	if i, err = newInstance(caller, address, id, request, s); err != nil {
		return nil, false, err
	}
	created = r.leases[r.key(caller, id)] == nil
	return i, created, r.add(i, now)
}

// add adds or replaces a valid instance. An instance of the same caller, or without an owner, gives way if it has the same address and
// port: a program may choose a new id when it restarts.
func (r *register) add(i *Instance, now time.Time) error {
	k := r.key(i.Owner, i.ID)
	if have := r.leases[k]; have != nil && reflect.DeepEqual(have.Instance, i) {
		have.expires = now.Add(i.TTL.Duration)
		return nil
	}
	replaced := map[key]bool{}
	for _, at := range i.sockets() {
		if other, taken := r.taken[at]; taken && other != k {
			if owner := r.leases[other].Owner; owner != i.Owner && owner != unowned {
				return fmt.Errorf("%w: another caller has registered %s for %s: use another port, or wait until that instance expires",
					ErrConflict, at.address, i.Service)
			}
			replaced[other] = true
		}
	}
	if r.leases[k] == nil && len(replaced) == 0 {
		if i.Owner != unowned && r.owned[i.Owner] >= maxPerCaller {
			return fmt.Errorf("%w: %s has %d instances, which is the limit: delete some, or use several identities", ErrLimit, i.Owner, maxPerCaller)
		}
		if len(r.leases) >= maxInstances {
			return fmt.Errorf("%w: the agent has %d instances, which is the limit: delete some, or use a registry", ErrLimit, maxInstances)
		}
	}
	for other := range replaced {
		r.remove(other)
	}
	r.remove(k)
	r.leases[k] = &lease{Instance: i, expires: now.Add(i.TTL.Duration)}
	r.owned[i.Owner]++
	for _, at := range i.sockets() {
		r.taken[at] = k
	}
	ports, endpoint := i.endpoint()
	r.table.PutEndpoint(i.Service, k.String(), ports, endpoint)
	r.changed = true
	return nil
}

// delete removes an instance of a caller.
func (r *register) delete(caller Caller, id string) error {
	if !r.remove(r.key(caller, id)) {
		return fmt.Errorf("%w: %s has no instance %.200q", ErrNotFound, caller, id)
	}
	return nil
}

func (r *register) remove(k key) bool {
	l := r.leases[k]
	if l == nil {
		return false
	}
	delete(r.leases, k)
	if r.owned[l.Owner]--; r.owned[l.Owner] == 0 {
		delete(r.owned, l.Owner)
	}
	for _, at := range l.sockets() {
		delete(r.taken, at)
	}
	r.table.DeleteEndpoint(l.Service, k.String())
	r.changed = true
	return true
}

// expire removes the instances whose time is over, and returns them.
func (r *register) expire(now time.Time) (expired []*Instance) {
	for k, l := range r.leases {
		if !now.Before(l.expires) && !r.broken.neverExpire.Active() {
			r.remove(k)
			expired = append(expired, l.Instance)
		}
	}
	return expired
}

// extend gives every instance its whole TTL again, after a time in which the agent accepted no renewals.
func (r *register) extend(now time.Time) {
	for _, l := range r.leases {
		l.expires = now.Add(l.TTL.Duration)
	}
}

// restore adds the instances of an earlier process, each with its whole TTL. It leaves out those that the configuration no longer allows.
func (r *register) restore(instances []*Instance, now time.Time) {
	for _, i := range instances {
		if i == nil || r.broken.forget.Active() {
			continue
		}
		if s := r.services[i.Service]; s != nil && (i.Owner == unowned || s.allows(i.Owner, s.Name) == nil) && i.validate(s) == nil {
			_ = r.add(i, now) // only an edited file has conflicts, or too many instances
		}
	}
}

func (r *register) all() []*Instance {
	all := make([]*Instance, 0, len(r.leases))
	for _, l := range r.leases {
		all = append(all, l.Instance)
	}
	return all
}

// fromSlice returns the endpoints of a record as instances without an owner. Their TTL is unknown, so they get the longest one.
func fromSlice(slice *modelpb.EndpointSlice) (instances []*Instance) {
	for _, e := range slice.GetEndpoints() {
		i := &Instance{
			Service: slice.GetService(), Ports: map[string]int64{}, State: stateReady, Weight: int64(max(e.GetWeight(), 1)),
			Labels: e.GetDetails().GetLabels(),
		}
		i.TTL.Duration = maxTTL
		i.Address, _ = netip.ParseAddr(e.GetAddress()) // the record is valid
		for at, name := range slice.GetPortNames() {
			i.Ports[name] = int64(e.GetPorts()[at])
		}
		switch e.GetState() {
		case modelpb.EndpointState_ENDPOINT_STATE_READY:
		case modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY:
			i.State = stateUnhealthy
		default:
			i.State = stateDraining
		}
		instances = append(instances, i)
	}
	return instances
}
