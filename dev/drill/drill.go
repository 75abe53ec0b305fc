package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/grpclog"
	"k8s.io/klog/v2"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/agreement"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/internal/presentation/timeline"
	"pentad.dev/pentad/process"
)

// Drill implements `pentad drill`.
type Drill struct {
	cfg      Config
	screen   *screen
	site     *dev.Site
	recorder *recorder
	tracker  *tracker
	client   *client.Client
	// shop and browsers are nil without gateways. leftOut then says why, unless the configuration asks for none.
	shop     *dev.ShopConfig
	browsers *browsers
	leftOut  string
	// saleConfig and sale are nil unless the story is a sale.
	saleConfig *dev.SaleConfig
	sale       *sale
	// bankConfig and bank are nil unless the story has real databases.
	bankConfig *dev.BankConfig
	bank       *bank

	// The load generators' files. Only follow may use them until it has ended.
	records *record.Follower
	clients map[string]*oracle.ClientLife
	files   map[string]string
	gone    chan string
	// looks belongs to watchOutages until that has ended.
	looks []agreement.Look

	writePause  time.Duration // between the writes of one writer of intent
	quickWrites atomic.Bool
	visited     []visit    // used by churn
	starting    sync.Mutex // held by churn while a process starts, or while a change is on its way
	baselines   int        // how often everything was returned to the baseline
	staysDown   bool       // a region is cut off or dead until a later step
	// primaries contains the members of stores that take writes at the end, and unitizationOf the Unitization of each store.
	primaries, unitizationOf map[string]string
	// recoveries has the runs of the plan, and chart the switchovers and outages. Only the steps write them.
	recoveries []*v1alpha1.Recovery
	chart      timeline.Chart

	started time.Time
	began   record.Time
}

// electionTimeout is shorter than a server's default. The default suits centers that are tens of milliseconds apart, and on one
// machine there is no distance.
const electionTimeout = 350 * time.Millisecond

// New refuses an invalid configuration before it starts or changes anything.
func New(cfg Config) (*Drill, error) {
	if err := system.NeedUnix("pentad drill"); err != nil {
		return nil, &process.UsageError{Err: err}
	}
	if err := errors.Join(cfg.story(), cfg.validate()); err != nil {
		return nil, err
	}
	if cfg.Bounds == (oracle.Bounds{}) {
		cfg.Bounds = oracle.DefaultBounds()
	}
	cfg.Bounds.Untimed = cfg.Untimed
	shop, leftOut, err := cfg.shop()
	if err != nil {
		return nil, err
	}
	var sale *dev.SaleConfig
	if cfg.Story == StorySale {
		if sale, leftOut, err = cfg.sale(); err != nil {
			return nil, err
		}
	}
	bank, err := cfg.bank()
	if err != nil {
		return nil, err
	}
	return &Drill{
		cfg: cfg, shop: shop, saleConfig: sale, bankConfig: bank, leftOut: leftOut, screen: &screen{out: cfg.Out}, recorder: newRecorder(),
		tracker: newTracker(), clients: map[string]*oracle.ClientLife{}, files: map[string]string{},
		gone: make(chan string, 100),
	}, nil
}

// Run runs the drill. It returns nil if the verdict is yes, ErrFailed if it is no, and ErrInterrupted if ctx ended first. In these
// cases the report was written.
func (d *Drill) Run(ctx context.Context) error {
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard)) // failed connections are expected
	klog.SetSlogLogger(d.cfg.Log)                                                // the API's client logs warnings that don't concern the drill's data planes
	if err := checkMachine(d.cfg, d.shop != nil); err != nil {
		return err
	}
	if err := freshFolder(d.cfg.Data); err != nil {
		return err
	}
	idle := idleCores()
	d.writePause = writePauseFor(idle)
	config := dev.Config{
		Estate: d.cfg.Estate, Data: estateFolder(d.cfg.Data), Binary: d.cfg.Binary, Out: d.screen, Log: d.cfg.Log,
		Notify: d.notice, Asynchronous: d.cfg.Plant == PlantAsynchronous, Records: true, Traffic: trafficFor(idle),
		NoSync: true, ShareCores: true, ElectionTimeout: electionTimeout, Shop: d.shop, Sale: d.saleConfig, Bank: d.bankConfig,
		Distance: d.cfg.Distance,
	}
	if d.saleConfig != nil {
		config.ElectionTimeout = 0 // the longer default: a sale measures no elections, and a busy machine should cause few
	}
	if d.cfg.Distance.Longest() > 0 {
		config.ElectionTimeout = 0 // the default, as in a real estate
	}
	if d.bankConfig != nil {
		config.StopGrace = bankStopsIn
	}
	var err error
	if d.site, err = dev.Open(config); err != nil {
		return err
	}
	defer d.site.Close()
	d.records = record.Follow(d.site.Records())
	defer d.records.Close()
	d.started = time.Now()
	apis := d.site.API()
	switch {
	case d.saleConfig != nil:
		d.sale, err = newSale(d)
	case d.bankConfig != nil:
		d.bank, apis = newBank(d), apis[len(apis)-1:] // the last region never fails in this story
	default:
		err = d.registerBaseline()
	}
	if err != nil {
		return err
	}
	if d.client, err = d.site.Client(0, apis...); err != nil {
		return err
	}
	defer d.client.Close()
	if d.shop != nil {
		if d.browsers, err = newBrowsers(d.site.Shop()); err != nil {
			return err
		}
	}
	link, stopConsole, err := d.site.ServeConsole()
	if err != nil {
		return err
	}
	defer stopConsole()
	fmt.Fprintf(d.screen, "watch it in the console: %s\n", link)
	if d.leftOut != "" {
		fmt.Fprintln(d.screen, d.leftOut)
	}
	fmt.Fprintf(d.screen, "starting %d processes, data in %s\n", len(d.site.Supervisor().Names()), d.cfg.Data)
	if err := d.up(ctx); err != nil {
		d.site.Down()
		if ctx.Err() != nil {
			return ErrInterrupted
		}
		return err
	}
	return d.conclude(ctx, d.hold(ctx))
}

