package guard

import (
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/route"
)

// keyForms returns the forms of keys for which guards and clients ask.
func keyForms() (names []string) {
	for _, form := range route.Forms() {
		names = append(names, string(form))
	}
	return names
}

// rulesOf converts the relay's rules to the types of package route.
func rulesOf(r *permitpb.RulesResponse) []route.Rules {
	var all []route.Rules
	for _, in := range r.GetRules() {
		out := route.Rules{
			Unitization: in.GetUnitization(), Shards: int(in.GetShards()), Header: in.GetHeader(), Skip: int(in.GetSkipDigits()),
			Form: route.Form(in.GetKeyForm()), Overrides: map[string]int{},
			Reserved: route.Reserved{Prefix: in.GetReservedPrefix(), Length: int(in.GetReservedLength())},
		}
		switch in.GetFunction() {
		case permitpb.KeyFunction_KEY_FUNCTION_LAST_DIGITS:
			out.Function = route.LastDigits
		case permitpb.KeyFunction_KEY_FUNCTION_MODULO:
			out.Function = route.Modulo
		case permitpb.KeyFunction_KEY_FUNCTION_CRC32:
			out.Function = route.CRC32
		}
		for key, shard := range maps.All(in.GetOverrides()) {
			out.Overrides[key] = int(shard)
		}
		for _, s := range in.GetServices() {
			out.Services = append(out.Services, route.Service{Name: s.GetName(), Reads: slices.Concat(s.GetReads(), s.GetHttpReads())})
		}
		all = append(all, out)
	}
	return all
}

// nextTables compiles r. It returns the known tables, which may be nil, if r is invalid. It also returns them if r is empty: then
// the relay has not received any Unitization yet.
func nextTables(known *route.Tables, r *permitpb.RulesResponse, log *slog.Logger) *route.Tables {
	if len(r.GetRules()) == 0 && known != nil {
		return known
	}
	tables, err := route.Compile(rulesOf(r))
	if err != nil {
		log.Error("ignored invalid routing rules from the relay; the previous ones remain in use", "error", err)
		return known
	}
	return tables
}

var reasons = [...]Reason{Frozen, WrongCell, NoPermit, BadShard, MarkMissing, BadMark, NoShadow, NoKey, NotReady}

// refusals counts refusals by reason.
type refusals [len(reasons)]atomic.Uint64

func (r *refusals) of(reason Reason) *atomic.Uint64 { return &r[slices.Index(reasons[:], reason)] }

func (r *refusals) add(reason Reason) { r.of(reason).Add(1) }

// register registers the guard's metrics. They are computed when they are read, so they cost requests nothing.
func (g *Guard) register(to prometheus.Registerer) {
	if to == nil {
		return
	}
	// If two guards have the same name, only the metrics of the first are visible.
	add := func(all ...prometheus.Collector) {
		for _, c := range all {
			_ = to.Register(c)
		}
	}
	labels := prometheus.Labels{"service": g.cfg.Service, "guard": g.cfg.Name}
	for _, reason := range reasons {
		add(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "pentad_guard_refused_total", Help: "Requests refused.",
			ConstLabels: prometheus.Labels{"service": g.cfg.Service, "guard": g.cfg.Name, "reason": string(reason)},
		}, func() float64 { return float64(g.refusals.of(reason).Load()) }))
	}
	add(
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "pentad_guard_accepted_total", Help: "Writes admitted.", ConstLabels: labels,
		}, func() float64 {
			total := 0.0
			g.Load(func(_ int, n uint64) { total += float64(n) })
			return total
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "pentad_guard_in_flight", Help: "Admitted writes that are in progress.", ConstLabels: labels,
		}, func() float64 { return float64(g.InFlight()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "pentad_guard_held", Help: "Requests that wait for the end of a switchover, or for their program.", ConstLabels: labels,
		}, func() float64 { return float64(g.Held()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "pentad_guard_held_total", Help: "Requests that have waited.", ConstLabels: labels,
		}, func() float64 { return float64(g.room.total.Load()) }),
	)
}
