package orders

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"pentad.dev/pentad/agents/internal/storehooks"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
)

// retryReport is the pause before a report is written again after an error.
const retryReport = 50 * time.Millisecond

// actions maps the actions in records to the actions of drivers.
var actions = map[modelpb.StoreAction]fence.Action{
	modelpb.StoreAction_STORE_ACTION_FENCE:    fence.Fence,
	modelpb.StoreAction_STORE_ACTION_CATCH_UP: fence.CatchUp,
	modelpb.StoreAction_STORE_ACTION_PROMOTE:  fence.Promote,
	modelpb.StoreAction_STORE_ACTION_OPEN:     fence.Open,
	modelpb.StoreAction_STORE_ACTION_UNFENCE:  fence.Unfence,
}

func orderOf(o *modelpb.StoreOrder) *fence.Order {
	if o == nil {
		return nil
	}
	return &fence.Order{
		Store: o.GetStore(), Action: actions[o.GetAction()], Member: o.GetMember(), Token: o.GetToken(),
		Switchover: o.GetSwitchover(), UID: o.GetSwitchoverUid(), Step: int(o.GetStep()),
		Position: fence.Position{Epoch: o.GetPosition().GetEpoch(), Index: o.GetPosition().GetIndex()},
	}
}

func reportOf(r fence.Report) *modelpb.StoreReport {
	message := &modelpb.StoreReport{
		Store: r.Store, Member: r.Member, SwitchoverUid: r.UID, Step: uint32(r.Step), Token: r.Token,
		Position: &modelpb.StorePosition{Epoch: r.Position.Epoch, Index: r.Position.Index}, Error: r.Error,
		Primary: r.Primary, Before: r.Before,
	}
	for theirs, ours := range actions {
		if r.Action == ours {
			message.Action = theirs
		}
	}
	return message
}

// member drives one member of a store: a fence.Runner with a clock, a goroutine, and a driver, a keeper or a webhook.
type member struct {
	store   string
	spec    v1alpha1.StoreMember
	driver  fence.Driver
	keeper  *keeper
	webhook *storehooks.Client
	report  func(string, *modelpb.StoreReport) error
	log     *slog.Logger
	began   time.Time
	cancel  context.CancelFunc
	over    sync.WaitGroup
	wake    chan struct{}

	mu     sync.Mutex
	runner *fence.Runner
	order  *fence.Order // the order in force, for the status page
	said   *fence.Report

	// grants is Config.Grants, and version the SpecVersion of a webhook's Store.
	grants  func(store string) bool
	version string
	// observed is the last observation, and saidObserved the one in the last report.
	observed, saidObserved observation
}

func (o *Orders) begin(ctx context.Context, store string, spec v1alpha1.StoreMember) (*member, error) {
	m := &member{
		store: store, spec: spec, report: o.cfg.Report, began: time.Now(), wake: make(chan struct{}, 1),
		log: o.cfg.Log.With("store", store, "center", spec.Center), grants: o.cfg.Grants,
	}
	if err := o.connect(m); err != nil {
		return nil, err
	}
	m.runner = fence.NewRunner(fence.RunnerConfig{Store: store, Member: spec.Center, Timeout: timeoutOf(spec), Keeper: m.keeper != nil})
	ctx, m.cancel = context.WithCancel(ctx)
	m.over.Go(func() { m.run(ctx) })
	if k := m.keeper; k != nil {
		m.over.Go(func() { k.watch(ctx) })
		m.over.Go(func() { k.findings.run(ctx) })
	}
	if m.webhook != nil && o.cfg.ReportWebhook != nil {
		write := func(report []byte) error { return o.cfg.ReportWebhook(store, report) }
		m.over.Go(func() { m.webhook.Watch(ctx, write) })
	}
	if m.webhook != nil && o.cfg.ReportFindings != nil {
		measured := &measurements{
			store:   store,
			member:  spec.Center,
			webhook: m.webhook,
			report:  o.cfg.ReportFindings,
			log:     m.log,
		}
		m.over.Go(func() { measured.run(ctx) })
	}
	return m, nil
}

// drives reports whether the driver was started with this specification.
func (m *member) drives(spec v1alpha1.StoreMember) bool { return reflect.DeepEqual(m.spec, spec) }

// end stops the member, and returns when its last call has ended.
func (m *member) end() {
	m.cancel()
	m.over.Wait()
	if m.keeper != nil {
		m.keeper.client.Close()
	}
	if m.webhook != nil {
		m.webhook.Close()
	}
	if closing, ok := m.driver.(interface{ Close() }); ok {
		closing.Close()
	}
}

