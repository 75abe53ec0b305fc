package catalog

import (
	"cmp"
	"slices"

	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// export is a contribution that counts, because it has a Service record, and its cluster has a place and may export the
// service.
type export struct {
	*contribution
	center, region string
	bounds         *Bounds
}

// merge returns the merged form of a service, or nil if no contribution counts. If more is false, only endpoints have
// changed, and everything else is reused. Endpoints change all the time, but exports and policies rarely.
func (c *Catalog) merge(name string, e *entry, more bool) *Service {
	exports := make([]export, 0, len(e.from))
	for _, con := range e.from {
		if con.service.message == nil {
			continue
		}
		center, region, ok := c.intent.place(con.source.cluster.name)
		if !ok && !c.broken.has(breakPlace) {
			continue
		}
		if bounds := c.intent.bounds(con.source.cluster.name); bounds.exports(name) || c.broken.has(breakNamespace) {
			exports = append(exports, export{con, center, region, bounds})
		}
	}
	if len(exports) == 0 {
		return nil
	}
	s := &Service{Name: name, Marked: c.intent.tests.markedCalls(name)}
	if old := e.merged; old != nil && !more {
		s.Ports, s.Conflicts, s.Details, s.Policy, s.Shift = old.Ports, old.Conflicts, old.Details, old.Policy, old.Shift
	} else {
		c.mergeDetails(s, slices.SortedFunc(slices.Values(exports), c.older))
	}
	s.Cutovers = c.intent.cutovers(exports)
	s.Clusters = c.mergeClusters(exports, s.Ports, s.Cutovers)
	var units *Units
	if e.merged != nil {
		units = e.merged.Units
	}
	s.Units = c.unitsOf(name, s.Clusters, units)
	return s
}

// mergeDetails sets everything of a service except the endpoints, from its exports (the oldest first) and the intent.
func (c *Catalog) mergeDetails(s *Service, exports []export) {
	s.Ports, s.Conflicts = mergePorts(exports)
	s.Details = exports[0].service.message.GetDetails()
	if c.broken.has(breakOneSided) {
		s.Conflicts = slices.DeleteFunc(s.Conflicts, func(c Conflict) bool { return equalPort(c.Declared, c.Used) })
	}
	s.Policy, s.Shift = c.intent.policy(s.Name), c.intent.shift(s.Name)
}

// older orders exports by age, the oldest first. The other keys make the order total.
func (c *Catalog) older(a, b export) int {
	saidA, saidB := a.service.message.GetCreatedUnixMs(), b.service.message.GetCreatedUnixMs()
	age := cmp.Compare(a.bounds.Created(saidA), b.bounds.Created(saidB))
	if c.broken.has(breakAge) {
		age = cmp.Compare(saidA, saidB)
	}
	if c.broken.has(breakOldest) {
		age = 0
	}
	return cmp.Or(age, cmp.Compare(a.source.cluster.name, b.source.cluster.name), cmp.Compare(a.source.id, b.source.id))
}

// decision is a merged port, with the cluster whose export decided it.
type decision struct {
	port    *modelpb.Port
	decider string
	// compared is the port, with the protocol of the oldest export that names one. Younger exports must agree with it. Callers don't use it:
	// the protocol of a younger export may be wrong for the servers of the oldest one.
	compared *modelpb.Port
	conflict bool
}

// mergePorts implements the rule of KEP-1645: the result is the union of all ports, and the older export decides if two
// contradict each other. Names must be unique, and so must be the numbers of each transport, because callers write
// "orders:9000".
func mergePorts(exports []export) ([]*modelpb.Port, []Conflict) {
	var merged []*decision
	for _, ex := range exports {
		for _, p := range ex.service.message.GetPorts() {
			meets := slices.DeleteFunc(slices.Clone(merged), func(d *decision) bool { return !d.concerns(p) })
			switch {
			case len(meets) == 0:
				merged = append(merged, &decision{port: p, decider: ex.source.cluster.name, compared: p})
			case len(meets) == 1 && meets[0].agrees(p):
				meets[0].compared = model.WithProtocolOf(meets[0].compared, p)
			default:
				for _, d := range meets {
					d.conflict = true
				}
			}
		}
	}
	ports := make([]*modelpb.Port, len(merged))
	for i, d := range merged {
		ports[i] = d.port
	}
	return ports, conflictsOf(exports, merged)
}

// concerns reports whether p has the decision's name, or its number with the same transport.
func (d *decision) concerns(p *modelpb.Port) bool {
	return d.port.GetName() == p.GetName() || d.port.GetNumber() == p.GetNumber() && d.port.GetTransport() == p.GetTransport()
}

func (d *decision) agrees(p *modelpb.Port) bool {
	return d.port.GetName() == p.GetName() && d.port.GetNumber() == p.GetNumber() && d.port.GetTransport() == p.GetTransport() &&
		model.SameProtocol(d.compared, p)
}

// conflictsOf returns a Conflict for every cluster that declares a disputed port, including the one that won. So each
// export shows that others disagree with it.
func conflictsOf(exports []export, merged []*decision) []Conflict {
	var out []Conflict
	for _, d := range merged {
		if !d.conflict {
			continue
		}
		for _, ex := range exports {
			for _, p := range ex.service.message.GetPorts() {
				if d.concerns(p) {
					out = append(out, Conflict{Cluster: ex.source.cluster.name, Declared: p, Used: d.port, Decider: d.decider})
				}
			}
		}
	}
	slices.SortStableFunc(out, func(a, b Conflict) int {
		return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Used.GetName(), b.Used.GetName()), comparePorts(a.Declared, b.Declared),
			comparePorts(a.Used, b.Used), cmp.Compare(a.Decider, b.Decider))
	})
	return slices.CompactFunc(out, Conflict.equal)
}

