package guard

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/metadata"

	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/unitization/loadtest"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/route"
)

// keylessFor is how long a write without a key keeps the guard out of load tests. It is also how long after a test the guard refuses such
// writes, because queues may still hold the test's messages.
const keylessFor = 10 * time.Minute

// Request contains the headers by which a guard decides.
type Request struct {
	// Shards and Keys are all values of HeaderShard and of the header with the sharding key.
	Shards, Keys []string
	// Mark is the value of loadtest.Header.
	Mark string
}

// marks is the part of the state that keeps load tests and real users apart.
type marks struct {
	// keys and table belong to the Unitization of the service. They are zero without its rules.
	keys  route.Rules
	table *route.Table
	// test is nil if there is none. shadowed lists the units that take marked writes.
	test     *permitpb.LoadTest
	shadowed []string
	// needsRules says that the last permit announced reserved keys.
	needsRules bool
	// permit is the time of the last permit. The guard stays out of tests during unable, and refuses writes without a key during strict.
	permit, unable, strict *term
}

// refreshMarks updates m after each permit and each change of the rules. table may be nil. The caller must hold mu.
func (g *Guard) refreshMarks(m *marks, table *route.Table) {
	now := g.cfg.Clock.Now()
	if g.keyless.Swap(false) {
		m.unable = &term{asked: now, holds: keylessFor}
	}
	before := m.test
	m.table, m.keys, m.test, m.shadowed = table, route.Rules{}, nil, nil
	if table == nil {
		return
	}
	m.keys, m.test = table.Keys(), g.received.GetLoadTest()
	for _, r := range g.received.GetRules() {
		if r.GetUnitization() == table.Unitization() {
			m.shadowed = r.GetShadowedUnits()
		}
	}
	tested := slices.ContainsFunc(m.test.GetServices(), func(service string) bool { return table.Methods(service) != nil })
	if !tested || m.keys.Reserved.Prefix == "" {
		return
	}
	able := m.unable.left(now) <= 0
	if m.test.GetRunning() && m.permit.left(now) > 0 && (able || m.strict.left(now) > 0) {
		m.strict = &term{asked: now, holds: keylessFor}
	}
	if !able && before.GetUid() != m.test.GetUid() {
		g.cfg.Log.Warn("the guard can't join the load test, because a write had no valid key or a job doesn't check marks: correct these writers, and wait",
			"header", m.keys.Header, "wait", m.unable.left(now).Round(time.Second))
	}
}

// LoadTest implements permit.Tester.
func (h holder) LoadTest() string {
	m := &h.g.state.Load().marks
	if h.g.keyless.Load() || m.unable.left(h.g.cfg.Clock.Now()) > 0 {
		return ""
	}
	return m.test.GetUid()
}

// noteKeyless records a writer whose key the guard doesn't see. It loads first, so that writers don't compete for the cache line.
func (g *Guard) noteKeyless(m *marks) {
	if m.keys.Header != "" && !g.keyless.Load() {
		g.keyless.Store(true)
	}
}

// checkMark returns the reason to refuse a request whose mark and key don't belong together.
func (g *Guard) checkMark(m *marks, read bool, r *Request) (_ Reason, detail string) {
	reserved := m.keys.Reserved.Prefix != "" && slices.ContainsFunc(r.Keys, m.keys.IsReserved)
	switch {
	case r.Mark == "" && reserved:
		return MarkMissing, "the key is reserved for load tests: each service and queue must pass on " + loadtest.Header
	case r.Mark == "":
		return "", ""
	case mark.Hash(r.Mark) != m.test.GetCredentialSha256() || m.permit.left(g.cfg.Clock.Now()) <= 0:
		return BadMark, "the guard knows no running load test with this mark"
	case !slices.Contains(m.test.GetServices(), g.cfg.Service):
		return BadMark, "the load test doesn't include the service " + g.cfg.Service + ": add it to the test's services"
	case m.keys.Header == "" || read && len(r.Keys) == 0 || reserved && m.oneKey(r.Keys):
		return "", ""
	}
	return BadMark, "a marked request must have one reserved key in the header " + m.keys.Header
}

// checkWrite returns the reason to refuse a write that could put test data into the real store of a unit.
func (g *Guard) checkWrite(m *marks, unit string, r *Request) (_ Reason, detail string) {
	switch {
	case m.table == nil && m.needsRules:
		return NoPermit, "the guard has not received the reserved keys yet"
	case r.Mark != "" && !slices.Contains(m.shadowed, unit):
		return NoShadow, "a marked write needs spec.shadow in the Store of the unit"
	case m.keys.Header == "" || m.oneKey(r.Keys):
		return "", ""
	}
	g.noteKeyless(m)
	if m.keys.Reserved.Prefix != "" && m.strict != nil && m.strict.left(g.cfg.Clock.Now()) > 0 {
		return NoKey, "during a load test and shortly after it, a write must have one valid key in the header " + m.keys.Header
	}
	return "", ""
}

// oneKey reports whether there is exactly one key, and that key is valid.
func (m *marks) oneKey(keys []string) bool {
	if len(keys) != 1 {
		return false
	}
	_, err := m.table.Shard(keys[0])
	return err == nil
}

// checkCall is Check for a gRPC call, including its key and mark.
func (g *Guard) checkCall(ctx context.Context, method string) (d Decision) {
	s := g.state.Load()
	g.decide(&d, s, s.methods.Read(method), s.requestOf(ctx))
	d.accept()
	return d
}

// requestOf returns shard, key and mark of a gRPC call.
func (s *state) requestOf(ctx context.Context) *Request {
	return &Request{
		metadata.ValueFromIncomingContext(ctx, HeaderShard), metadata.ValueFromIncomingContext(ctx, s.keys.Header), loadtest.Mark(ctx),
	}
}

// AdmitMessage decides on a write of a consumer or a job. key is the sharding key in the message's data. value is what loadtest.Mark
// returned to the producer. The context has that mark. An admitted write is in progress until Release, which the caller must call.
func (g *Guard) AdmitMessage(ctx context.Context, key, value string) (_ context.Context, d Decision) {
	if s := g.state.Load(); s.table == nil {
		d.Reason, d.detail = NoPermit, "the guard has not received the rules of the service yet"
	} else if shard, err := s.table.Shard(key); err != nil {
		d.Reason, d.Shard, d.detail = BadShard, -1, err.Error()
	} else {
		g.decide(&d, s, false, &Request{[]string{route.FormatShard(shard)}, []string{key}, value})
	}
	d.accept()
	g.tell(&d, "")
	return loadtest.WithMark(ctx, value), d
}
