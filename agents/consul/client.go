// Package consul reads and writes one datacenter of Consul, with its HTTP API. See DESIGN.md.
package consul

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/remote"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// maxConnections limits the connections of one client to one address. Consul allows 200 from one IP address, and an agent has up to
	// two reading clients and a writing one (rule 16).
	maxConnections = 80
	// maxAnswer limits the body of an answer, and maxMessage what an error quotes from it.
	maxAnswer, maxMessage = 256 << 20, 300
	// answerTimeout limits a request, beyond the time for which it asks Consul to wait.
	answerTimeout = 20 * time.Second
)

// Adapter returns the adapter for Consul.
func Adapter() registry.Adapter {
	return registry.Adapter{Type: v1alpha1.RegistryConsul, Grace: 10 * time.Second, Open: open}
}

// client implements registry.Client, registry.Writer and registry.Encoder.
type client struct {
	registry.Connection
	names     *registry.Names
	scheme    string
	transport *http.Transport
	// closeAll closes all connections.
	closeAll context.CancelFunc
	servers  *remote.Servers
	// purging has a lock for each node of the sink.
	purging [shards]sync.Mutex
	faults  faults
}

func open(connection registry.Connection) (registry.Client, error) {
	credentials := connection.Credentials
	switch {
	case len(connection.Spec.Addresses) == 0:
		return nil, errors.New("spec.addresses: must name a Consul agent")
	case credentials.Token == "" && credentials.Username+credentials.Password != "":
		return nil, fmt.Errorf("spec.credentials: %q has a user name or a password, but Consul needs a token", connection.Spec.Credentials)
	case strings.ContainsFunc(credentials.Token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return nil, fmt.Errorf("spec.credentials: the token of %q must have only printable ASCII characters, and no spaces", connection.Spec.Credentials)
	}

	names, err := registry.NamesOf(connection.Spec)
	if err != nil {
		return nil, fmt.Errorf("spec.%w", err)
	}

	life, closeAll := context.WithCancel(context.Background())
	c := &client{
		Connection: connection,
		names:      names,
		scheme:     "http",
		closeAll:   closeAll,
		servers:    remote.NewServers(connection.Spec.Addresses),
	}
	c.transport = &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, remote.ConnectTimeout)
			defer cancel()
			conn, err := connection.Dial(ctx, address)
			if err != nil {
				return nil, err
			}
			return ownedConn{conn, context.AfterFunc(life, func() { _ = conn.Close() })}, nil
		},
		MaxConnsPerHost: maxConnections, MaxIdleConnsPerHost: maxConnections, IdleConnTimeout: 90 * time.Second,
		MaxResponseHeaderBytes: 64 << 10, TLSHandshakeTimeout: answerTimeout, ForceAttemptHTTP2: true, HTTP2: &http.HTTP2Config{SendPingTimeout: answerTimeout},
	}
	if connection.TLS != nil {
		c.scheme, c.transport.TLSClientConfig = "https", connection.TLS.Clone()
	}
	return c, nil
}

// ownedConn is a connection that ends with its client. A Transport can close only the idle ones.
type ownedConn struct {
	net.Conn
	release func() bool
}

