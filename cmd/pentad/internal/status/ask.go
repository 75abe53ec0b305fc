package status

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
	relay "pentad.dev/pentad/xds-relay"
)

// statusTimeout is the time limit for the answer of a process.
const statusTimeout = 2 * time.Second

// statusPages returns the status pages of the processes that the arguments and flags select.
func statusPages(cmd *cobra.Command, addresses []string, data string) ([]page, error) {
	targets, err := adminPages(addresses)
	if err != nil {
		return nil, err
	}
	if len(addresses) == 0 {
		kubeconfig := cli.KubeconfigOf(cmd)
		given := kubeconfig != cli.Kubeconfig{}
		if !given {
			targets, err = dev.AdminPages(data)
			given = err != nil && !cmd.Flags().Changed("data") && os.Getenv("KUBECONFIG") != ""
		}
		if given {
			c, err := kubeconfig.Open()
			if err != nil {
				return nil, err
			}
			defer c.Close()
			return askServers(cmd.Context(), c), nil
		}
		if err != nil {
			return nil, err
		}
	}
	return askAdmins(cmd.Context(), targets), nil
}

// adminPages returns the addresses of admin pages that are given as arguments.
func adminPages(addresses []string) (map[string]string, error) {
	targets := map[string]string{}
	for _, address := range addresses {
		if err := process.Address("address", address); err != nil {
			return nil, &process.UsageError{Err: err}
		}
		targets[address] = address
	}
	return targets, nil
}

func askServers(ctx context.Context, c *client.Client) (all []page) {
	for _, s := range c.Statuses(ctx, statusTimeout) {
		p := page{name: s.URL, err: s.Err}
		if p.err == nil {
			p.err = p.read(s.Page)
		} else if at, err := url.Parse(s.URL); err == nil {
			p.err = explainSilence(ctx, at.Host, p.err)
		}
		all = append(all, p)
	}
	return all
}

// errHangs means that the machine accepts connections for a process, but the process doesn't answer.
var errHangs = errors.New(`its port is open, but it does not answer: it hangs, or has no file descriptors left (look for "too many open files" in its log)`)

// explainSilence returns errHangs if a process does not answer although its port is open, because the kernel completes connections
// that the process doesn't accept. If the machine can't be reached, it returns err.
func explainSilence(ctx context.Context, address string, err error) error {
	var timeout interface{ Timeout() bool }
	if !errors.Is(err, context.DeadlineExceeded) && !(errors.As(err, &timeout) && timeout.Timeout()) {
		return err
	}
	conn, dialed := (&net.Dialer{Timeout: statusTimeout / 4}).DialContext(ctx, "tcp", address)
	if dialed != nil {
		return err
	}
	_ = conn.Close()
	return errHangs
}

func askAdmins(ctx context.Context, targets map[string]string) (all []page) {
	pages := make(chan page, len(targets))
	var asking sync.WaitGroup
	for name, address := range targets {
		asking.Go(func() { pages <- ask(ctx, name, address) })
	}
	asking.Wait()
	close(pages)
	for p := range pages {
		all = append(all, p)
	}
	return all
}

// page is the status of a process: of a server, a relay or an agent, or an error.
type page struct {
	name   string
	server *server.Status
	relay  *relay.Status
	agent  *agents.Status
	err    error
}

func ask(ctx context.Context, name, address string) page {
	answer, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	p := page{name: name}
	var body []byte
	if body, p.err = get(answer, "http://"+address+"/status"); p.err == nil {
		p.err = p.read(body)
	} else {
		p.err = explainSilence(ctx, address, p.err)
	}
	return p
}

// read decodes a status page. The keys of a page show which kind of process wrote it.
func (p *page) read(body []byte) error {
	var keys map[string]json.RawMessage
	if err := json.Unmarshal(body, &keys); err != nil {
		return err
	}
	var into any
	switch {
	case keys["raft"] != nil:
		p.server = &server.Status{}
		into = p.server
	case keys["resources"] != nil:
		p.relay = &relay.Status{}
		into = p.relay
	case keys["sources"] != nil:
		p.agent = &agents.Status{}
		into = p.agent
	default:
		return fmt.Errorf("%s answers, but not with the status of a server, a relay or an agent: check the address", p.name)
	}
	return json.Unmarshal(body, into)
}

func get(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", url, response.Status)
	}
	return io.ReadAll(response.Body)
}
