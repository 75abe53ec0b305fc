package vm

import (
	"bytes"
	"crypto/rand"
	"hash/maphash"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// parser reads the successive contents of one file. Its results and errors are always the same as with Parse, but it decodes only the
// services and instances whose text is new.
type parser struct {
	// services is the last good content.
	services []*listing

	notation notation
	seed     maphash.Seed
	// marker stands for the items of a list. It is random, so no file contains it.
	marker string
}

// parse updates p.services, unless it returns an error.
func (p *parser) parse(data []byte) error {
	if services, ok := p.pieces(data); ok {
		p.services = services
		return nil
	}
	registry, err := Parse(data)
	if err != nil {
		return err
	}
	p.services = nil
	for _, s := range registry.Services {
		p.services = append(p.services, newListing(s))
	}
	return nil
}

// pieces reads a file piece by piece. It returns false at any mistake or doubt.
func (p *parser) pieces(data []byte) ([]*listing, bool) {
	data = bytes.TrimPrefix(data, []byte(byteOrderMark))
	n := blockNotation
	if bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
		n = jsonNotation
	}
	if n != p.notation { // the same text may mean something else now, so no hash must match
		p.notation, p.seed, p.marker = n, maphash.MakeSeed(), rand.Text()
	}
	list := n.cut(data, n.services, p.marker)
	if len(list.items) == 0 || !reflect.DeepEqual(n.decode(list.frame), map[string]any{"services": []any{p.marker}}) {
		return nil, false
	}
	byText, byFrame := make(map[uint64]*listing, len(p.services)), make(map[uint64]*listing, len(p.services))
	for _, s := range p.services {
		byText[s.textHash], byFrame[s.frameHash] = s, s
	}
	services, names := make([]*listing, len(list.items)), make(map[string]bool, len(list.items))
	for i, text := range list.items {
		s := byText[p.hash(text)]
		if s == nil {
			s = p.service(text, byFrame)
		}
		if s == nil || names[s.Name] {
			return nil, false
		}
		services[i], names[s.Name] = s, true
	}
	return services, true
}

func (p *parser) hash(text []byte) uint64 { return maphash.Bytes(p.seed, text) }

// service reads one service, or returns nil. If only its instances have changed, it decodes only the new ones.
func (p *parser) service(text []byte, byFrame map[uint64]*listing) *listing {
	list := p.notation.cut(text, p.notation.instances, p.marker)
	frame, ok := p.notation.decodeItems(list.frame)
	if !ok {
		return nil
	}
	instances, fresh := p.reuse(list.items, byFrame[p.hash(list.frame)])
	if len(list.items) > 0 {
		fields, _ := frame[0].(map[string]any)
		values, ok := p.notation.decodeItems(fresh...)
		if !ok || !reflect.DeepEqual(fields["instances"], []any{p.marker}) {
			return nil
		}
		fields["instances"] = values
	}
	var errs field.ErrorList
	decoded := service(tree{value: frame[0], errs: &errs})
	if len(errs) > 0 || collide(decoded, instances) {
		return nil
	}
	s := newListing(decoded)
	s.textHash, s.frameHash = p.hash(text), p.hash(list.frame)
	if len(list.items) > 0 {
		for i := range instances {
			if instances[i].packed == "" {
				instances[i].packed, s.instances = s.instances[0].packed, s.instances[1:]
			}
		}
		s.instances = instances
	}
	return s
}

// reuse returns an entry for each item. If old, which may be nil, lacks the item, the entry has only its hash, and the item is in fresh.
func (p *parser) reuse(items [][]byte, old *listing) (all []entry, fresh [][]byte) {
	var known map[uint64]packed
	if old != nil {
		known = make(map[uint64]packed, len(old.instances))
		for _, e := range old.instances {
			known[e.textHash] = e.packed
		}
	}
	all = make([]entry, len(items))
	for i, text := range items {
		hash := p.hash(text)
		if all[i] = (entry{known[hash], hash}); all[i].packed == "" {
			fresh = append(fresh, text)
		}
		delete(known, hash) // a second copy is new, and collides
	}
	return all, fresh
}

// collide reports whether an instance of s has the same name or socket as a reused one.
func collide(s *Service, reused []entry) bool {
	names, addresses, sockets := map[string]bool{}, map[string]bool{}, map[socket]bool{}
	for _, i := range s.Instances {
		names[i.Name], addresses[i.Address] = true, true // a valid address has only one spelling
		for _, at := range s.sockets(i) {
			sockets[at] = true
		}
	}
	return slices.ContainsFunc(reused, func(e entry) bool {
		if e.packed == "" {
			return false
		}
		name, address := e.identity()
		return names[name] || addresses[address] &&
			slices.ContainsFunc(s.sockets(e.unpack()), func(at socket) bool { return sockets[at] })
	})
}
