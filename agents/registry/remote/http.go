package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/source"
)

const (
	// ConnectTimeout limits the time to open a connection.
	ConnectTimeout = 5 * time.Second
	// RequestTimeout limits the time until an answer begins.
	RequestTimeout = 10 * time.Second
	// bodyTimeout limits a request with its whole answer, which may hold all instances.
	bodyTimeout = time.Minute
)

// HTTP sends requests through the dialer of a Connection. It uses no proxy and follows no redirect.
type HTTP struct {
	scheme string
	client *http.Client
}

// NewHTTP returns a client that reads answers of any server of the connection.
func NewHTTP(conn registry.Connection) *HTTP {
	h := &HTTP{scheme: "http", client: &http.Client{
		Timeout:       bodyTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
				ctx, cancel := context.WithTimeout(ctx, ConnectTimeout)
				defer cancel()
				return conn.Dial(ctx, address)
			},
			TLSClientConfig:        conn.TLS.Clone(),
			TLSHandshakeTimeout:    ConnectTimeout,
			ResponseHeaderTimeout:  RequestTimeout,
			MaxResponseHeaderBytes: 64 << 10,
			MaxIdleConnsPerHost:    16,
			IdleConnTimeout:        15 * time.Second, // Tomcat's own default is 20 s
		},
	}}
	if conn.TLS != nil {
		h.scheme = "https"
	}
	return h
}

// Request is one HTTP request.
type Request struct {
	Method, Address string
	// Path is escaped, and may have a query. It must hold no credentials.
	Path   string
	Header http.Header
	Body   []byte
	// Limit is the largest answer in bytes, after decompression.
	Limit int64
}

// Do returns the status and the body of the answer. The error wraps source.ErrLost if the server doesn't answer, or a proxy says so.
func (h *HTTP) Do(ctx context.Context, r Request) (status int, body []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, r.Method, h.scheme+"://"+r.Address+r.Path, bytes.NewReader(r.Body))
	if err != nil {
		return 0, nil, err
	}
	if r.Header != nil {
		request.Header = r.Header
	}
	response, err := h.client.Do(request)
	if err != nil {
		if withURL, ok := errors.AsType[*url.Error](err); ok {
			err = withURL.Err
		}
		return 0, nil, Lost(r.Address, err)
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, r.Limit+1))
	switch status = response.StatusCode; {
	case err != nil:
		return 0, nil, Lost(r.Address, err)
	case status == http.StatusBadGateway, status == http.StatusServiceUnavailable, status == http.StatusGatewayTimeout:
		return 0, nil, Lost(r.Address, fmt.Errorf("status %d", status))
	case status/100 == 3:
		return 0, nil, fmt.Errorf("%s redirects to another address with status %d: name the registry's own servers in spec.addresses", r.Address, status)
	case int64(len(body)) > r.Limit:
		return 0, nil, fmt.Errorf("the answer of %s is larger than the limit of %d bytes", r.Address, r.Limit)
	}
	return status, body, nil
}

// Close ends the connections that no request uses.
func (h *HTTP) Close() { h.client.CloseIdleConnections() }

// Lost returns the error for a server that doesn't answer.
func Lost(address string, cause error) error {
	return fmt.Errorf("%w at %s: %w", source.ErrLost, address, cause)
}