// registerBaseline records the initial content of the registries.
func (d *Drill) registerBaseline() error {
	at := record.Now()
	for _, place := range d.fullPlaces() {
		instances, err := d.site.Instances(place.Center)
		if err != nil {
			return err
		}
		for _, in := range instances {
			d.recorder.register(d.registration(at, place, in, true))
		}
	}
	return nil
}

// notice receives the supervisor's events.
func (d *Drill) notice(e dev.Event) {
	d.recorder.process(e)
	if e.State == dev.StateExited && (e.Role == dev.RoleAgent || e.Role == dev.RoleSample) {
		d.tracker.excuse(e.Center)
	}
	if e.Role == dev.RoleLoad && e.State != dev.StateRunning {
		select {
		case d.gone <- e.Center:
		default: // follow has ended
		}
	}
}

// hold runs the steps, and everything that watches meanwhile. The error says why the steps were not completed.
func (d *Drill) hold(ctx context.Context) error {
	watching, stop := context.WithCancel(context.WithoutCancel(ctx))
	var group sync.WaitGroup
	var mu sync.Mutex
	var failed error
	watch := func(what string, run func(context.Context) error) {
		group.Go(func() {
			if err := run(watching); err != nil {
				mu.Lock()
				failed = errors.Join(failed, fmt.Errorf("%s: %w", what, err))
				mu.Unlock()
			}
		})
	}
	d.began = record.Now()
	watch("records of the load generators", d.follow)
	watch("outages", d.watchOutages)
	writing, stopWriting := context.WithCancel(watching)
	defer stopWriting()
	var written sync.WaitGroup
	switch {
	case d.sale != nil:
		watch("traffic shift", d.watchShift)
		watch("autoscaler", d.sale.scaler.run)
	case d.bank != nil:
		defer d.bank.endClients() // its first step starts them
	default:
		if err := d.probeAndWrite(writing, &written, watch); err != nil {
			stop()
			return err
		}
	}
	if d.hasGuards() {
		watch("ownership maps", d.watchMaps)
	}
	if d.browsers != nil {
		written.Go(func() { d.browsers.run(writing) })
	}
	table := d.startTable(watching)
	err := d.steps(ctx, func() { stopWriting(); written.Wait() })
	d.recorder.end()

	d.site.Supervisor().Stop(d.site.Supervisor().Names(dev.RoleLoad)...) // lets their last requests end and be written
	stopWriting()
	written.Wait()
	stop()
	group.Wait()
	table()
	return errors.Join(err, failed, d.read())
}

// probeAndWrite passes a probe for each relay to watch, and starts the writers of intent, which run until writing ends.
func (d *Drill) probeAndWrite(writing context.Context, written *sync.WaitGroup, watch func(string, func(context.Context) error)) error {
	for _, place := range d.fullPlaces() {
		for i, address := range d.site.Relays(place.Center) {
			p, err := d.newProbe(place, i+1, address)
			if err != nil {
				return err
			}
			watch("probe", p.Run)
		}
	}
	for i := range writers {
		w, err := d.newWriter(i)
		if err != nil {
			return err
		}
		written.Go(func() { _ = w.run(writing) })
	}
	return nil
}

// up starts all processes that don't run. If one of them ends unexpectedly meanwhile, it tries again a few times.
func (d *Drill) up(ctx context.Context) error {
	const tries = 5
	for try := 1; ; try++ {
		err := d.site.Up(ctx)
		if err == nil {
			d.recorder.ready(d.site.Supervisor().Names()...)
			return nil
		}
		if !errors.Is(err, dev.ErrEnded) || try == tries || ctx.Err() != nil {
			return err
		}
	}
}
