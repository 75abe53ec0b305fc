package eureka

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/federation/model/modelpb"
)

// The statuses of an instance that have a meaning here. Others are STARTING and UNKNOWN.
const (
	statusUp           = "UP"
	statusDown         = "DOWN"
	statusOutOfService = "OUT_OF_SERVICE"
)

// listing is a list of all instances, or a delta.
type listing struct {
	// hash counts all instances of the server by status, as in DOWN_1_UP_20_.
	hash string
	// hashed is false if the answer has no hash.
	hashed  bool
	records []record
}

// key identifies an instance.
type key struct{ app, id string }

// record is an instance in an answer.
type record struct {
	app      string
	instance registry.Instance
	// vip has the names by which clients look the instance up.
	vip     string
	status  string
	deleted bool
	lease   leaseTimes
	// sum changes when the instance does. It ignores timestamps and leases.
	sum uint64
}

func (r record) key() key { return key{r.app, r.instance.ID} }

// many is an array. Eureka 1.1 writes an array of one element as that element.
type many[T any] []T

func (m *many[T]) UnmarshalJSON(data []byte) error {
	if bytes.HasPrefix(data, []byte("{")) {
		*m = make([]T, 1)
		return json.Unmarshal(data, &(*m)[0])
	}
	return json.Unmarshal(data, (*[]T)(m))
}

// scalar is a string, a number or a boolean. Eureka's codecs differ in which of them they quote.
type scalar string

func (s *scalar) UnmarshalJSON(data []byte) error {
	switch data[0] {
	case '"':
		return json.Unmarshal(data, (*string)(s))
	case '{', '[', 'n':
		*s = ""
	default:
		*s = scalar(data)
	}
	return nil
}

// number returns 0 for anything but an integer.
func (s scalar) number() int64 {
	n, _ := strconv.ParseInt(string(s), 10, 64)
	return n
}

type wireApplication struct {
	Name      string             `json:"name"`
	Instances many[wireInstance] `json:"instance"`
}

type wirePort struct {
	Number  scalar `json:"$"`
	Enabled scalar `json:"@enabled"`
}

type wireFields struct {
	ID         string            `json:"instanceId"`
	HostName   string            `json:"hostName"`
	IP         string            `json:"ipAddr"`
	VIP        string            `json:"vipAddress"`
	SecureVIP  string            `json:"secureVipAddress"`
	Lease      wireLease         `json:"leaseInfo"`
	Status     string            `json:"status"`
	Action     string            `json:"actionType"`
	Port       wirePort          `json:"port"`
	SecurePort wirePort          `json:"securePort"`
	Metadata   map[string]scalar `json:"metadata"`
	DataCenter struct {
		Metadata struct {
			ID string `json:"instance-id"`
		} `json:"metadata"`
	} `json:"dataCenterInfo"`
}

// wireInstance keeps its own error, so that one bad instance doesn't fail the answer (rule 17).
type wireInstance struct {
	wireFields
	err error
}

func (w *wireInstance) UnmarshalJSON(data []byte) error {
	w.err = json.Unmarshal(data, &w.wireFields)
	return nil
}

// decodeListing decodes the answer of /apps or /apps/delta.
func decodeListing(body []byte, preferSecure bool) (listing, error) {
	var answer struct {
		Applications *struct {
			Hash         *string               `json:"apps__hashcode"`
			Applications many[wireApplication] `json:"application"`
		} `json:"applications"`
	}
	if err := json.Unmarshal(body, &answer); err != nil || answer.Applications == nil {
		return listing{}, notEureka(err, "applications")
	}
	var l listing
	if hash := answer.Applications.Hash; hash != nil {
		l.hash, l.hashed = *hash, true
	}
	for _, app := range answer.Applications.Applications {
		l.records = app.appendRecords(l.records, preferSecure)
	}
	return l, nil
}

// decodeApplication decodes the answer of /apps/NAME.
func decodeApplication(body []byte, preferSecure bool) ([]record, error) {
	var answer struct {
		Application *wireApplication `json:"application"`
	}
	if err := json.Unmarshal(body, &answer); err != nil || answer.Application == nil {
		return nil, notEureka(err, "application")
	}
	return answer.Application.appendRecords(nil, preferSecure), nil
}

func notEureka(err error, field string) error {
	if err == nil {
		err = fmt.Errorf("it has no field %s", field)
	}
	return fmt.Errorf("the answer is not Eureka's JSON (%w): check spec.addresses and spec.eureka.path", err)
}

func (a wireApplication) appendRecords(records []record, preferSecure bool) []record {
	app := strings.ToUpper(a.Name)
	for _, w := range a.Instances {
		instance, err := w.instance(preferSecure)
		vip := cmp.Or(w.VIP, w.SecureVIP) // Spring's clients use vipAddress for both ports
		if n := strings.Count(vip, ",") + 1; n > maxVIPs {
			vip, err = "", fmt.Errorf("vipAddress has %d names, but at most %d are allowed", n, maxVIPs)
		}
		if err != nil {
			instance = registry.Instance{Err: err}
		}
		// The order is the same as in InstanceInfo.getId.
		instance.ID = cmp.Or(w.ID, w.DataCenter.Metadata.ID, w.HostName)
		records = append(records, record{
			app: app, instance: instance, vip: vip, lease: w.Lease.times(), status: w.Status, deleted: w.Action == "DELETED", sum: sum(instance),
		})
	}
	return records
}

func (w wireInstance) instance(preferSecure bool) (registry.Instance, error) {
	if w.err != nil {
		return registry.Instance{}, w.err
	}
	port := w.Port
	plain, secure := w.Port.Enabled != "false", w.SecurePort.Enabled == "true"
	switch {
	case secure && (preferSecure || !plain || w.Port.Number == ""):
		port = w.SecurePort
	case !plain:
		return registry.Instance{}, errors.New("neither port nor securePort is enabled")
	}
	number, err := strconv.Atoi(string(port.Number))
	if err != nil {
		return registry.Instance{}, fmt.Errorf("the port %.20q is not a number", port.Number)
	}
	instance := registry.Instance{Host: cmp.Or(w.IP, w.HostName), Port: number, State: stateOf(w.Status)}
	for name, value := range w.Metadata {
		switch {
		case name == "@class": // the Java class of an empty map
		case name == registry.OriginKey:
			instance.Origin = registry.ParseOrigin(string(value))
		case instance.Metadata == nil:
			instance.Metadata = map[string]string{name: string(value)}
		default:
			instance.Metadata[name] = string(value)
		}
	}
	if secure && port.Number == w.SecurePort.Number {
		instance.MarkTLS()
	}
	return instance, nil
}

func stateOf(status string) modelpb.EndpointState {
	switch status {
	case statusUp:
		return modelpb.EndpointState_ENDPOINT_STATE_READY
	case statusOutOfService:
		return modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	}
	return modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
}

// sum returns a checksum of the fields that this adapter sets, without the ID.
func sum(i registry.Instance) uint64 {
	total := xxhash.Sum64String(i.Host + "\x00" + strconv.Itoa(i.Port) + "\x00" + i.State.String() + "\x00" + i.Origin.String())
	for name, value := range i.Metadata {
		total += xxhash.Sum64String(name + "\x00" + value)
	}
	return total
}
