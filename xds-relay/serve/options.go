package serve

import (
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
)

// ServerOptions returns the options that a gRPC server needs for xDS streams: the codec, and a keepalive policy that suits the
// clients. Envoy's ADS cluster pings every 5 s (rule 7) and keeps its connection while it has no stream. grpc-go pings every 5 min
// and waits 20 s. The server sends pings, too. Otherwise the stream of a client that has disappeared, and the data sent to it,
// would stay for as long as TCP retransmits.
func ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ForceServerCodecV2(Codec()),
		// gRPC stores a window of requests for each stream that waits for its budget. This is the smallest. It doesn't slow down a larger
		// message, for which gRPC widens the window when it is read.
		grpc.StaticStreamWindowSize(64 << 10), grpc.StaticConnWindowSize(16 << 20),
		// Half of Envoy's interval, so that a delayed ping followed by a punctual one is not treated as an attack.
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{
			MinTime: 2500 * time.Millisecond, PermitWithoutStream: true,
		}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 30 * time.Second, Timeout: 10 * time.Second}),
	}
}
