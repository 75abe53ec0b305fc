// Caller makes a call for each line "SERVICE SHARD" of the input. It prints "0 INSTANCE", or the status code and the message.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	xdscreds "google.golang.org/grpc/credentials/xds"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	_ "google.golang.org/grpc/xds"

	"pentad.dev/pentad/xds-relay/bootstrap/ipv4"
)

func main() {
	ipv4.Register() // once, before the first connection
	conns := map[string]*grpc.ClientConn{}
	for {
		var service, shard string
		if _, err := fmt.Scanln(&service, &shard); err != nil {
			return
		}
		if conns[service] == nil {
			conn, err := connect(service)
			if err != nil {
				log.Fatal(err)
			}
			conns[service] = conn
		}
		if err := call(conns[service], shard); err != nil {
			fmt.Printf("%d %q\n", status.Code(err), err)
		}
	}
}

func connect(service string) (*grpc.ClientConn, error) {
	if os.Getenv("XDS_CREDENTIALS") == "" {
		conn, err := grpc.NewClient("xds:///"+service, grpc.WithTransportCredentials(insecure.NewCredentials()))
		return conn, err
	}
	credentials, err := xdscreds.NewClientCredentials(xdscreds.ClientOptions{FallbackCreds: insecure.NewCredentials()})
	if err != nil {
		return nil, err
	}
	return grpc.NewClient("xds:///"+service, grpc.WithTransportCredentials(credentials))
}

func call(conn *grpc.ClientConn, shard string) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var header metadata.MD
	request, options := &healthpb.HealthCheckRequest{}, []grpc.CallOption{grpc.Header(&header)}
	ctx = metadata.AppendToOutgoingContext(ctx, "x-pentad-shard", shard)
	_, err = healthpb.NewHealthClient(conn).Check(ctx, request, options...)
	if err == nil {
		fmt.Println(0, header.Get("instance")[0])
	}
	return err
}
