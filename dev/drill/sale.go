package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/dev/sample/record"
)

// The load of a sale, in calls a second from all clients.
const usualLoad, peakLoad = 200, 400

// saleCenter is the part of a center in the sale.
type saleCenter struct {
	name string
	// callers is its percentage of the users, and weight its percentage of the calls while the shift is in force.
	callers, weight int
	// least and most limit the number of its instances.
	least, most int
	gateway     bool
}

// saleCenters returns the plan of the sale. 40 % of the calls move from hangzhou to shenzhen. Hangzhou keeps room for a rollback at the
// peak. Without hangzhou, the other centers carry only 80 % of the peak.
func saleCenters() []saleCenter {
	return []saleCenter{
		{name: "hz-a", callers: 39, weight: 19, least: 5, most: 10},
		{name: "hz-b", callers: 39, weight: 19, least: 5, most: 10, gateway: true},
		{name: "sh-a", callers: 7, weight: 7, least: 2, most: 2},
		{name: "sh-b", callers: 7, weight: 7, least: 2, most: 2, gateway: true},
		{name: overloaded, callers: 8, weight: 24, least: 2, most: 6},
		{name: dev.ElasticPlace().Center, weight: 24, least: 1, most: 6},
	}
}

const (
	// saleWaits limits each wait of the story. On an idle machine the longest takes about 20 s.
	saleWaits = 2 * time.Minute
	// saleLooks is the time between two looks at a condition.
	saleLooks = 250 * time.Millisecond
	// measureFor is the length of the periods in which the drill measures where calls go. They end recordedIn before the present, so
	// that their calls have ended and were read.
	measureFor, recordedIn = 3 * time.Second, 400 * time.Millisecond
)

// sale runs the story of a sale. Only the goroutine of the steps uses it.
type sale struct {
	*Drill
	scaler *autoscaler
	scene  sample.Scene
	// plan is the output of `pentad shift explain` before the approval.
	plan string
	// rehearsal is the report of the load test. measured is nil unless it has a capacity for the sale's service.
	rehearsal string
	measured  *v1alpha1.CapacityMeasurement
}

// saleConfig returns the estate's configuration for a sale. envoy is empty if there are no gateways.
func saleConfig(envoy string) *dev.SaleConfig {
	cfg := &dev.SaleConfig{Instances: map[string]int{}, Envoy: envoy}
	for _, c := range saleCenters() {
		cfg.Instances[c.name] = c.least
		if c.gateway && envoy != "" {
			cfg.Gateways = append(cfg.Gateways, c.name)
		}
	}
	return cfg
}

