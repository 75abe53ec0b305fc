package dns

import (
	"encoding/binary"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"pentad.dev/pentad/agents/lookup"
	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/tiers"
	"pentad.dev/pentad/process/planted"
)

const (
	headerSize = 12
	// maxDatagram is the largest answer over UDP. It needs no fragments on a path with the smallest MTU of IPv6.
	maxDatagram = 1232
	// maxRecords is the largest number of records in the answer section. So many SRV records fit into a message over TCP.
	maxRecords = 200
)

// breakage plants bugs. Only tests set it.
type breakage struct {
	// allTiers lists the addresses of all tiers.
	allTiers planted.Fault
	// answerEarly answers before there is a catalog.
	answerEarly planted.Fault
	// anyNetwork answers callers outside the configured networks.
	anyNetwork planted.Fault
}

// responder turns queries into answers. It does no I/O. Any goroutine may call its methods.
type responder struct {
	zones    []zone
	networks []netip.Prefix
	ttl      uint32
	table    *lookup.Table[*records]
	// serial is the serial number of the zones.
	serial atomic.Uint32
	broken breakage
}

// zone is a zone for which the server is authoritative. Both names end in a dot.
type zone struct {
	apex string
	// services is the name below which the services are.
	services string
}

// request is a query with its circumstances.
type request struct {
	query  []byte
	caller netip.Addr
	tcp    bool
	// turn chooses the record with which each tier begins, so that callers which take the first one are spread.
	turn uint32
}

// newResponder requires valid settings.
func newResponder(s Settings, from tiers.From, broken breakage) *responder {
	r := &responder{
		zones: []zone{{apex: clusterset + ".", services: "svc." + clusterset + "."}}, ttl: uint32(s.ttl() / time.Second), broken: broken,
		table: lookup.NewTable(func(s *catalog.Service) *records { return newRecords(s, from, broken) }),
	}
	r.networks, _ = s.networks()
	if s.Domain != "" {
		r.zones = append(r.zones, zone{apex: s.Domain + ".", services: s.Domain + "."})
	}
	return r
}

// apply takes an Update of the catalog.
func (r *responder) apply(u mirror.Update, now time.Time) {
	r.serial.Store(uint32(now.Unix()))
	r.table.Apply(u)
}

// admits reports whether a caller is in one of the configured networks.
func (r *responder) admits(caller netip.Addr) bool {
	caller = caller.Unmap().WithZone("")
	return r.broken.anyNetwork.Active() || slices.ContainsFunc(r.networks, func(n netip.Prefix) bool { return n.Contains(caller) })
}

// respond returns the packed answer and its code. It uses buffer if that is large enough. The answer is nil if the message is no query:
// two servers must not answer each other for ever.
func (r *responder) respond(req request, buffer []byte) (answer []byte, code int) {
	if len(req.query) < headerSize || req.query[2]&0x80 != 0 {
		return nil, 0
	}
	var query dns.Msg
	reply := dns.Msg{MsgHdr: dns.MsgHdr{Id: binary.BigEndian.Uint16(req.query), Response: true, Rcode: dns.RcodeFormatError}}
	if query.Unpack(req.query) == nil {
		r.reply(&reply, &query, req)
	}
	answer, err := reply.PackBuffer(buffer)
	if err != nil {
		reply = dns.Msg{MsgHdr: dns.MsgHdr{Id: reply.Id, Response: true, Rcode: dns.RcodeServerFailure}}
		answer, _ = reply.PackBuffer(buffer) // a header alone can always be packed
	}
	return answer, reply.Rcode
}

// reply fills in the reply to a well-formed message, within the size that the caller accepts.
func (r *responder) reply(reply, query *dns.Msg, req request) {
	reply.SetReply(query)
	opt, options := query.IsEdns0(), 0
	for _, record := range query.Extra {
		if record.Header().Rrtype == dns.TypeOPT {
			options++
		}
	}
	switch {
	case !r.admits(req.caller):
		reply.Rcode = dns.RcodeRefused
	case query.Opcode != dns.OpcodeQuery:
		reply.Rcode = dns.RcodeNotImplemented
	case len(query.Question) != 1 || options > 1: // RFC 9619, RFC 6891 section 6.1.1
		reply.Rcode = dns.RcodeFormatError
	case opt != nil && opt.Version() != 0: // RFC 6891 section 6.1.3
		reply.Rcode = dns.RcodeBadVers
	default:
		reply.Rcode = r.answer(reply, query.Question[0], req.turn)
	}
	size := dns.MinMsgSize
	if opt != nil {
		size = min(int(opt.UDPSize()), maxDatagram)
		reply.SetEdns0(maxDatagram, opt.Do())
	}
	if req.tcp {
		size = dns.MaxMsgSize
	}
	answers := len(reply.Answer)
	reply.Truncate(size)
	reply.Truncated = len(reply.Answer) < answers // missing additional records don't count (RFC 2181 section 9)
	reply.Compress = true
}

