package kubernetes

import (
	"net"
	"net/http"

	"k8s.io/client-go/rest"

	"pentad.dev/pentad/federation/application/link"
)

// Proxy returns the handler for the requests that users send to this cluster through a server. It is nil for a Connection from NewConnection.
func (c *Connection) Proxy(cluster string) (http.Handler, error) {
	if c.rest == nil {
		return nil, nil
	}
	config := rest.CopyConfig(c.rest)
	// A dialer also gives the proxy its own connection, so that a large log doesn't delay the Lease.
	config.Dial, config.DisableCompression = (&net.Dialer{Timeout: callWithin}).DialContext, true
	api, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, err
	}
	return link.Impersonating(cluster, api, transport), nil
}
