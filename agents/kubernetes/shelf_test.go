package kubernetes

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"
)

func TestAReplicaWithoutItsLeaseWritesNothing(t *testing.T) {
	var arrived atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { arrived.Store(true) }))
	defer server.Close()
	for _, active := range []bool{false, true} {
		shelf, err := NewShelf(&Connection{rest: &rest.Config{Host: server.URL}}, Config{}, func() bool { return active })
		if err != nil {
			t.Fatal(err)
		}
		if err := shelf.Put(t.Context(), "a", nil); (err == nil) != active || arrived.Load() != active {
			t.Errorf("active %t: got %v, and the request arrived: %t", active, err, arrived.Load())
		}
	}
}