// answer adds the records for a question to a reply, and returns the reply's code.
func (r *responder) answer(reply *dns.Msg, q dns.Question, turn uint32) int {
	name := strings.ToLower(q.Name)
	at := slices.IndexFunc(r.zones, func(z zone) bool { return z.contains(name) })
	switch {
	case at < 0, q.Qclass != dns.ClassINET && q.Qclass != dns.ClassANY, q.Qtype == dns.TypeAXFR, q.Qtype == dns.TypeIXFR:
		return dns.RcodeRefused
	case r.table.State() == mirror.NotReady && !r.broken.answerEarly.Active():
		return dns.RcodeServerFailure // the caller would cache NXDOMAIN, and wouldn't ask another server
	}
	z := r.zones[at]
	reply.Authoritative = true
	n, exists := r.find(z, name)
	switch {
	case name == z.apex && (q.Qtype == dns.TypeSOA || q.Qtype == dns.TypeANY):
		reply.Answer = []dns.RR{r.soa(q.Name, z)}
	case n == nil:
	case q.Qtype == dns.TypeSRV:
		r.addTargets(reply, q.Name, z, n, turn)
	case q.Qtype == dns.TypeA, q.Qtype == dns.TypeAAAA:
		reply.Answer = r.addresses(nil, q.Name, n, q.Qtype, turn)
	case q.Qtype == dns.TypeANY && len(n.v4) > 0: // one set of records is enough (RFC 8482 section 4.1)
		reply.Answer = r.addresses(nil, q.Name, n, dns.TypeA, turn)
	case q.Qtype == dns.TypeANY && len(n.v6) > 0:
		reply.Answer = r.addresses(nil, q.Name, n, dns.TypeAAAA, turn)
	case q.Qtype == dns.TypeANY:
		r.addTargets(reply, q.Name, z, n, turn)
	}
	if len(reply.Answer) == 0 {
		reply.Ns = []dns.RR{r.soa(z.apex, z)} // RFC 2308 section 3
	}
	if !exists {
		return dns.RcodeNameError
	}
	return dns.RcodeSuccess
}

// contains reports whether a name in lower case is in the zone.
func (z zone) contains(name string) bool {
	if strings.Contains(name, `\`) { // a label may contain an escaped dot
		return dns.IsSubDomain(z.apex, name)
	}
	_, below := relative(name, z.apex)
	return below || name == z.apex
}

// relative returns the labels of a name before a parent's. False: the name is not below the parent.
func relative(name, parent string) (string, bool) {
	if labels, ok := strings.CutSuffix(name, parent); ok {
		return strings.CutSuffix(labels, ".")
	}
	return "", false
}

// find returns the data of a name in a zone. A name also exists, without data, if there are names below it. Otherwise resolvers would
// conclude that those names don't exist either (RFC 8020).
func (r *responder) find(z zone, name string) (n *node, exists bool) {
	labels, ok := relative(name, z.services)
	if !ok {
		return nil, name == z.apex || name == z.services
	}
	// The name of a service may have any number of labels. The longest one that has this name counts.
	for service, more := labels, true; more; _, service, more = strings.Cut(service, ".") {
		if found, ok := r.table.Get(service); ok {
			below, _ := relative(labels, service)
			if n := found.names[below]; n != nil {
				return n, true
			}
		}
	}
	return nil, r.table.HasBelow(labels)
}

// addresses appends the records of type A or AAAA.
func (r *responder) addresses(to []dns.RR, owner string, n *node, kind uint16, turn uint32) []dns.RR {
	header := r.header(owner, kind)
	if kind == dns.TypeA {
		for address := range rotated(n.v4, turn) {
			to = append(to, &dns.A{Hdr: header, A: address})
		}
		return to
	}
	for address := range rotated(n.v6, turn) {
		to = append(to, &dns.AAAA{Hdr: header, AAAA: address})
	}
	return to
}

// addTargets adds the SRV records, and the addresses of their targets.
func (r *responder) addTargets(reply *dns.Msg, owner string, z zone, n *node, turn uint32) {
	header, listed := r.header(owner, dns.TypeSRV), map[*node]bool{}
	for priority, tier := range n.targets {
		for t := range rotated(tier, turn) {
			if len(reply.Answer) == maxRecords {
				return
			}
			name := t.name + "." + z.services
			if !validName(name) {
				continue
			}
			reply.Answer = append(reply.Answer, &dns.SRV{Hdr: header, Priority: uint16(priority), Weight: t.weight, Port: t.port, Target: name})
			if !listed[t.host] {
				listed[t.host] = true
				reply.Extra = r.addresses(r.addresses(reply.Extra, name, t.host, dns.TypeA, 0), name, t.host, dns.TypeAAAA, 0)
			}
		}
	}
}

// validName reports whether a name with a final dot, and each of its labels, is short enough for DNS.
func validName(name string) bool {
	_, ok := dns.IsDomainName(name)
	return ok && len(name) <= 254
}

// rotated yields at most maxRecords elements of a list. turn chooses the first one.
func rotated[T any](list []T, turn uint32) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := range min(len(list), maxRecords) {
			if !yield(list[(uint(turn)+uint(i))%uint(len(list))]) {
				return
			}
		}
	}
}

// soa returns the record of a zone. No other server copies the zone, so only the TTL of negative answers matters.
func (r *responder) soa(owner string, z zone) dns.RR {
	return &dns.SOA{
		Hdr: r.header(owner, dns.TypeSOA), Ns: z.apex, Mbox: "hostmaster." + z.apex, Serial: r.serial.Load(),
		Refresh: 3600, Retry: 600, Expire: 86400, Minttl: r.ttl,
	}
}

func (r *responder) header(owner string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: owner, Rrtype: kind, Class: dns.ClassINET, Ttl: r.ttl}
}