func (m *member) now() time.Duration { return time.Since(m.began) }

// see applies what the intent says about the member's store.
func (m *member) see(intent storeIntent) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.keeper != nil {
		m.keeper.see(intent)
		return
	}

	if version := intent.store.SpecVersion(); version != m.version {
		m.version = version
		m.runner.Recheck()
	}
	m.setOrder(intent.order)
}

// setOrder sets the order in force. Nil: there is none. The caller holds the lock.
func (m *member) setOrder(o *fence.Order) {
	if o != nil && o.Token > 0 && (m.order == nil || *o != *m.order) {
		m.log.Info("received an order", "action", o.Action.String(), "member", o.Member, "token", o.Token,
			"switchover", o.Switchover, "step", o.Step, "position", o.Position.String())
	}
	if o != nil && m.keeper != nil {
		m.keeper.findings.timings.noteReceived(*o, o.At(m.spec.Center), time.Now())
	}
	m.order = o
	m.runner.Ordered(o, m.now())
	m.poke()
}

func (m *member) poke() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// run carries out the steps of the runner until ctx ends.
func (m *member) run(ctx context.Context) {
	cancel := context.CancelFunc(func() {})
	defer func() { cancel() }()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		m.mu.Lock()
		do := m.runner.Next(m.now())
		m.mu.Unlock()
		if do.Cancel {
			cancel()
		}
		if do.Call != nil {
			cancel = m.call(ctx, do.Call)
		}
		wait := do.Wait
		if !m.writeReport() {
			wait = min(wait, retryReport)
		}
		timer.Reset(max(wait, time.Millisecond))
		select {
		case <-ctx.Done():
			return
		case <-m.wake:
		case <-timer.C:
		}
	}
}

// call calls the driver in a new goroutine.
func (m *member) call(ctx context.Context, call *fence.Attempt) context.CancelFunc {
	m.mu.Lock()
	version := m.version
	m.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, call.Timeout)
	m.over.Go(func() {
		defer cancel()
		state, err := m.ask(ctx, call)
		m.mu.Lock()
		defer m.mu.Unlock()
		if err == nil && m.keeper == nil {
			m.observeWebhook(version, state)
		}
		done := m.runner.Done()
		m.runner.Answered(call.ID, state, err, m.now())
		m.poke()
		if m.keeper != nil && (m.runner.Done() != done || m.runner.Progress() != "") {
			m.keeper.findings.refresh()
		}
	})
	return cancel
}

// ask makes one call of the keeper, the webhook or the driver.
func (m *member) ask(ctx context.Context, call *fence.Attempt) (fence.State, error) {
	if m.keeper != nil {
		return m.keeper.call(ctx, call.Action)
	}
	if m.webhook != nil {
		return m.webhook.Call(ctx, call.Action, call.Request)
	}
	return fence.Call(ctx, m.driver, call.Action, call.Request)
}

// writeReport writes the report if it has changed. It returns false if that failed.
func (m *member) writeReport() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	report := m.runner.Report()
	if !m.runner.Known() || m.said != nil && *m.said == report && m.saidObserved == m.observed {
		return true
	}

	message := reportOf(report)
	message.Observed = m.observed.message()
	if err := m.report(m.store, message); err != nil {
		m.log.Debug("can't write the report of a store's member", "error", err)
		return false
	}
	switch {
	case report.Error != "" && (m.said == nil || m.said.Error != report.Error):
		m.log.Warn("can't carry out the order yet", "error", report.Error)
	case m.said == nil || m.said.Step != report.Step || m.said.UID != report.UID:
		m.log.Info("carried out the order", "action", report.Action.String(), "token", report.Token,
			"step", report.Step, "position", report.Position.String())
	}
	m.said = &report
	m.saidObserved = m.observed
	return true
}

// status returns the state of the member for the status page.
func (m *member) status() MemberStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := MemberStatus{Store: m.store, Member: m.spec.Center, Report: m.runner.Report(), Progress: m.runner.Progress()}
	if m.order != nil && m.order.Token > 0 {
		s.Order = fmt.Sprintf("%s, step %d of switchover %s, token %d",
			m.order.Action, m.order.Step, m.order.Switchover, m.order.Token)
		s.Concerned = m.order.For(m.spec.Center)
	}
	return s
}
