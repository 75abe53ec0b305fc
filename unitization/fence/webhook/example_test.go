package webhook_test

import (
	"log"
	"net/http"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/webhook"
)

func ExampleNewHandler() {
	var member fence.Driver // your implementation
	server := &http.Server{Addr: "127.0.0.1:8443", Handler: webhook.NewHandler(member), ReadHeaderTimeout: 5 * time.Second}
	log.Fatal(server.ListenAndServeTLS("tls.crt", "tls.key"))
}
