package loadtest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/internal/tooling/loadtest/send"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/process/outbound"
)

// ticket is the content of the credential's file.
type ticket struct {
	Name       string `json:"name"`
	Header     string `json:"header"`
	Credential string `json:"credential"`
	// Start is when the first step begins, by the servers' clocks.
	Start time.Time `json:"start"`
	// Load is the digest of the file, and Taken names the gateways of the first command.
	Load  string   `json:"load"`
	Taken []string `json:"taken,omitempty"`
}

func (t ticket) write(path string) error {
	data, err := json.Marshal(t)
	if err != nil {
		return err
	}
	return process.ReplaceFile(path, append(data, '\n'), 0o600)
}

func readTicket(f *File, o Options) (t ticket, _ error) {
	text, err := outbound.ReadText(o.CredentialFile)
	switch {
	case err != nil:
		return t, process.Usagef("--credential-file: %w", err)
	case json.Unmarshal([]byte(text), &t) != nil || !strings.HasPrefix(t.Credential, mark.Prefix): // without it, requests would be real
		return t, process.Usagef("--credential-file: %s must be a copy of the file that `pentad load-test run` wrote", o.CredentialFile)
	case len(f.Requests) == 0 || t.Load != f.digest():
		return t, process.Usagef("load test %q has other steps, gateways or requests: give all commands the same file, with requests", t.Name)
	case slices.ContainsFunc(f.chosen(o.Gateways), func(name string) bool { return slices.Contains(t.Taken, name) }):
		return t, process.Usagef("--gateway: the first command sends to %q already: name other gateways", t.Taken)
	}
	return t, nil
}

// digest covers what all commands of a test must agree on.
func (f *File) digest() string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, f.Steps, f.chosen(nil), f.Requests)))
}

func (f *File) chosen(gateways []string) []string {
	if len(gateways) == 0 {
		return slices.Sorted(maps.Keys(f.Gateways))
	}
	return slices.Compact(slices.Sorted(slices.Values(gateways)))
}

// share validates the file, and returns the load for some of its gateways, without keys, credential and start.
func (f *File) share(gateways []string) (send.Config, error) {
	f.setDefaults()
	if err := f.Validate(); err != nil {
		return send.Config{}, &process.UsageError{Err: err}
	}
	config := send.Config{Requests: f.Requests, Timeout: f.Timeout.Duration, Roots: f.roots, Descriptors: f.descriptors}
	for _, name := range f.chosen(gateways) {
		if f.urls[name] == nil {
			return config, process.Usagef("--gateway: %q: must be one of the file's gateways %q", name, f.chosen(nil))
		}
		config.Gateways = append(config.Gateways, f.urls[name])
	}
	config.Hold = f.Steps.Hold.Duration
	for _, rate := range f.Steps.rates() {
		config.Rates = append(config.Rates, rate*float64(len(config.Gateways))/float64(len(f.Gateways)))
	}
	return config, nil
}

// Join sends some gateways' share of a test that another command runs, until the test or ctx ends. It doesn't keep the test alive.
func Join(ctx context.Context, c *client.Client, f *File, o Options) error {
	config, err := f.share(o.Gateways)
	if err != nil {
		return err
	}
	t, err := readTicket(f, o)
	if err != nil {
		return err
	}
	ask := func(ctx context.Context) (*answers.LoadTest, error) { return c.LoadTests().Explain(ctx, t.Name) }
	state, err := ask(ctx)
	if err != nil {
		return err
	}
	config.Credential, config.Start = t.Credential, time.Now().Add(t.Start.Sub(state.SampledAt))
	if !state.Open {
		return fmt.Errorf("load test %q is %s, and admits no load: %s", t.Name, state.Phase, cmp.Or(state.Waits, state.Message))
	}
	if err := f.addKeys(ctx, c, state.Services, &config, ""); err != nil {
		return err
	}
	o.say("%s: joined; the steps count from %s", t.Name, config.Start.Format(time.TimeOnly))
	live, end := context.WithCancelCause(ctx)
	defer end(nil)
	sender := send.New(config)
	var running sync.WaitGroup
	running.Go(func() { end(watch(live, ask, nil)) })
	running.Go(func() { end(sender.Run(live)) })
	for backoff.Sleep(live, config.Hold) {
		s := sender.Take()
		o.say("%.0f requests/s, p99 %.1f ms, %.1f %% errors %s", s.Ended/config.Hold.Seconds(), s.P99Millis, s.ErrorPercent, s.Error)
	}
	running.Wait()
	err = context.Cause(live)
	if _, stopped := errors.AsType[stoppedError](err); stopped {
		o.say("%s ended: %v", t.Name, err)
	} else if ctx.Err() == nil && !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}
