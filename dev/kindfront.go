package dev

import (
	"context"
	"io"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/process"
)

const (
	// gatewayPort is the port of each node that leads to its cluster's gateway.
	gatewayPort = 30080
	// frontName is the name of the front's port, and of the file with its URL.
	frontName = "gateway"
	// frontDial is how long the front waits for one gateway.
	frontDial = 2 * time.Second
)

// front stands for the load balancer before the gateways of kind clusters. It passes each connection to the first gateway that accepts
// it, and repeats no request.
type front struct {
	address string
	// gateways has the addresses in the clusters that run.
	gateways atomic.Pointer[[]string]
}

// connectMembers updates the routes between the clusters, and the front's addresses. Call it whenever a cluster has started or stopped.
func (s *Site) connectMembers(ctx context.Context) error {
	var gateways []string
	for _, m := range s.members {
		if node, _ := m.Find(ctx); node.Running { // connect reports the errors of Docker
			gateways = append(gateways, net.JoinHostPort(node.Address, strconv.Itoa(gatewayPort)))
		}
	}
	s.front.gateways.Store(&gateways)
	return s.members.connect(ctx)
}

// serveFront writes the front's URL into the data directory, and serves until stop is called.
func (s *Site) serveFront() (stop func(), err error) {
	if err := process.ReplaceFile(s.path(frontName), []byte(s.front.url()+"\n"), 0o644); err != nil {
		return nil, err
	}
	listener, err := listenPatiently(s.front.address)
	if err != nil {
		return nil, process.Usagef("port of the gateway: %w", process.ExplainListen(s.front.address, err))
	}
	return s.front.serve(listener), nil
}

func (f *front) url() string { return "http://" + f.address }

func (f *front) serve(listener net.Listener) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for caller, err := listener.Accept(); err == nil; caller, err = listener.Accept() {
			running.Go(func() { f.carry(ctx, caller, &running) })
		}
	})

	return func() {
		cancel()
		_ = listener.Close()
		running.Wait()
	}
}

// carry copies between a caller and a gateway until one of them closes, or ctx ends.
func (f *front) carry(ctx context.Context, caller net.Conn, running *sync.WaitGroup) {
	defer caller.Close()
	for _, address := range *f.gateways.Load() {
		gateway, err := (&net.Dialer{Timeout: frontDial}).DialContext(ctx, "tcp", address)
		if err != nil {
			continue
		}

		ctx, ended := context.WithCancel(ctx)
		running.Go(func() { _, _ = io.Copy(caller, gateway); ended() })
		running.Go(func() { _, _ = io.Copy(gateway, caller); ended() })
		<-ctx.Done()
		ended()
		_ = gateway.Close()
		return
	}
}
