package webhook

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// ErrCallerRefused means that the member has answered with the status 401 or 403, or with a TLS alert.
var ErrCallerRefused = errors.New("the webhook refuses the caller")

// Config configures a Driver.
type Config struct {
	// URL is the address for the POST requests, http or https.
	URL string
	// Dial opens connections. With nil, they are TCP connections.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// TLS has the CAs of the member's certificate, and the client certificate. With nil, the system's CAs apply.
	TLS *tls.Config
	// Authorization is the value of that header, such as "Bearer TOKEN". It may be empty.
	Authorization string
}

// Validate checks the configuration.
func (c Config) Validate() error {
	u, err := url.Parse(c.URL)
	switch {
	case err != nil:
		return fmt.Errorf("url: %w", err)
	case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return fmt.Errorf("url: %q: must be http://host/path or https://host/path", c.URL)
	}
	return nil
}

// Driver is a fence.Driver. Only its context limits each call.
type Driver struct {
	url           string
	authorization string
	client        *http.Client
}

var _ fence.Driver = (*Driver)(nil)

// idle is how long an unused connection stays open.
const idle = 30 * time.Second

// New fails if the configuration is invalid.
func New(cfg Config) (*Driver, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	transport := &http.Transport{
		DialContext: cfg.Dial, IdleConnTimeout: idle, MaxIdleConnsPerHost: 2, MaxResponseHeaderBytes: maxBody,
		TLSClientConfig: cfg.TLS, TLSHandshakeTimeout: idle,
	}
	return &Driver{url: cfg.URL, authorization: cfg.Authorization, client: &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// Fence implements fence.Driver.
func (d *Driver) Fence(ctx context.Context, r fence.Request) (fence.State, error) {
	return d.call(ctx, fence.Fence, r)
}

// CatchUp implements fence.Driver.
func (d *Driver) CatchUp(ctx context.Context, r fence.Request) (fence.State, error) {
	return d.call(ctx, fence.CatchUp, r)
}

// Promote implements fence.Driver.
func (d *Driver) Promote(ctx context.Context, r fence.Request) (fence.State, error) {
	return d.call(ctx, fence.Promote, r)
}

// Open implements fence.Driver.
func (d *Driver) Open(ctx context.Context, r fence.Request) (fence.State, error) {
	return d.call(ctx, fence.Open, r)
}

// Unfence implements fence.Driver.
func (d *Driver) Unfence(ctx context.Context, r fence.Request) (fence.State, error) {
	return d.call(ctx, fence.Unfence, r)
}

// Status implements fence.Driver.
func (d *Driver) Status(ctx context.Context, r fence.Request) (fence.State, error) {
	return d.call(ctx, fence.Status, r)
}

// Close ends the idle connections.
func (d *Driver) Close() { d.client.CloseIdleConnections() }

func (d *Driver) call(ctx context.Context, a fence.Action, r fence.Request) (fence.State, error) {
	got, err := d.post(ctx, requestOf(a, r), false)
	if err != nil {
		return fence.State{}, err
	}

	state, err := got.state()
	if err != nil {
		return fence.State{}, fmt.Errorf("%w: %w", fence.ErrGarbage, err)
	}
	return state, nil
}

func (d *Driver) post(ctx context.Context, asked request, withMoves bool) (answer, error) {
	body, err := json.Marshal(asked)
	if err != nil {
		return answer{}, err
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, d.url, bytes.NewReader(body))
	if err != nil {
		return answer{}, err
	}
	post.Header.Set("Content-Type", "application/json")
	if withMoves {
		post.Header.Set(measureHeader, "1")
	}
	if d.authorization != "" {
		post.Header.Set("Authorization", d.authorization)
	}

	response, err := d.client.Do(post)
	// This operation is the only mark that crypto/tls puts on the peer's alerts.
	if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Op == "remote error" {
		return answer{}, fmt.Errorf("%w: %w", ErrCallerRefused, failure)
	}
	if err != nil {
		return answer{}, inTime(ctx, err)
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
	case http.StatusUnauthorized, http.StatusForbidden:
		return answer{}, fmt.Errorf("%w: %s: %s", ErrCallerRefused, response.Status, d.said(response))
	case http.StatusConflict:
		return answer{}, fmt.Errorf("%w: %s", fence.ErrLowerToken, d.said(response))
	default:
		return answer{}, inTime(ctx, fmt.Errorf("%s: %s", response.Status, d.said(response)))
	}
	var got answer
	if err := decode(response.Body, &got); err != nil {
		if ctx.Err() != nil {
			return answer{}, inTime(ctx, err)
		}
		return answer{}, fmt.Errorf("%w: %w", fence.ErrGarbage, err)
	}
	return got, nil
}

// inTime wraps err in fence.ErrTimeout if a timeout caused it.
func inTime(ctx context.Context, err error) error {
	var timeout net.Error
	if errors.Is(ctx.Err(), context.DeadlineExceeded) || errors.As(err, &timeout) && timeout.Timeout() {
		return fmt.Errorf("%w: %w", fence.ErrTimeout, err)
	}
	return err
}

// said returns the message in the body of a refusal, cut to a length that fits into a report.
func (d *Driver) said(response *http.Response) string {
	const most = 512
	data, err := io.ReadAll(io.LimitReader(response.Body, most))
	if err != nil {
		return err.Error()
	}

	var p problem
	hasMessage := json.Unmarshal(data, &p) == nil && p.Error != ""
	_, secret, _ := strings.Cut(d.authorization, " ")

	switch {
	case hasMessage && secret != "":
		return strings.ReplaceAll(p.Error, secret, "...")
	case hasMessage:
		return p.Error
	case d.authorization != "": // an error page may repeat the request's headers
		return "see the webhook's log"
	}
	return fmt.Sprintf("%q", bytes.TrimSpace(data))
}
