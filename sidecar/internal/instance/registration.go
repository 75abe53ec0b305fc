package instance

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// registrationLasts is how long the agent keeps an instance that isn't renewed, and renewEvery the pause between two renewals.
	registrationLasts, renewEvery = 10 * time.Second, 2 * time.Second
	agentTimeout                  = 2 * time.Second
)

// registration is the body of a PUT to the agent. See docs/guides/connect/http.md.
type registration struct {
	Service string            `json:"service"`
	Port    int               `json:"port"`
	TTL     string            `json:"ttl"`
	State   string            `json:"state"`
	Labels  map[string]string `json:"labels,omitempty"`
}

// register keeps the instance's state at the agent, and removes the instance when ctx ends.
func (i *Instance) register(ctx context.Context) error {
	agent := &http.Client{Transport: &http.Transport{TLSClientConfig: i.cfg.AgentTLS}, Timeout: agentTimeout}
	defer agent.CloseIdleConnections()

	var sent []byte
	var sentAt time.Time
	var health, failure string
	for ctx.Err() == nil {
		// Until the instance knows its turn, the registration of its previous process is the better guess.
		if now := i.state(); now.phase != unknown {
			health = i.logChange(health, i.Healthy(), "the instance takes no calls", "the instance is ready")
			body, _ := json.Marshal(i.registration(now)) // strings and numbers can always be encoded

			if !bytes.Equal(body, sent) || failure != "" || time.Since(sentAt) >= renewEvery {
				sent, sentAt = body, time.Now()
				err := i.callAgent(ctx, agent, http.MethodPut, body)
				failure = i.logChange(failure, err, "can't register at the agent", "registered at the agent again")
			}
		}

		select {
		case <-ctx.Done():
		case <-i.toRegister:
		case <-time.After(renewEvery / 4):
		}
	}

	// A program that has crashed stays listed as unhealthy, so that the servers can tell it from one that was removed.
	if now := i.state(); now.phase == gone {
		body, _ := json.Marshal(i.registration(now))
		_ = i.callAgent(context.WithoutCancel(ctx), agent, http.MethodPut, body)
	} else {
		_ = i.callAgent(context.WithoutCancel(ctx), agent, http.MethodDelete, nil) // otherwise it expires
	}
	return nil
}

// logChange logs an error that differs from the last one, and the end of an error. It returns the text to compare the next one with.
func (i *Instance) logChange(last string, err error, failing, recovered string) string {
	switch {
	case err != nil && err.Error() != last:
		i.cfg.Log.Warn(failing, "reason", err)
		return err.Error()
	case err == nil && last != "":
		i.cfg.Log.Info(recovered)
		return ""
	}
	return last
}

func (i *Instance) registration(now state) registration {
	r := registration{Service: i.cfg.Service, Port: i.cfg.Listener.Addr().(*net.TCPAddr).Port, TTL: registrationLasts.String(), State: "Ready"}

	if now.leaving {
		r.State = "Draining"
	} else if i.Healthy() != nil {
		r.State = "Unhealthy"
	}
	if why := i.notServing(now); why != "" {
		r.Labels = map[string]string{v1alpha1.LabelNotServing: why}
	} else if unused := i.UnusedStore(); unused != "" {
		r.Labels = map[string]string{v1alpha1.LabelUnusedStore: unused}
	}
	return r
}

// NotServing returns the value of v1alpha1.LabelNotServing, which is empty while the program serves.
func (i *Instance) NotServing() string { return i.notServing(i.state()) }

func (i *Instance) notServing(now state) string {
	if now.phase == serving && i.lacksStore() {
		return "cannot-reach-its-store"
	}
	return map[phase]string{unknown: "waiting", waiting: "waiting", starting: "starting", gone: "exited"}[now.phase]
}

func (i *Instance) lacksStore() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(i.cfg.Stores)), Store.Unreachable)
}

// UnusedStore returns a store to whose local address a healthy program has never connected, or an empty string. Such a program may
// connect to one member directly, and would then fail after a move.
func (i *Instance) UnusedStore() string {
	if i.state().phase != serving {
		return ""
	}

	for _, name := range slices.Sorted(maps.Keys(i.cfg.Stores)) {
		if !i.cfg.Stores[name].Used() {
			return name
		}
	}
	return ""
}

func (i *Instance) callAgent(ctx context.Context, agent *http.Client, method string, body []byte) error {
	if i.cfg.Agent == "" {
		return nil
	}

	url := fmt.Sprintf("https://%s/v1/instances/%s:%d", i.cfg.Agent, i.cfg.Name, i.cfg.Listener.Addr().(*net.TCPAddr).Port)
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return err
	}

	response, err := agent.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	answer, _ := io.ReadAll(io.LimitReader(response.Body, 4<<10))
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s: %s", response.Status, bytes.TrimSpace(answer))
	}
	return nil
}
