package drill

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/unitization/guard"
)

const (
	// visitEvery is the time between two writes of all browsers together: each shard gets one a second.
	visitEvery = 100 * time.Millisecond
	// visitFor limits a write with all its attempts. repeatAfter is the pause after a refusal.
	visitFor    = 2 * time.Second
	repeatAfter = 200 * time.Millisecond
	// leaveAfter is how long a browser waits for a slow handler.
	leaveAfter = 250 * time.Millisecond
)

// browsers write to the shop from outside the estate, so no cut applies to them. They know the gateways and their users' keys, and
// nothing about shards, units or cells.
type browsers struct {
	shop   *dev.Shop
	client *http.Client

	mu     sync.Mutex
	visits []oracle.Visit
}

func newBrowsers(shop *dev.Shop) (*browsers, error) {
	authorities, err := os.ReadFile(shop.CA)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authorities)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	return &browsers{shop: shop, client: &http.Client{Transport: transport}}, nil
}

// run writes until ctx ends, to each shard through each gateway with each way of showing a key. The last writes may finish.
func (b *browsers) run(ctx context.Context) {
	defer b.client.CloseIdleConnections()
	ways, gateways := oracle.KeyWays(), len(b.shop.Gateways)
	every(ctx, visitEvery, func(n int) {
		round := n / dev.ShopShards
		v := oracle.Visit{ID: fmt.Sprint("visit-", n), Shard: n % dev.ShopShards, Way: ways[round/gateways%len(ways)]}
		b.visit(context.WithoutCancel(ctx), v, round%gateways)
	})
}

// abandon calls slow handlers of shard 0 through the first gateway, one after the other, and leaves each of them. The ids of these writes
// begin with name. stop returns when the last browser has left.
func (b *browsers) abandon(ctx context.Context, name string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var calling sync.WaitGroup
	calling.Go(func() {
		every(ctx, leaveAfter, func(n int) {
			b.visit(ctx, oracle.Visit{ID: fmt.Sprint(name, "-", n), Way: oracle.KeyHeader, Abandoned: true}, 0)
		})
	})
	return func() { cancel(); calling.Wait() }
}

// every calls do in a new goroutine at each interval, until ctx ends. It returns when all calls have.
func every(ctx context.Context, interval time.Duration, do func(n int)) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for n := 0; ; n++ {
		calls.Go(func() { do(n) })
		if pause(ctx, interval) != nil {
			return
		}
	}
}

// visit makes a write and records it. It repeats only attempts that were certainly not applied: at the same gateway after a refusal,
// and at the next one if it can't connect.
func (b *browsers) visit(ctx context.Context, v oracle.Visit, gateway int) {
	path, patience := dev.ShopWrite, visitFor
	if v.Abandoned {
		path, patience = dev.ShopSlowWrite, leaveAfter
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	v.Start, v.First = record.Now(), b.shop.Gateways[gateway].Name
	for {
		g := b.shop.Gateways[gateway%len(b.shop.Gateways)]
		a := b.send(ctx, http.MethodPost, "https://"+g.Address+path+"?id="+v.ID, keyHeaders(v))
		v.Gateway, v.Acknowledged, v.Refused, v.Reason = g.Name, a.status == http.StatusOK, a.unreachable || a.refusal != "", a.String()
		if a.unreachable {
			if gateway++; b.shop.Gateways[gateway%len(b.shop.Gateways)].Name != v.First {
				continue
			}
		}
		// An attempt that begins just before the end of the patience would only turn a refusal into an unknown result.
		if !v.Refused || record.Now().Sub(v.Start) > patience/2 || pause(ctx, repeatAfter) != nil {
			break
		}
		v.Repeated++
	}
	v.End = record.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.visits = append(b.visits, v)
}

// keyHeaders returns the headers with which a user of the visit's shard shows their key.
func keyHeaders(v oracle.Visit) map[string]string {
	key := strconv.Itoa(20880000 + v.Shard)
	switch v.Way {
	case oracle.KeyCookie:
		return map[string]string{"cookie": "theme=dark; " + dev.ShopCookie + "=" + key}
	case oracle.KeyOverride:
		return map[string]string{dev.ShopHeader: dev.ShopOverride(v.Shard)}
	case oracle.KeyForged:
		return map[string]string{dev.ShopHeader: key, guard.HeaderShard: strconv.Itoa(dev.OtherUnitsShard(v.Shard))}
	}
	return map[string]string{dev.ShopHeader: key}
}

// answer is the result of one attempt. status is 0 if there was no response.
type answer struct {
	status int
	// refusal is the reason with which a gateway or a guard refused the request.
	refusal     guard.Reason
	unreachable bool
}

func (a answer) String() string {
	switch {
	case a.unreachable:
		return "no connection"
	case a.status == 0:
		return "no answer"
	case a.refusal != "":
		return fmt.Sprint(a.status, " ", a.refusal)
	}
	return strconv.Itoa(a.status)
}

func (b *browsers) send(ctx context.Context, method, url string, headers map[string]string) answer {
	request, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return answer{unreachable: true}
	}
	request.Host = dev.ShopHost
	for name, value := range headers {
		request.Header.Set(name, value)
	}
	response, err := b.client.Do(request)
	if err != nil {
		var failed *net.OpError
		return answer{unreachable: errors.As(err, &failed) && failed.Op == "dial"}
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body) // the status is the result
	return answer{status: response.StatusCode, refusal: guard.Reason(response.Header.Get("x-pentad-reason"))}
}

// since returns the writes that began at from or later, and have ended.
func (b *browsers) since(from record.Time) []oracle.Visit {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(b.visits), func(v oracle.Visit) bool { return v.Start < from })
}