func (c ownedConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// Close implements registry.Client.
func (c *client) Close() {
	c.transport.CloseIdleConnections()
	c.closeAll()
}

// query is a read.
type query struct {
	path   string
	params url.Values
	// after is the index of the last answer. Consul answers when it has a newer one, or when wait is over. 0 asks for a consistent answer
	// at once: a server that still replays its log gives only a part of the catalog otherwise (rule 10).
	after uint64
	wait  time.Duration
}

// meta is what the headers of an answer say.
type meta struct {
	index uint64
	// hidden is true if Consul may have left out something that the token can't read.
	hidden bool
	// multiplexed is true if many queries share a connection.
	multiplexed bool
}

// get sends a query, and passes the body of the answer to decode.
func (c *client) get(ctx context.Context, address string, q query, decode func(io.Reader) error) (m meta, err error) {
	params := url.Values{}
	maps.Copy(params, q.params)
	timeout := answerTimeout
	if q.after > 0 {
		params.Set("index", strconv.FormatUint(q.after, 10))
		params.Set("wait", q.wait.String())
		params.Set("leader", "")      // with discovery_max_stale, a server that is cut off would answer
		timeout += q.wait + q.wait/16 // Consul adds this much jitter
	} else {
		params.Set("consistent", "")
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, err := c.send(ctx, http.MethodGet, address, q.path, params, nil)
	if err != nil {
		return m, err
	}
	defer response.Body.Close()
	header := response.Header
	if m.index, err = strconv.ParseUint(header.Get("X-Consul-Index"), 10, 64); err != nil {
		return m, fmt.Errorf("spec.addresses: the answer of %s has no X-Consul-Index: name the port of Consul's HTTP API, usually 8500", address)
	}
	m.index, m.multiplexed = max(m.index, 1), response.ProtoMajor > 1
	// Consul doesn't tell a request without a token whether it has left something out.
	m.hidden = header.Get("X-Consul-Results-Filtered-By-ACLs") == "true" || c.Credentials.Token == "" && header.Get("X-Consul-Default-ACL-Policy") == "deny"
	m.hidden = m.hidden && !c.faults.trustFiltered.Active()

	body := &answerBody{reader: io.LimitedReader{R: response.Body, N: maxAnswer}}
	if err = decode(body); err == nil {
		_, err = io.Copy(io.Discard, body) // so that the connection can be used again
	}
	switch {
	case body.err != nil:
		return m, remote.Lost(address, body.err)
	case body.reader.N == 0:
		return m, fmt.Errorf("the answer of %s to %.200q has more than %d MiB", address, q.path, maxAnswer>>20)
	case err != nil:
		return m, fmt.Errorf("the answer of %s to %.200q can't be decoded: %w", address, q.path, err)
	}
	return m, nil
}

// answerBody keeps the error of the network apart from the error of a decoder.
type answerBody struct {
	reader io.LimitedReader
	err    error
}

func (b *answerBody) Read(p []byte) (int, error) {
	n, err := b.reader.Read(p)
	if err != nil && err != io.EOF {
		b.err = err
	}
	return n, err
}

// into returns a decoder for get that fills a value.
func into(value any) func(io.Reader) error {
	return func(body io.Reader) error { return json.NewDecoder(body).Decode(value) }
}

// put sends one write. Only the next write goes to another server, because each attempt counts in the budget of writes.
func (c *client) put(ctx context.Context, path string, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	sent := false
	_ = c.servers.Try(ctx, func(address string) error {
		if sent {
			return nil
		}
		sent, err = true, c.putAt(ctx, address, path, body)
		return err
	})
	return err
}

func (c *client) putAt(ctx context.Context, address, path string, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	response, err := c.send(ctx, http.MethodPut, address, path, url.Values{}, body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if text, _ := io.ReadAll(io.LimitReader(response.Body, maxMessage)); string(bytes.TrimSpace(text)) != "true" {
		return remote.Lost(address, errors.New("a write is not confirmed"))
	}
	return nil
}

// send returns an answer with the status 200, or an error. It follows no redirect.
func (c *client) send(ctx context.Context, method, address, path string, params url.Values, body []byte) (*http.Response, error) {
	if datacenter := c.Spec.Consul.GetDatacenter(); datacenter != "" {
		params.Set("dc", datacenter)
	}
	target := url.URL{Scheme: c.scheme, Host: address, Path: path, RawQuery: params.Encode()}
	request, err := http.NewRequestWithContext(ctx, method, target.String(), bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("spec.addresses: %w", err)
	}
	if c.Credentials.Token != "" {
		request.Header.Set("X-Consul-Token", c.Credentials.Token)
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return nil, remote.Lost(address, err)
	}
	if response.StatusCode == http.StatusOK {
		return response, nil
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, 8*maxMessage))
	message := strings.TrimSpace(string(text))
	if c.Credentials.Token != "" {
		message = strings.ReplaceAll(message, c.Credentials.Token, "<token>")
	}
	return nil, c.explain(refusal{address, response.StatusCode, message})
}

// refusal is an answer with another status than 200.
type refusal struct {
	address string
	status  int
	message string
}

func (r refusal) Error() string {
	return fmt.Sprintf("Consul at %s answers %d %.*q", r.address, r.status, maxMessage, r.message)
}

// explain adds what to do about a refusal. Consul gives most of its errors the status 500, so only their texts tell them apart.
func (c *client) explain(r refusal) error {
	switch {
	case r.status == http.StatusForbidden, r.status == http.StatusUnauthorized:
		return fmt.Errorf("%w: %s", r, rightsAdvice)
	case r.status == http.StatusTooManyRequests:
		return fmt.Errorf("%w: raise Consul's limits, such as limits.http_max_conns_per_client, or set spec.tls", r)
	case strings.Contains(r.message, "No path to datacenter"):
		return fmt.Errorf("%w: check spec.consul.datacenter, which is %q", r, c.Spec.Consul.GetDatacenter())
	case strings.Contains(r.message, "HTTP request to an HTTPS server"):
		return fmt.Errorf("%w: set spec.tls", r)
	case r.status >= http.StatusInternalServerError:
		return fmt.Errorf("%w: %w", source.ErrLost, r)
	}
	return r
}

const rightsAdvice = "spec.credentials must name a token that can read all nodes and services, and for an export also write its nodes and its services"

// errHidden means that an answer may lack something.
var errHidden = errors.New("the ACLs of Consul may hide services or nodes, so nothing is removed: " + rightsAdvice)
