package vm

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"pentad.dev/pentad/federation/model/modelpb"
)

// listing is a valid service as a source keeps it in memory. It is never modified, so the same pointer means the same content.
type listing struct {
	// Service has no Instances.
	Service
	instances []entry
	// textHash covers the service's text, and frameHash the text around its instances. All hashes are 0 after a decode of the whole file.
	textHash, frameHash uint64
}

// entry is an instance in a listing.
type entry struct {
	packed
	textHash uint64
}

func newListing(s *Service) *listing {
	l := &listing{Service: Service{Name: s.Name, Ports: s.Ports, Check: s.Check}, instances: make([]entry, len(s.Instances))}
	for n, i := range s.Instances {
		l.instances[n].packed = pack(i)
	}
	return l
}

// packed is a valid Instance in a fraction of its memory: "orders-1 10.0.0.1 grpc=9000 1". Spaces separate name, address, ports, weight,
// state, unit, host name, zone and labels. No valid value has a space, a comma or an equals sign. Equal instances give equal strings.
type packed string

func pack(i *Instance) packed {
	number := func(n uint32) string { return strconv.Itoa(int(n)) }
	state := ""
	if i.Draining {
		state = "Draining"
	}
	fields := []string{
		i.Name, i.Address, packMap(i.Ports, number), number(i.Weight), state, i.Unit,
		i.Details.GetHostname(), i.Details.GetZone(), packMap(i.Details.GetLabels(), strings.Clone),
	}
	for fields[len(fields)-1] == "" {
		fields = fields[:len(fields)-1]
	}
	return packed(strings.Join(fields, " "))
}

func (p packed) unpack() *Instance {
	number := func(text string) uint32 {
		n, _ := strconv.Atoi(text) // pack wrote it
		return uint32(n)
	}
	var f [9]string
	given := copy(f[:], strings.Split(string(p), " "))
	i := &Instance{Name: f[0], Address: f[1], Ports: unpackMap(f[2], number), Weight: number(f[3]), Draining: f[4] != "", Unit: f[5]}
	if given > 6 {
		i.Details = &modelpb.EndpointDetails{Hostname: f[6], Zone: f[7], Labels: unpackMap(f[8], strings.Clone)}
	}
	return i
}

// identity returns two fields without the cost of unpack.
func (p packed) identity() (name, address string) {
	name, rest, _ := strings.Cut(string(p), " ")
	address, _, _ = strings.Cut(rest, " ")
	return name, address
}

func packMap[V any](m map[string]V, format func(V) string) string {
	pairs := slices.Sorted(maps.Keys(m))
	for i, key := range pairs {
		pairs[i] += "=" + format(m[key])
	}
	return strings.Join(pairs, ",")
}

func unpackMap[V any](text string, parse func(string) V) map[string]V {
	m := map[string]V{}
	for pair := range strings.SplitSeq(text, ",") {
		if key, value, ok := strings.Cut(pair, "="); ok {
			m[key] = parse(value)
		}
	}
	return m
}
