package machine

import (
	"context"
	"io"
	"net"
	"sync"
)

// bridge forwards connections from an application's new database address to the existing database, until stop is called. So the
// application may restart with its new configuration at any time during a copy that takes hours.
func bridge(ctx context.Context, from, to string) (stop func(), _ error) {
	listener, err := net.Listen("tcp", from)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	group.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			group.Go(func() { forward(ctx, client, to) })
		}
	})

	return sync.OnceFunc(func() {
		cancel()
		_ = listener.Close()
		group.Wait()
	}), nil
}

// forward returns when either side has closed its connection, or ctx has ended.
func forward(ctx context.Context, client net.Conn, to string) {
	defer client.Close()
	server, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, "tcp", to)
	if err != nil {
		return
	}
	defer server.Close()

	ctx, end := context.WithCancel(ctx)
	defer end()
	for _, pair := range [][2]net.Conn{{client, server}, {server, client}} {
		go func() {
			_, _ = io.Copy(pair[0], pair[1]) // each side sees an error as a closed connection
			end()
		}()
	}
	<-ctx.Done()
}
