package send

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"
	"google.golang.org/grpc/codes"

	"pentad.dev/pentad/internal/foundation/mark"
)

const (
	maxResponse  = 16 << 20
	reasonHeader = "x-pentad-reason"
	userAgent    = "pentad-load-test"
)

type dialer = func(address string) (net.Conn, error)

// caller sends one kind of request to one gateway. It uses no proxy and follows no redirect, so only the gateway gets the credential.
type caller struct {
	// call has one key for each of Config.KeyHeaders, and at least one.
	call  func(ctx context.Context, keys []string) error
	close func()
}

func (c *Config) newCaller(gateway *url.URL, r Request, dial dialer) *caller {
	r.Host = cmp.Or(r.Host, gateway.Host)
	secure := &tls.Config{RootCAs: c.Roots, ServerName: (&url.URL{Host: r.Host}).Hostname(), MinVersion: tls.VersionTLS12}
	if r.GRPC != "" {
		return c.grpcCaller(gateway, r, secure, dial)
	}
	return c.httpCaller(gateway, r, secure, dial)
}

func (c *Config) setHeaders(r Request, keys []string, set func(name, value string)) {
	for name, value := range r.Headers {
		set(name, fill(value, keys[0]))
	}
	for i, name := range c.KeyHeaders {
		set(name, keys[i])
	}
	set(mark.Header, c.Credential)
}

// httpCaller uses fasthttp, which needs much less CPU time for a request than net/http.
func (c *Config) httpCaller(gateway *url.URL, r Request, secure *tls.Config, dial dialer) *caller {
	isTLS := gateway.Scheme == "https"
	client := &fasthttp.HostClient{
		Addr: fasthttp.AddMissingPort(gateway.Host, isTLS), IsTLS: isTLS, TLSConfig: secure, Name: userAgent,
		Dial:     dial,
		MaxConns: maxInFlight, MaxIdemponentCallAttempts: 1, MaxResponseBodySize: maxResponse, ReadBufferSize: 16 << 10,
		DisablePathNormalizing: true, SecureErrorLogMessage: true, WriteTimeout: c.Timeout, ConnPoolStrategy: fasthttp.LIFO,
	}
	address := gateway.Scheme + "://" + r.Host + r.Path
	return &caller{close: client.CloseIdleConnections, call: func(_ context.Context, keys []string) error {
		request, response := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
		defer fasthttp.ReleaseRequest(request)
		defer fasthttp.ReleaseResponse(response)
		request.SetRequestURI(fill(address, url.QueryEscape(keys[0])))
		request.Header.SetMethod(cmp.Or(r.Method, http.MethodGet))
		c.setHeaders(r, keys, request.Header.Set)
		if r.Body != "" {
			request.SetBodyString(fill(r.Body, keys[0]))
		}
		if err := client.DoTimeout(request, response, c.Timeout); err != nil {
			return err
		}
		switch status := response.StatusCode(); {
		case status >= http.StatusBadRequest:
			return fmt.Errorf("HTTP %d %s", status, response.Header.Peek(reasonHeader))
		case fasthttp.StatusCodeIsRedirect(status) && !r.AllowRedirect:
			return fmt.Errorf("HTTP %d: check the request's path and login, or set allowRedirect if a redirect is its normal answer", status)
		}
		return nil
	}}
}

// grpcCaller uses net/http, which opens another connection when one has no free stream. A channel of grpc-go would queue the call.
func (c *Config) grpcCaller(gateway *url.URL, r Request, secure *tls.Config, dial dialer) *caller {
	transport := &http.Transport{TLSClientConfig: secure, Protocols: &http.Protocols{}, DisableCompression: true}
	transport.DialContext = func(_ context.Context, _, address string) (net.Conn, error) { return dial(address) }
	transport.Protocols.SetHTTP2(true)
	transport.Protocols.SetUnencryptedHTTP2(true)
	address, timeout := gateway.JoinPath(r.GRPC).String(), fmt.Sprintf("%dm", c.Timeout.Milliseconds())
	return &caller{close: transport.CloseIdleConnections, call: func(ctx context.Context, keys []string) error {
		frame, err := r.frame(c.Descriptors, keys[0])
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(frame))
		if err != nil {
			return err
		}
		request.Host = r.Host
		request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "Grpc-Timeout": {timeout}, "User-Agent": {userAgent}}
		c.setHeaders(r, keys, request.Header.Set)
		response, err := transport.RoundTrip(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if _, err := io.Copy(io.Discard, response.Body); err != nil {
			return err
		}
		return grpcError(response)
	}}
}

func grpcError(response *http.Response) error {
	get := func(name string) string { return cmp.Or(response.Trailer.Get(name), response.Header.Get(name)) }
	switch code, err := strconv.ParseUint(get("grpc-status"), 10, 32); {
	case err != nil:
		return fmt.Errorf("HTTP %d without a gRPC status %s", response.StatusCode, get(reasonHeader))
	case code != 0:
		return fmt.Errorf("gRPC %s %s", codes.Code(code), get(reasonHeader))
	}
	return nil
}

// describe returns a short text for an error, without the credential.
func (c *Config) describe(err error) string {
	return fmt.Sprintf("%.200s", strings.TrimSpace(strings.ReplaceAll(err.Error(), c.Credential, "(credential)")))
}
