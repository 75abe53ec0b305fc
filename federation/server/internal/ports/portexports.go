package ports

import (
	"slices"
	"unique"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// exportedPorts is the Service record of one feed.
type exportedPorts struct {
	feed   feed.ID
	record *feed.Record
	// ports is equal for exports with equal ports.
	ports unique.Handle[string]
}

func portsDiffer(exports []exportedPorts) bool {
	return slices.ContainsFunc(exports, func(e exportedPorts) bool { return e.ports != exports[0].ports })
}

// apply passes a batch to the catalog, without endpoints, and without the services whose exports all have the same ports. Nearly all
// services are like that, and their decoded form would double the server's heap.
func (p *Conflicts) apply(id feed.ID, batch feed.Batch) {
	var services []*feed.Record
	others := feed.Batch{Reset: batch.Reset}
	for _, r := range batch.Records {
		switch r.Kind {
		case model.KindService:
			services = append(services, r)
		case model.KindSourceReport, model.KindCluster, model.KindLiveness, "Center":
			others.Records = append(others.Records, r)
		}
	}
	if batch.Reset {
		for name := range p.names[id] {
			p.setExport(id, &feed.Record{Kind: model.KindService, Key: name})
		}
		delete(p.names, id)
	}
	p.compare(id, others)
	for _, r := range services {
		p.setExport(id, r)
	}
}

// setExport applies a Service record. Like the catalog, it ignores an invalid one.
func (p *Conflicts) setExport(id feed.ID, r *feed.Record) {
	before := p.exports[r.Key]
	after := slices.DeleteFunc(slices.Clone(before), func(e exportedPorts) bool { return e.feed == id })
	if r.Value == nil {
		delete(p.names[id], r.Key)
	} else {
		service, err := model.DecodeService(r.Key, r.Value)
		if err != nil {
			return
		}
		ports, err := model.Encode(&modelpb.Service{Ports: service.GetPorts()})
		if err != nil {
			return
		}
		if p.names[id] == nil {
			p.names[id] = map[string]struct{}{}
		}
		p.names[id][r.Key] = struct{}{}
		after = append(after, exportedPorts{id, r, unique.Make(string(ports))})
	}
	if p.exports[r.Key] = after; len(after) == 0 {
		delete(p.exports, r.Key)
	}
	switch differed, differ := portsDiffer(before), portsDiffer(after); {
	case differed && differ:
		p.compare(id, feed.Batch{Records: []*feed.Record{r}})
	case differ:
		for _, e := range after {
			p.compare(e.feed, feed.Batch{Records: []*feed.Record{e.record}})
		}
	case differed:
		for _, e := range before {
			p.compare(e.feed, feed.Batch{Records: []*feed.Record{{Kind: model.KindService, Key: r.Key}}})
		}
	}
}

// compare applies a batch to the catalog, and updates the conflicts of the changed services.
func (p *Conflicts) compare(id feed.ID, batch feed.Batch) {
	for _, name := range p.catalog.Apply(id, batch) {
		if s, ok := p.catalog.Service(name); ok && len(s.Conflicts) > 0 {
			p.of[name] = s.Conflicts
		} else {
			delete(p.of, name)
		}
	}
}