// newSale requires the drill's site.
func newSale(d *Drill) (*sale, error) {
	s := &sale{Drill: d, scaler: newAutoscaler(d)}
	users := d.site.Estate().Unitizations[0]
	h := &oracle.SaleHistory{
		Service: dev.SaleService, Peak: peakLoad, Safe: dev.SafeCalls, Capacity: sample.Capacity, WarmUp: dev.WarmUp,
		Callers: oracle.Shares{}, Goal: oracle.Shares{}, Shards: elasticShards, Overloaded: overloaded,
		Elastic:   dev.ElasticUnit + "." + dev.ElasticPlace().Center,
		Rehearsal: &oracle.Rehearsal{Center: users.Units[0].Cells[0], Shards: users.Shards},
	}
	for _, c := range saleCenters() {
		h.Callers[c.name], h.Goal[c.name] = float64(c.callers)/100, float64(c.weight)/100
	}
	d.recorder.beginSale(h)
	for _, place := range d.fullPlaces() {
		if err := s.scaler.add(place); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// story returns the steps of a sale.
func (s *sale) story() []step {
	elastic, victim := dev.ElasticPlace(), s.victim()
	return untilFailure([]step{
		{"steady", "every call is served in its own center", s.begin},
		{"rehearsal", "a load test raises marked orders to the limit, and a queue loses their mark", s.rehearse},
		{"join", "center " + elastic.Center + " is declared, and its cluster joins with the elastic unit", s.join},
		{"plan", "a TrafficShift is created, explained, and approved by its hash", s.planShift},
		{"ramp", "shards move; autoscalers add instances; then 40 % of the calls move to " + elastic.Region, s.ramp},
		{"peak", "the shift is extended, and the load doubles", s.peak},
		{"release", "a bad release fails calls in " + elastic.Center + ", and a check takes the weights back", s.badRelease},
		{"resume", "the release is mended, and the shift is resumed", s.resume},
		{"overload", "a crowd suddenly brings " + overloaded + " to 160 % of its capacity", s.overload},
		{"region", "SIGKILL of every process of region " + victim + " at the peak; its users go to the other centers", s.regionDies},
		{"return", "region " + victim + " and its users are back", s.regionReturns},
		{"end", "the sale is over: weights and shards go back", s.end},
		{"leave", "center " + elastic.Center + " is drained, closed and deleted", s.leaveEstate},
	})
}

// setLoad divides a load among the clients, as on a usual day.
func (s *sale) setLoad(load float64) error {
	s.scene.Rates = map[string]float64{}
	for _, c := range saleCenters() {
		s.scene.Rates[c.name] = load * float64(c.callers) / 100
	}
	return s.show()
}

// show passes the scene to clients and workloads.
func (s *sale) show() error { return s.scene.Save(s.site.SceneFile()) }

// event marks an event in the picture.
func (s *sale) event(text string) { s.recorder.mark(report.MarkStory, "", text) }

// await waits until missing returns an empty text. Otherwise the error contains its last text.
func (s *sale) await(ctx context.Context, missing func() string) error {
	var last string
	found, err := waitUntil(ctx, saleWaits, saleLooks, func() bool { last = missing(); return last == "" })
	if err == nil && !found {
		return fmt.Errorf("after %s: %s", saleWaits, last)
	}
	return err
}

// measure waits for a period that begins after the call and that misfit accepts, and returns it.
func (s *sale) measure(ctx context.Context, misfit func(*oracle.Sale, oracle.Period) string) (p oracle.Period, err error) {
	if err := pause(ctx, measureFor+recordedIn); err != nil {
		return p, err
	}
	err = s.await(ctx, func() string {
		p = lately(measureFor)
		return misfit(s.recorder.saleSince(p.From), p)
	})
	return p, err
}

// lately returns the latest period of some length whose calls are recorded.
func lately(length time.Duration) oracle.Period {
	to := record.Now().Add(-recordedIn)
	return oracle.Period{From: to.Add(-length), To: to}
}

// calm notes that nothing is broken or overloaded from a time until now.
func (s *sale) calm(from record.Time) {
	s.recorder.inSale(func(h *oracle.SaleHistory) { h.Calm = append(h.Calm, oracle.Period{From: from, To: record.Now()}) })
}

func (s *sale) begin(ctx context.Context) error {
	from := record.Now()
	defer s.calm(from)
	if err := errors.Join(s.setLoad(usualLoad), pause(ctx, measureFor)); err != nil {
		return err
	}
	elsewhere := 0
	calls := s.recorder.saleSince(from).Calls(oracle.Period{From: from, To: record.Now()})
	for _, r := range calls {
		if r.Center != "" && r.Center != r.Client {
			elsewhere++
		}
	}
	s.recorder.expect("all traffic is local", elsewhere == 0, fmt.Sprintf("%d of %d calls went to another center", elsewhere, len(calls)))
	return nil
}

// peak extends the shift, doubles the load within two seconds, and measures where the calls go.
func (s *sale) peak(ctx context.Context) error {
	if err := s.extend(ctx); err != nil {
		return err
	}
	const strides = 8
	for i := 1; i <= strides; i++ {
		if err := errors.Join(s.setLoad(usualLoad+float64(i*(peakLoad-usualLoad))/strides), pause(ctx, saleLooks)); err != nil {
			return err
		}
	}
	return errors.Join(s.measureShares(ctx), s.await(ctx, s.scaler.unsettled))
}

// beginSale sets the plan of a sale.
func (rec *recorder) beginSale(h *oracle.SaleHistory) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.history.Sale = h
}

// inSale calls use with the records of the sale, if the story is one. use must not call the recorder.
func (rec *recorder) inSale(use func(*oracle.SaleHistory)) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	if rec.history.Sale != nil {
		use(rec.history.Sale)
	}
}

// saleSince returns a copy of the sale's records, with the calls that began at from or later.
func (rec *recorder) saleSince(from record.Time) *oracle.Sale {
	requests := rec.since(from, record.Now())
	rec.mu.Lock()
	defer rec.mu.Unlock()
	sale := *rec.history.Sale // its lists only grow
	return oracle.NewSale(oracle.History{
		Requests: requests, Registrations: rec.history.Registrations, Lives: slices.Clone(rec.history.Lives), Sale: &sale,
	})
}
