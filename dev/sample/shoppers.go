package sample

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/unitization/shed"
)

// PageHeader names the page of the shop that causes a call through a gateway. Routes of the service's policy map it to an importance.
const PageHeader = "x-page"

// Page is a part of the shop. Its calls have one importance, and are a fixed percentage of all calls.
type Page struct {
	Name                string
	Importance, Percent int
}

// Pages returns the pages, the most important first.
func Pages() []Page {
	return []Page{{"checkout", 1, 30}, {"cart", 2, 30}, {"search", 3, 30}, {"recommendations", 4, 10}}
}

// pageOf returns the page of the n-th call. Multiples of the golden ratio spread the pages evenly, and have no period that could
// match the turns of instances or of the gateway.
func pageOf(n uint64) Page {
	_, fraction := math.Modf(float64(n) * math.Phi)
	pages, left := Pages(), int(fraction*100)
	for ; left >= pages[0].Percent; pages = pages[1:] {
		left -= pages[0].Percent
	}
	return pages[0]
}

const (
	// gatewayEvery says which calls go through the gateway, if the client has one: each fourth.
	gatewayEvery = 4
	// paceEvery is the time between two groups of calls. After a delay, a client makes up for at most catchUp.
	paceEvery = 20 * time.Millisecond
	catchUp   = 250 * time.Millisecond
	// A client leaves calls out while it has as many in flight as it makes in backlog. So the load adapts to a machine that is too slow
	// for it, and calls don't pile up until they time out.
	backlog = time.Second
)

// shoppers makes the calls of a sale, at the rates of the scene.
type shoppers struct {
	load   *Load
	writer *record.Writer
	scene  *sceneFile
	// mesh is the channel that xDS configures. gateway is nil without a gateway.
	mesh, gateway *grpc.ClientConn

	mu     sync.Mutex
	direct map[string]*grpc.ClientConn
}

// shop makes the calls of a sale until ctx ends.
func (l *Load) shop(ctx context.Context, writer *record.Writer, mesh *grpc.ClientConn) (err error) {
	sale, center := l.cfg.Sale, l.cfg.Center
	s := &shoppers{load: l, writer: writer, scene: newSceneFile(sale.Scene), mesh: mesh, direct: map[string]*grpc.ClientConn{}}
	defer func() {
		for _, conn := range s.direct {
			err = errors.Join(err, conn.Close())
		}
	}()
	if sale.Gateway != "" {
		if s.gateway, err = s.channel(sale.Gateway, grpc.WithAuthority(sale.Host)); err != nil {
			return err
		}
	}
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { s.scene.run(ctx, l.log) })
	all.Go(func() { pace(ctx, func() float64 { return s.scene.now().Rates[center] }, s.regular) })
	all.Go(func() { pace(ctx, func() float64 { return s.scene.now().Crowds[center].Rate }, s.crowd) })
	return recordStalls(ctx, writer)
}

// channel returns the channel to an address.
func (s *shoppers) channel(address string, options ...grpc.DialOption) (*grpc.ClientConn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.direct[address] == nil {
		conn, err := grpc.NewClient("passthrough:///"+address, append(options,
			grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithStaticStreamWindowSize(window))...)
		if err != nil {
			return nil, fmt.Errorf("channel to %s: %w", address, err)
		}
		s.direct[address] = conn
	}
	return s.direct[address], nil
}

// regular makes a call that Pentad routes. A call through the gateway claims the highest importance, which the gateway must replace.
func (s *shoppers) regular(n uint64) {
	page := pageOf(n)
	if s.gateway != nil && n%gatewayEvery == 0 {
		s.call(s.gateway, n, record.Sale{Importance: page.Importance, Way: record.WayGateway},
			PageHeader, page.Name, shed.HeaderImportance, shed.MostImportant.String())
		return
	}
	s.call(s.mesh, n, record.Sale{Importance: page.Importance}, shed.HeaderImportance, strconv.Itoa(page.Importance))
}

// crowd makes a call to the next of the crowd's addresses.
func (s *shoppers) crowd(n uint64) {
	addresses := s.scene.now().Crowds[s.load.cfg.Center].Addresses
	if len(addresses) == 0 {
		return
	}
	conn, err := s.channel(addresses[n%uint64(len(addresses))])
	if err != nil {
		s.load.log.Warn("can't call an address of the crowd", "error", err)
		return
	}
	importance := pageOf(n).Importance
	s.call(conn, n, record.Sale{Importance: importance, Way: record.WayDirect}, shed.HeaderImportance, strconv.Itoa(importance))
}

func (s *shoppers) call(conn *grpc.ClientConn, n uint64, sale record.Sale, headers ...string) {
	service := s.load.cfg.Sale.Service
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(context.Background(), headers...), s.load.cfg.deadline())
	defer cancel()
	var to peer.Peer
	var trailer metadata.MD
	id := s.writer.Start(service, record.Now())
	origin, err := services()[service].call(ctx, conn, n, grpc.Peer(&to), grpc.Trailer(&trailer))
	line := record.Line{End: record.Now(), Center: origin.GetCenter(), Instance: origin.GetInstance(), Sale: sale}
	if center, instance := trailer.Get(trailerCenter), trailer.Get(trailerInstance); len(center) == 1 && len(instance) == 1 {
		line.Center, line.Instance = center[0], instance[0]
	}
	if to.Addr != nil {
		line.Peer = to.Addr.String()
	}
	s.load.end(s.writer, id, line, err)
}

// pace is an open loop whose rate may change. It returns when ctx has ended, and the last call with it.
func pace(ctx context.Context, rate func() float64, one func(n uint64)) {
	var calls sync.WaitGroup
	defer calls.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	var inFlight atomic.Int64
	next, due := uint64(0), 0.0
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		now, perSecond := time.Now(), rate()
		for due += min(now.Sub(last), catchUp).Seconds() * perSecond; due >= 1; due-- {
			if float64(inFlight.Load()) > perSecond*backlog.Seconds() {
				continue
			}
			n := next
			next++
			inFlight.Add(1)
			calls.Go(func() {
				defer inFlight.Add(-1)
				one(n)
			})
		}
		last = now
		wait := sceneEvery / 2
		if perSecond > 0 {
			wait = min(wait, max(paceEvery, time.Duration((1-due)/perSecond*float64(time.Second))))
		}
		timer.Reset(wait)
	}
}
