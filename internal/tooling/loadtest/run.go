// Package loadtest runs a load test from a file: it keeps the LoadTest alive, sends the steps, and returns the report. See DESIGN.md.
package loadtest

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/internal/tooling/loadtest/report"
	"pentad.dev/pentad/internal/tooling/loadtest/send"
	"pentad.dev/pentad/process"
)

// Options are the settings of one command. All may be empty.
type Options struct {
	// Gateways names the gateways of the file whose share of the load this command sends. Empty means all.
	Gateways []string
	// CredentialFile exists while the test admits load. Run writes it, and Join reads it.
	CredentialFile string
	// KeysFile gets the reserved keys.
	KeysFile string
	// Progress gets a line for each event.
	Progress func(line string)
}

func (o Options) say(format string, args ...any) {
	if o.Progress != nil {
		o.Progress(fmt.Sprintf(format, args...))
	}
}

// runner is the state of Run.
type runner struct {
	Options
	file      *File
	heartbeat func(context.Context) (*answers.LoadTest, error)
	states    chan *answers.LoadTest
	sender    *send.Sender // nil if another tool sends the load
	record    report.Run
}

// Run creates a test, approves it, sends its load and stops it. Once the test has opened, Run returns a report however it ends, also if ctx
// is cancelled. Empty fields of the file get their defaults.
func Run(ctx context.Context, c *client.Client, f *File, o Options) (*report.Report, error) {
	config, err := f.share(o.Gateways)
	if err != nil {
		return nil, err
	}
	if o.CredentialFile == "" && (len(f.Requests) == 0 || len(config.Gateways) < len(f.Gateways)) {
		return nil, process.Usagef("--credential-file is required if the file has no requests, or --gateway leaves gateways to other commands")
	}
	if warning := f.Steps.warning(); warning != "" {
		o.say("WARNING  %s", warning)
	}
	name, credential, tests := f.Name+"-"+strings.ToLower(rand.Text()[:6]), mark.NewCredential(), c.LoadTests()
	created, err := tests.Create(ctx, f.object(name, credential), metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	r := &runner{Options: o, file: f, states: make(chan *answers.LoadTest, 120)}
	r.record = report.Run{Name: name, Bounds: f.bounds(), End: "the command ended before the first step"}
	var running sync.WaitGroup
	defer running.Wait()
	defer r.stop(ctx, tests)
	live, end := context.WithCancelCause(ctx)
	defer end(nil)
	r.heartbeat = func(ctx context.Context) (*answers.LoadTest, error) { return tests.Heartbeat(ctx, name, credential) }
	running.Go(func() { end(watch(live, r.heartbeat, r.states)) })

	planned, err := r.next(live)
	if err != nil {
		return nil, err
	}
	if err := f.addKeys(live, c, planned.Services, &config, o.KeysFile); err != nil {
		return nil, cmp.Or(context.Cause(live), err)
	}
	if _, err := tests.Approve(live, name, created.Status.PlanHash); err != nil {
		return nil, cmp.Or(context.Cause(live), err)
	}
	if err := r.waitUntilOpen(live); err != nil {
		return nil, fmt.Errorf("load test %q didn't start: %w", name, err)
	}
	config.Credential, config.Start = credential, time.Now().Add(f.Steps.Delay.Duration)
	if o.CredentialFile != "" {
		t := ticket{Name: name, Header: mark.Header, Credential: credential, Start: r.record.At.Add(f.Steps.Delay.Duration), Load: f.digest(), Taken: f.chosen(o.Gateways)}
		if err := t.write(o.CredentialFile); err != nil {
			return nil, err
		}
		defer os.Remove(o.CredentialFile)
		o.say("the credential is in %s: start the other senders", o.CredentialFile)
	}
	if len(f.Requests) > 0 {
		r.sender = send.New(config)
		running.Go(func() {
			if err := r.sender.Run(live); err != nil {
				end(err)
			}
		})
	} else {
		r.warn("another tool sent the load: check its errors too, because load reports count redirects and HTTP 4xx as successes, and miss what gateways refuse")
	}
	if r.record.End = r.measure(live, config.Start); ctx.Err() != nil {
		r.record.End = "the command was interrupted"
	}
	return report.Analyze(r.record), nil
}

// next returns the next state of the test, or why the test has ended.
func (r *runner) next(ctx context.Context) (*answers.LoadTest, error) {
	select {
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case state := <-r.states:
		for _, warning := range state.Warnings {
			r.warn(warning)
		}
		return state, nil
	}
}

func (r *runner) warn(warning string) {
	if len(r.record.Warnings) < maxItems && !slices.Contains(r.record.Warnings, warning) {
		r.record.Warnings = append(r.record.Warnings, warning)
		r.say("WARNING  %s", warning)
	}
}

func (r *runner) waitUntilOpen(ctx context.Context) error {
	said, saidAt := "", time.Now() // the first states are from before the approval
	r.say("%s: created", r.record.Name)
	for {
		state, err := r.next(ctx)
		if err != nil {
			return err
		}
		if state.Open {
			r.record.At = state.SampledAt.UTC()
			for _, s := range state.Services {
				r.record.Chain = append(r.record.Chain, report.Service{Name: s.Name, Policy: s.Policy, Calls: s.Calls})
			}
			return nil
		}
		if state.Waits != said && time.Since(saidAt) > 2*time.Second {
			said, saidAt = state.Waits, time.Now()
			r.say("%s: %s", state.Phase, said)
		}
	}
}

func (r *runner) stop(ctx context.Context, tests client.LoadTests) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	if _, err := tests.Stop(ctx, r.record.Name, fmt.Sprintf("%.200s", strings.Join(strings.Fields(r.record.End), " "))); err != nil {
		r.say("%v; the test stops by itself without heartbeats", err)
	}
}
