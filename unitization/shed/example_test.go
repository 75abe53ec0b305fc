package shed_test

import (
	"context"
	"fmt"
	"log"
	"net/http"

	"google.golang.org/grpc"

	"pentad.dev/pentad/unitization/shed"
)

func Example() {
	limiter, err := shed.New(shed.Config{Importance: 2, Exempt: []string{"GET /events/*"}})
	if err != nil {
		log.Fatal(err)
	}

	// Both servers share the limit.
	_ = grpc.NewServer(grpc.ChainUnaryInterceptor(limiter.UnaryServerInterceptor()))
	_ = &http.Server{Handler: limiter.Handler(http.NewServeMux())}

	// These clients send the importance of the request that a handler serves.
	_ = grpc.WithChainUnaryInterceptor(shed.UnaryClientInterceptor())
	_ = &http.Client{Transport: shed.RoundTripper(nil)}

	// Work that no request causes states its own importance.
	importance, _ := shed.ImportanceOf(shed.WithImportance(context.Background(), 4))
	fmt.Println(importance)
	// Output: 4
}
