package storehooks

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"sync"

	"pentad.dev/pentad/agents/queries"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/webhook"
)

// Config describes the webhook of one member. All fields but DialName must be set.
type Config struct {
	// Store, Member and URL come from the Store.
	Store, Member, URL string
	File               *File
	Network            *outbound.Network
	Log                *slog.Logger
	// DialName replaces Network for a URL with a host name. It is for dialers that resolve names themselves, such as tunnels.
	DialName func(ctx context.Context, network, address string) (net.Conn, error)
}

// Client calls one webhook. It reads the agent's files before each call, and is safe for concurrent use.
type Client struct {
	cfg Config

	mu sync.Mutex
	// access has the last settings that could be used.
	access access
	logged string
}

// access is a driver with the settings that it was made from.
type access struct {
	driver *webhook.Driver
	config webhook.Config
	digest string
}

// New fails if the URL is invalid.
func New(cfg Config) (*Client, error) {
	c := &Client{cfg: cfg}
	if err := c.use(queries.Config{}); err != nil {
		return nil, err
	}
	return c, nil
}

// Call makes one request.
func (c *Client) Call(ctx context.Context, action fence.Action, request fence.Request) (fence.State, error) {
	a, problem := c.reload()
	state, err := fence.Call(ctx, a.driver, action, request)

	switch {
	case err != nil && problem != nil:
		err = fmt.Errorf("%w (storesFile: %s)", err, problem.Error()) // only err says what happened to the call
	case errors.Is(err, webhook.ErrCallerRefused):
		err = fmt.Errorf("%w: check webhooks.%s in the agent's storesFile", err, c.cfg.Store)
	}
	return state, err
}

// Measure implements webhook.Measurer.
func (c *Client) Measure(ctx context.Context, request fence.Request) ([]fence.Move, error) {
	a, _ := c.reload() // Call reports the problem
	return a.driver.Measure(ctx, request)
}

// Close ends the idle connections.
func (c *Client) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.access.driver.Close()
}

// reload always returns a usable access, because a mistake in a file must not stop a fence.
func (c *Client) reload() (_ access, problem error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	all, err := c.cfg.File.read()
	if err != nil {
		// The parser's error could quote a secret that was pasted into the file, and users of the API read the problem.
		problem = fmt.Errorf("the agent can't use %s: its log says why", c.cfg.File.Path)
	} else if err = c.choose(all); err != nil {
		problem = fmt.Errorf("webhooks.%s: %w", c.cfg.Store, err)
	}

	if err != nil && err.Error() != c.logged {
		c.cfg.Log.Error("can't use the webhook's settings in storesFile", "error", err)
	}
	c.logged = fmt.Sprint(err)

	return c.access, problem
}

// choose uses the Store's entry only if it has the same URL as the Store.
func (c *Client) choose(all map[string]queries.Config) error {
	entry, listed := all[c.cfg.Store]
	if listed && entry.URL != c.cfg.URL {
		differs := errors.New("url differs from the url in the Store, so the agent sends no credentials: make them equal")
		return errors.Join(differs, c.use(queries.Config{}))
	}
	return c.use(entry)
}

// use replaces the driver if an entry or one of its files has changed.
func (c *Client) use(entry queries.Config) error {
	digest := digestOf(entry)
	if digest == c.access.digest {
		return nil
	}

	entry = withLoopback(entry)
	transport, header, err := entry.Transport(c.cfg.Network)
	if err != nil {
		return err
	}

	config := webhook.Config{
		URL:           c.cfg.URL,
		Dial:          transport.DialContext,
		TLS:           transport.TLSClientConfig,
		Authorization: header.Get("Authorization"),
	}
	if u, err := url.Parse(c.cfg.URL); err == nil && c.cfg.DialName != nil {
		if _, err := netip.ParseAddr(u.Hostname()); err != nil {
			config.Dial = c.cfg.DialName
		}
	}

	driver, err := webhook.New(config)
	if err != nil {
		return err
	}

	if c.access.driver != nil {
		c.access.driver.Close()
	}
	c.access = access{driver, config, digest}
	return nil
}

func digestOf(entry queries.Config) string {
	hash := sha256.New()
	fmt.Fprintf(hash, "%#v", entry)

	for _, path := range []string{entry.CA, entry.Cert, entry.Key, entry.TokenFile, entry.PasswordFile} {
		if path != "" {
			text, _ := outbound.ReadText(path) // Transport reports the error
			fmt.Fprint(hash, len(text), text)
		}
	}
	return string(hash.Sum(nil))
}