func comparePorts(a, b *modelpb.Port) int {
	return cmp.Or(cmp.Compare(a.GetName(), b.GetName()), cmp.Compare(a.GetNumber(), b.GetNumber()),
		cmp.Compare(a.GetProtocol(), b.GetProtocol()), cmp.Compare(a.GetTransport(), b.GetTransport()),
		cmp.Compare(a.GetAppProtocol(), b.GetAppProtocol()))
}

// mergeClusters groups the endpoints by cluster. The exports must be sorted by cluster and feed.
func (c *Catalog) mergeClusters(exports []export, ports []*modelpb.Port, cutovers []Cutover) []ClusterEndpoints {
	out, marked := make([]ClusterEndpoints, 0, len(exports)), false
	for _, ex := range exports {
		if last := len(out) - 1; last < 0 || out[last].Cluster != ex.source.cluster.name {
			out = append(out, ClusterEndpoints{
				Cluster: ex.source.cluster.name, Center: ex.center, Region: ex.region, Network: ex.bounds.network, Gateways: ex.bounds.gateways,
				GatewayTLS: ex.bounds.gatewayTLS,
				Silent:     ex.source.cluster.silent, Drained: c.intent.drained(ex.center), Slices: make([]*Slice, 0, len(ex.slices)),
			})
		}
		cl := &out[len(out)-1]
		if cl.Expired = c.withdrawn(ex.source.cluster); cl.Expired {
			continue
		}
		names := servedPorts(ex.service.message.GetPorts(), ports)
		m := marks{side: c.intent.side(ex.source, cutovers), lost: ex.source.lost && !c.broken.has(breakLost)}
		marked = marked || m != marks{}
		for i := range ex.slices {
			slice := ex.slices[i].within(ex.bounds).outside(ex.source.cluster.ambiguous)
			if c.broken.has(breakRange) {
				slice = ex.slices[i].message
			}
			if served := slice.as(names).marked(m); served != nil && served.Len() > 0 {
				cl.Slices = append(cl.Slices, served)
				c.intent.weighCanaries(cl, served)
			}
		}
	}
	if marked && len(exports) > 1 && !c.broken.has(breakUnmark) {
		unmarkShared(out)
	}
	if network := c.network(); network != nil && !c.broken.has(breakNetwork) {
		return seenFrom(out, *network)
	}
	return out
}
