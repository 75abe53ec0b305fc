package storehooks

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"time"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/foundation/storehook"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/webhook"
)

const (
	probeEvery  = time.Minute
	probeWithin = 30 * time.Second
	// retryAfter is the pause after a probe that has failed, or whose report couldn't be written.
	retryAfter = 5 * time.Second
)

// Watch probes the webhook and writes an encoded storehook.Report, until ctx ends. Then it writes nil.
func (c *Client) Watch(ctx context.Context, write func(report []byte) error) {
	defer func() { _ = write(nil) }() // it fails only if the agent doesn't write its feed

	for {
		report := c.probe(ctx)
		if ctx.Err() != nil {
			return
		}

		pause := probeEvery
		value, _ := json.Marshal(report) // it has only strings and booleans
		if write(value) != nil || report.Agent != storehook.Served {
			pause = retryAfter
		}
		if !backoff.Sleep(ctx, pause) {
			return
		}
	}
}

// probe asks for the member's status with and without credentials. That changes nothing at the member.
func (c *Client) probe(ctx context.Context) storehook.Report {
	a, problem := c.reload()
	r := storehook.Report{
		Credentials: a.config.Authorization != "" || len(a.config.TLS.Certificates) > 0,
		Plaintext:   isPlaintext(c.cfg.URL),
		Problem:     brief(cmp.Or(problem, a.expiry())),
	}

	r.Agent, r.Error = c.ask(ctx, a.config)
	if !r.Credentials {
		r.Anonymous = r.Agent
		return r
	}

	anonymous := a.config
	anonymous.Authorization = ""
	anonymous.TLS = a.config.TLS.Clone()
	anonymous.TLS.Certificates = nil

	outcome, failure := c.ask(ctx, anonymous)
	r.Anonymous = outcome
	r.Error = cmp.Or(r.Error, failure)
	return r
}

// ask opens a new connection, because an open one would hide a certificate that is no longer accepted.
func (c *Client) ask(ctx context.Context, config webhook.Config) (_ storehook.Outcome, failure string) {
	driver, err := webhook.New(config)
	if err != nil {
		return "", brief(err)
	}
	defer driver.Close()

	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()

	switch _, err := driver.Status(ctx, fence.Request{Store: c.cfg.Store, Member: c.cfg.Member}); {
	case err == nil, errors.Is(err, fence.ErrLowerToken):
		return storehook.Served, ""
	case errors.Is(err, webhook.ErrCallerRefused):
		return storehook.Refused, brief(err)
	default:
		return "", brief(err)
	}
}

// expiry returns an error if the client certificate should have been renewed.
func (a access) expiry() error {
	for _, pair := range a.config.TLS.Certificates {
		if identity.EndsSoon(pair.Leaf, time.Now()) {
			return fmt.Errorf("cert: it is valid only until %s: renew it", pair.Leaf.NotAfter.UTC().Format(time.RFC3339))
		}
	}
	return nil
}

func isPlaintext(address string) bool {
	u, _ := url.Parse(address) // New has checked it
	return u.Scheme == "http" && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback()
}

// brief returns the text of an error for a report. It leaves out the URL, whose path may be secret.
func brief(err error) string {
	if err == nil {
		return ""
	}
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	return fmt.Sprintf("%.500s", err)
}
