package guard

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"

	"pentad.dev/pentad/internal/foundation/errorpage"
	"pentad.dev/pentad/unitization/loadtest"
	"pentad.dev/pentad/unitization/route"
	"pentad.dev/pentad/unitization/shed"
)

// Headers of refused HTTP responses, together with HeaderCell.
const (
	headerReason      = "x-pentad-reason"
	headerUnitization = "x-pentad-unitization"
	headerSince       = "x-pentad-since"
	headerUnit        = "x-pentad-unit"
)

// Handler checks each request before next, as the gRPC interceptors do. route.Methods.ReadRequest and route.Preflight decide which requests are reads.
// The status of a refusal is 421 (Misdirected Request, RFC 9110 15.5.20) if another cell takes the shard's writes, 400 for an
// invalid shard, 403 for the rules of load tests, 503 for Config.Ready, and 409 for other reasons, which proxies don't retry on their own.
// If the Unitization has hold, a request waits instead of a refusal for a freeze or for Config.Ready.
// WebSockets and event streams end when their shard moves away: see Follow.
func (g *Guard) Handler(next http.Handler) http.Handler {
	if g.cfg.Limiter == nil {
		return loadtest.Handler(g.checkRequests(next))
	}
	return g.cfg.Limiter.Handler(g.checkRequests(next))
}

func (g *Guard) checkRequests(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s := g.state.Load()
		target := r.URL.RequestURI()
		read := s.methods.ReadRequest(r.Method, target, r.Header.Values) || r.ContentLength == 0 && route.Preflight(r.Method, target, r.Header.Values)
		d := g.holdRequest(w, r, read, &Request{r.Header.Values(HeaderShard), r.Header.Values(s.keys.Header), loadtest.Mark(r.Context())})
		d.accept()
		g.tell(&d, r.Method+" "+r.URL.Path)
		if refusal := d.Refusal(); refusal != nil {
			shed.IgnoreLatency(r.Context())
			refusal.serve(w, r, g.cfg.Ready != nil)
			return
		}
		defer d.Release()
		seen := d
		g.serveFollowed(next, w, r.WithContext(context.WithValue(r.Context(), decisionKey{}, func() Decision { return seen })), d.Read)
	})
}

// HTTP sets the headers of the refusal as an HTTP response, and returns its status and body.
func (r *Refusal) HTTP(h http.Header) (code int, body []byte) {
	for name, value := range map[string]string{
		headerReason: string(r.Reason), headerUnitization: r.Unitization, headerUnit: r.Unit, HeaderCell: r.Cell,
	} {
		if value != "" {
			h.Set(name, value)
		}
	}
	if r.Shard >= 0 && r.Unitization != "" {
		h.Set(HeaderShard, strconv.Itoa(r.Shard))
	}
	if r.Since > 0 {
		h.Set(headerSince, strconv.FormatUint(r.Since, 10))
	}
	h.Set("Content-Type", "application/json")
	if !r.Reason.Final() {
		h.Set("Retry-After", errorpage.RetryAfter)
	}
	code = http.StatusConflict
	switch r.Reason {
	case NotReady:
		code = http.StatusServiceUnavailable
	case WrongCell:
		code = http.StatusMisdirectedRequest
	case BadShard:
		code = http.StatusBadRequest
	case MarkMissing, BadMark, NoShadow, NoKey:
		code = http.StatusForbidden
	}
	body, _ = json.Marshal(map[string]any{ // strings can always be encoded
		"error": map[string]any{"status": "FAILED_PRECONDITION", "reason": r.Reason, "message": r.Error()},
	})
	return code, append(body, '\n')
}

// refusalOfHTTP finds a guard's refusal in a response.
func refusalOfHTTP(resp *http.Response) *Refusal {
	h := resp.Header
	if h.Get(headerReason) == "" {
		return nil
	}
	switch resp.StatusCode {
	case http.StatusMisdirectedRequest, http.StatusConflict, http.StatusBadRequest, http.StatusForbidden:
	default:
		return nil
	}
	r := &Refusal{
		Reason: Reason(h.Get(headerReason)), Unitization: h.Get(headerUnitization), Shard: -1, Unit: h.Get(headerUnit),
		Cell: h.Get(HeaderCell),
	}
	if shard, err := strconv.Atoi(h.Get(HeaderShard)); err == nil {
		r.Shard = shard
	}
	r.Since, _ = strconv.ParseUint(h.Get(headerSince), 10, 64)
	return r
}

// RoundTripper adds the shard, the importance and the mark to requests and repeats refused ones, as the gRPC interceptors do. A request with a
// body is repeated only if it has GetBody. The caller gets the response of the last refusal. A nil base means
// http.DefaultTransport.
func (c *Client) RoundTripper(base http.RoundTripper) http.RoundTripper {
	return &roundTripper{c, shed.RoundTripper(base)}
}

type roundTripper struct {
	client *Client
	base   http.RoundTripper
}

func (t *roundTripper) RoundTrip(in *http.Request) (*http.Response, error) {
	ctx := in.Context()
	table, err := t.client.table(ctx)
	if err != nil {
		return nil, closing(in, err)
	}
	if table == nil {
		return t.base.RoundTrip(in)
	}
	methods := table.Methods(t.client.cfg.Service)
	read := methods.ReadRequest(in.Method, in.URL.RequestURI(), in.Header.Values)
	shard, err := stamp(table, in.Header.Values(table.Header()), read)
	if err != nil {
		return nil, closing(in, err)
	}
	try := t.client.attempts(in.Method + " " + in.URL.Path)
	for first := true; ; first = false {
		req := in.Clone(ctx)
		req.Header.Del(HeaderShard)
		req.Header.Del(HeaderCell)
		if shard != "" {
			req.Header.Set(HeaderShard, shard)
		}
		if try.cell != "" {
			req.Header.Set(HeaderCell, try.cell)
		}
		if !first && in.GetBody != nil {
			if req.Body, err = in.GetBody(); err != nil {
				return nil, err
			}
		}
		resp, err := t.base.RoundTrip(req)
		if err != nil {
			return nil, err
		}
		refusal := refusalOfHTTP(resp)
		if refusal == nil {
			return resp, nil
		}
		try.once = in.Body != nil && in.Body != http.NoBody && in.GetBody == nil
		if !try.again(ctx, refusal) {
			return resp, nil
		}
		_ = resp.Body.Close()
	}
}

// closing closes the body of a request that is not sent, as a RoundTripper must.
func closing(r *http.Request, err error) error {
	if r.Body != nil {
		_ = r.Body.Close()
	}
	return err
}
