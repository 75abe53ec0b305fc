package sample

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/grpc"

	"pentad.dev/pentad/dev/sample/samplepb"
)

// The only port of each sample service, with the name and number in the registries.
const (
	PortName   = "grpc"
	PortNumber = 9000
)

// service is one of the workload's services.
type service struct {
	// reads lists the gRPC paths that only read.
	reads    []string
	register func(grpc.ServiceRegistrar, host)
	// call makes a read. write is nil if the service has no writes.
	call  func(context.Context, conn, uint64, ...grpc.CallOption) (*samplepb.Origin, error)
	write func(ctx context.Context, c conn, user, write string, n uint64, o ...grpc.CallOption) (*samplepb.Origin, error)
}

// host contains what an instance provides to its service.
type host struct {
	origin *samplepb.Origin
	// store and shadow are nil if the instance does not keep what is written.
	store, shadow Store
	// deals is nil outside a sale.
	deals *deals
	// permission returns the guard's permission for a request. It is nil without a guard.
	permission func(context.Context) permission
}

// permission says for which shard and epoch a guard admitted a write.
type permission struct {
	unitization string
	shard       int
	since       uint64
}

// conn is a channel for calls.
type conn = grpc.ClientConnInterface

// services returns a new table at each call, so that no caller can change it.
func services() map[string]service {
	return map[string]service{
		"catalog": {
			reads:    []string{samplepb.Catalog_GetItem_FullMethodName},
			register: func(r grpc.ServiceRegistrar, h host) { samplepb.RegisterCatalogServer(r, newCatalog(h)) },
			call:     getItem, write: setPrice,
		},
		"assets": {
			reads:    []string{samplepb.Assets_GetBalance_FullMethodName},
			register: func(r grpc.ServiceRegistrar, h host) { samplepb.RegisterAssetsServer(r, assetsServer{host: h}) },
			call:     getBalance,
		},
		"orders": {
			reads:    []string{samplepb.Orders_GetOrder_FullMethodName, samplepb.Orders_ListOrders_FullMethodName},
			register: func(r grpc.ServiceRegistrar, h host) { samplepb.RegisterOrdersServer(r, ordersServer{host: h}) },
			call:     listOrders, write: placeOrder,
		},
	}
}

// ServiceNames returns the sorted names of the services in this package.
func ServiceNames() []string { return slices.Sorted(maps.Keys(services())) }

// Reads returns the gRPC paths of a service's methods that only read. All others are writes.
func Reads(name string) []string { return slices.Clone(services()[name].reads) }

// HasWrites reports whether a service has methods that write.
func HasWrites(name string) bool { return services()[name].write != nil }

func checkService(field, name string) error {
	if _, ok := services()[name]; !ok {
		return fmt.Errorf("%s: %q must be a sample service: %s", field, name, strings.Join(ServiceNames(), ", "))
	}
	return nil
}
