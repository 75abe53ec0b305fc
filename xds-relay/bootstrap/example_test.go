package bootstrap_test

import (
	"encoding/json"
	"fmt"
	"log"

	"pentad.dev/pentad/xds-relay/bootstrap"
)

func ExampleGRPC() {
	text, err := bootstrap.GRPC(bootstrap.Config{Node: "orders-1", Region: "hz", Center: "hz-a", Sidecar: "/run/pentad/xds.sock"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(json.Valid(text))
	// Output: true
}
