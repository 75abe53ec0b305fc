package guard_test

import (
	"context"
	"crypto/tls"
	"log"
	"os/signal"
	"syscall"
	"time"

	"google.golang.org/grpc"

	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/permit/stream"
)

func ExampleNew() {
	var identity *tls.Config // the workload's certificate and the estate's CA
	g, err := guard.New(guard.Config{
		Service: "orders", Name: "orders-1", Center: "hz-a", Cells: []string{"rz01.hz-a"},
		Relays: []stream.Peer{{Name: "relay-1", Address: "relay-1.example:7443", TLS: identity}},
	})
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer(grpc.ChainUnaryInterceptor(g.UnaryServerInterceptor()),
		grpc.ChainStreamInterceptor(g.StreamServerInterceptor()))
	// Register your services, and start server.Serve in a goroutine.
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := g.Run(ctx); err != nil {
		log.Print(err)
	}
	server.GracefulStop()
}

func ExampleNewClient() {
	var identity *tls.Config // the workload's certificate and the estate's CA
	c, err := guard.NewClient(guard.ClientConfig{
		Service: "orders", Patience: 2 * time.Second,
		Relays: []stream.Peer{{Name: "relay-1", Address: "relay-1.example:7443", TLS: identity}},
	})
	if err != nil {
		log.Fatal(err)
	}
	go func() { log.Print(c.Run(context.Background())) }()
	_ = grpc.WithChainUnaryInterceptor(c.UnaryClientInterceptor()) // pass it to grpc.NewClient
}
