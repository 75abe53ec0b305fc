package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
)

// headStart is how long ChooseServer waits for the preferred server before it also asks the others.
const headStart = 300 * time.Millisecond

// ErrNoLeader means that servers answer, but none of them is ready, usually because they have no majority.
var ErrNoLeader = errors.New("no server that answers is ready with a leader")

// ChooseServer finds a server that answers and knows a leader, and sends later calls there first. It asks the servers in parallel, so dead or
// frozen ones cost no timeout. It returns the server's context in the kubeconfig, which is empty for a Client from New.
//
// If no server has a leader, it chooses one that answers, and returns ErrNoLeader.
func (c *Client) ChooseServer(ctx context.Context) (string, error) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, c.readAttempt)
	defer cancel()
	alone, release := context.WithTimeout(ctx, headStart)
	defer release()
	first, errs, done := int(c.preferred.Load()), make([]error, len(c.endpoints)), make(chan int, len(c.endpoints))
	for i, e := range c.endpoints {
		asking.Go(func() {
			if i != first {
				<-alone.Done()
			}
			_, errs[i] = page(e.rest.Get().AbsPath("/readyz").MaxRetries(0).DoRaw(ctx))
			done <- i
		})
	}
	unready := -1
	for range c.endpoints {
		i := <-done
		if errs[i] == nil {
			cancel() // before the others begin
			c.preferred.Store(int64(i))
			return c.endpoints[i].context, nil
		}
		release()
		if unready < 0 && (apierrors.IsInternalError(errs[i]) || apierrors.IsServiceUnavailable(errs[i])) {
			unready = i
		}
		errs[i] = fmt.Errorf("%s: %w", c.endpoints[i].url, errs[i])
	}
	if unready < 0 {
		return "", fmt.Errorf("no server can be used:\n%w", errors.Join(errs...))
	}
	c.preferred.Store(int64(unready))
	return c.endpoints[unready].context, ErrNoLeader
}

// Servers returns the number of servers that the Client may use.
func (c *Client) Servers() int { return len(c.endpoints) }

// PrintWarnings writes each warning of an API server to w once, as kubectl does. It applies to all clients of the process that have no
// handler of their own. By default, client-go logs warnings.
func PrintWarnings(w io.Writer) {
	rest.SetDefaultWarningHandler(rest.NewWarningWriter(w, rest.WarningWriterOptions{Deduplicate: true}))
}
