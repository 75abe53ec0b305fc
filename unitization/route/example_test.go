package route_test

import (
	"fmt"
	"log"

	"pentad.dev/pentad/unitization/route"
)

func ExampleTable_Shard() {
	table, err := route.CompileTable(route.Rules{Unitization: "shop", Shards: 100, Header: "x-user-id", Function: route.LastDigits})
	if err != nil {
		log.Fatal(err)
	}
	shard, err := table.Shard("2088001742")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(shard)
	// Output: 42
}
