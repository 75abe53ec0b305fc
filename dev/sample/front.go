package sample

import (
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"pentad.dev/pentad/dev/sample/samplepb"
)

// FrontListener is the name of the listener for Sale.Front.
const FrontListener = "front"

// front takes orders from outside in an estate without gateways. Its channel adds the shard, and passes the mark on.
type front struct {
	samplepb.UnimplementedOrdersServer
	orders samplepb.OrdersClient
}

func (f front) PlaceOrder(ctx context.Context, in *samplepb.PlaceOrderRequest) (*samplepb.PlaceOrderResponse, error) {
	return f.orders.PlaceOrder(metadata.AppendToOutgoingContext(ctx, userHeader, in.GetUser()), in)
}

// serveFront runs until ctx ends.
func (l *Load) serveFront(ctx context.Context, orders conn) {
	server := grpc.NewServer(grpc.StaticStreamWindowSize(window))
	samplepb.RegisterOrdersServer(server, front{orders: samplepb.NewOrdersClient(orders)})
	context.AfterFunc(ctx, server.Stop)
	if err := server.Serve(l.listeners[FrontListener]); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
		l.log.Error("can't take orders from outside", "error", err)
	}
}
