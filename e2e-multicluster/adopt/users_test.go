//go:build linux && e2e

package adopt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"strings"
	"sync"
	"time"
)

// user makes the n-th action, and returns the name of what it has written, if anything.
type user func(n int) (written string, err error)

// action is one finished call of a user.
type action struct {
	user       string
	start, end time.Time
	written    string
	err        error
}

// crowd is users who work until the test ends.
type crowd struct {
	lab   *lab
	names []string
	stop  func()

	mu      sync.Mutex
	actions []action
}

// startCrowd lets each user act, with a short pause between two actions.
func startCrowd(l *lab, users map[string]user) *crowd {
	ctx, cancel := context.WithCancel(l.t.Context())
	var group sync.WaitGroup
	c := &crowd{lab: l, stop: func() { cancel(); group.Wait() }}
	l.t.Cleanup(c.stop)

	for name, act := range users {
		c.names = append(c.names, name)
		group.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				a := action{user: name, start: time.Now()}
				a.written, a.err = act(n)
				a.end = time.Now()

				c.mu.Lock()
				c.actions = append(c.actions, a)
				c.mu.Unlock()
				time.Sleep(300 * time.Millisecond) // the user thinks
			}
		})
	}
	return c
}

// since returns the actions that have ended after a time.
func (c *crowd) since(from time.Time) []action {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.actions), func(a action) bool { return a.end.Before(from) })
}

// awaitService returns when each user has begun and finished an action without an error.
func (c *crowd) awaitService() {
	c.lab.t.Helper()
	from := time.Now()
	c.lab.await("the users", func() (err error) {
		actions := c.since(from)
		for _, name := range c.names {
			last := errors.New("no action has ended")
			for _, a := range actions {
				if a.user == name && a.start.After(from) && last != nil {
					last = a.err
				}
			}
			if last != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", name, last))
			}
		}
		return err
	})
}

// judge logs what the users have felt since a time. Unless failures are allowed, each fails the test.
func (c *crowd) judge(what string, from time.Time, allowFailures bool) {
	c.lab.t.Helper()
	c.awaitService()

	var failed int
	var pause time.Duration
	actions, served := c.since(from), from
	for _, a := range actions {
		if a.err == nil && a.written != "" {
			pause, served = max(pause, a.end.Sub(served)), a.end
		}
		if a.err == nil {
			continue
		}
		if failed++; !allowFailures {
			c.lab.t.Errorf("%s: %s failed at %s after %s: %.400v", what, a.user, a.end.Format("15:04:05.000"), a.end.Sub(a.start), a.err)
		}
	}
	c.lab.t.Logf("RESULT %s: %d of %d actions failed; the longest pause between writes was %.1f s",
		what, failed, len(actions), pause.Seconds())
}

// expectWrites stops the users, and checks that stored lists each acknowledged write exactly once.
func (c *crowd) expectWrites(stored func() string) {
	c.stop()
	times := map[string]int{}
	for _, name := range strings.Fields(stored()) {
		times[name]++
	}

	acknowledged := 0
	for _, a := range c.since(time.Time{}) {
		if a.err != nil || a.written == "" {
			continue
		}
		if acknowledged++; times[a.written] != 1 {
			c.lab.t.Errorf("%s was acknowledged at %s, and is stored %d times", a.written, a.end.Format(time.TimeOnly), times[a.written])
		}
	}
	c.lab.t.Logf("RESULT %d writes were acknowledged", acknowledged)
}

// browser repeats no request. Its DNS has both gateways, and it takes the first that accepts a connection.
type browser struct {
	http.Client
	site string
}

func newBrowser(l *lab, host string, gateways ...string) *browser {
	dial := func(ctx context.Context, network, _ string) (conn net.Conn, err error) {
		for _, machine := range gateways {
			if conn, err = (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, l.address(machine)+":80"); err == nil {
				break
			}
		}
		return conn, err
	}

	jar, _ := cookiejar.New(nil) // it never fails
	return &browser{site: "http://" + host, Client: http.Client{
		Jar:           jar,
		Timeout:       45 * time.Second,
		Transport:     &http.Transport{DialContext: dial, DisableKeepAlives: true}, // Go repeats some requests on a reused connection
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// send returns an error unless the response has the wanted status. header has pairs of a name and a value.
func (b *browser) send(method, path, body string, want int, header ...string) error {
	request, err := http.NewRequest(method, b.site+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	for pair := range slices.Chunk(header, 2) {
		request.Header.Set(pair[0], pair[1])
	}

	response, err := b.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != want {
		err = fmt.Errorf("%s %s: %s: %.300s", method, path, response.Status, text)
	}
	return err
}
