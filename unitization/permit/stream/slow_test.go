package stream

import (
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"pentad.dev/pentad/process/backoff"
)

// slowStream delays each message of a server.
type slowStream struct {
	grpc.ServerStream
	delay *atomic.Int64
}

func (s slowStream) SendMsg(m any) error {
	backoff.Sleep(s.Context(), time.Duration(s.delay.Load()))
	return s.ServerStream.SendMsg(m)
}

func TestAPermitOutlastsARoundTripOfTwoSecondsToAllServers(t *testing.T) {
	for _, servers := range [][]string{{"only"}, {"near", "far"}} {
		inBubble(t, func(t *testing.T, n *network, a *authority) {
			var delay atomic.Int64
			n.options = append(ServerOptions(), grpc.StreamInterceptor(
				func(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
					return handle(server, slowStream{stream, &delay})
				}))
			for _, name := range servers {
				n.root(t, name, a, 0)
			}

			n.options = ServerOptions()
			n.relay(t, "relay", "s1", nil, servers...)
			g := n.guard(t, "guard", "relay")
			time.Sleep(settled) // the guard gets its first permit

			delay.Store(int64(2 * time.Second))
			stays(t, "the guard is open over the slow link", 4*settled, g.open)

			delay.Store(0)
			stays(t, "the guard is open afterwards", settled, g.open)
		})
	}
}
