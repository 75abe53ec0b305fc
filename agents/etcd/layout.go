package etcd

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"strconv"
	"strings"

	"pentad.dev/pentad/agents/registry"
)

// maxValue limits the value of a key, in bytes. A longer one is not decoded.
const maxValue = 128 << 10

// layout is the layout of gRPC naming, as in etcd's package client/v3/naming/endpoints: the key is <target>/<id>, and the value is an update.
type layout struct {
	prefix string
	// self is this agent's step of an origin.
	self string
}

// update is the value of a key. gRPC's resolver for etcd ignores Op, and so does the adapter.
type update struct {
	Op       uint8
	Addr     string
	Metadata any
}

// service returns the target of a key, without the prefix. A target may contain slashes, so the id is the part after the last one.
func (l layout) service(key string) (string, bool) {
	rest, found := strings.CutPrefix(key, l.prefix)
	i := strings.LastIndexByte(rest, '/')
	if !found || i <= 0 {
		return "", false
	}
	return rest[:i], true
}

// folder returns the start of the keys of a service.
func (l layout) folder(service string) string { return l.prefix + service + "/" }

// key returns the key at which this agent writes an entry.
func (l layout) key(e registry.Entry) string {
	return l.folder(e.Service) + "pentad_" + strings.ReplaceAll(l.self, "/", "_") + "_" + address(e.Instance)
}

func address(i registry.Instance) string { return net.JoinHostPort(i.Host, strconv.Itoa(i.Port)) }

// decode returns the instance at a key. Errors never quote the value, because the key may hold another program's secret.
func decode(key string, value []byte) registry.Instance {
	if len(value) > maxValue {
		return registry.Instance{ID: key, Err: fmt.Errorf("the value has %d bytes, but may have at most %d", len(value), maxValue)}
	}
	var u update
	if err := json.Unmarshal(value, &u); err != nil {
		return registry.Instance{ID: key, Err: errors.New(`the value must be JSON, such as {"Addr":"10.1.2.3:9000"}`)}
	}
	host, portText, err := net.SplitHostPort(u.Addr)
	port, portErr := strconv.ParseUint(portText, 10, 16)
	if err != nil || portErr != nil {
		return registry.Instance{ID: key, Err: errors.New("the field Addr must have the form host:port")}
	}
	i := registry.Instance{ID: key, Host: host, Port: int(port)}
	fields, _ := u.Metadata.(map[string]any)
	for name, field := range fields {
		var text string
		switch field := field.(type) {
		case string:
			text = field
		case bool:
			text = strconv.FormatBool(field)
		case float64:
			text = strconv.FormatFloat(field, 'f', -1, 64)
		default:
			continue
		}
		if name == registry.OriginKey {
			i.Origin = registry.ParseOrigin(text)
			continue
		}
		if i.Metadata == nil {
			i.Metadata = make(map[string]string, len(fields))
		}
		i.Metadata[name] = text
	}
	return i
}

func encode(i registry.Instance) ([]byte, error) {
	fields := map[string]string{}
	maps.Copy(fields, i.Metadata)
	fields[registry.OriginKey] = i.Origin.String()
	return json.Marshal(update{Addr: address(i), Metadata: fields})
}

// keyRange returns the range of the keys with a prefix. In etcd's API, a key of one zero byte stands for an open end.
func keyRange(prefix string) (from, to []byte) {
	if prefix == "" {
		return []byte{0}, []byte{0}
	}
	to = []byte(prefix)
	for i := len(to) - 1; i >= 0; i-- {
		if to[i]++; to[i] != 0 {
			return []byte(prefix), to[:i+1]
		}
	}
	return []byte(prefix), []byte{0}
}
