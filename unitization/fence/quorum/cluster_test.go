//go:build e2e

package quorum

import (
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/access"
)

const (
	patience = 90 * time.Second
	password = "secret"
	prefix   = "/app/"
	testKey  = keyFolder + "orders"
)

// cluster is a real etcd cluster with authentication. The user app may read everything. Its members reach each other through proxies.
type cluster struct {
	t       *testing.T
	members []*member
	// peers is the value of --initial-cluster.
	peers string
	// flags are added to the command of each member.
	flags []string

	mu sync.Mutex
	// isolated is the member that is cut off, or nil. links ends all requests between members when the network changes.
	isolated *member
	links    context.Context
	unlink   context.CancelFunc
}

type member struct {
	name, dir, client, peer, proxy string
	id                             uint64
	driver                         *Driver
	kill                           func()
	// losses are the losses that the driver has stored.
	losses []fence.Loss
}

// startCluster starts one member for each letter of names, with further flags.
func startCluster(t *testing.T, names string, writers *Writers, flags ...string) *cluster {
	suite.Need(t, suite.Command("etcd", "etcd-server"))
	c := &cluster{t: t, flags: flags}
	c.isolate(nil)
	var peers []string
	for name := range strings.SplitSeq(names, "") {
		m := &member{name: name, dir: t.TempDir(), client: loopback.Address(t), peer: loopback.Address(t), proxy: loopback.Address(t)}
		c.members, peers = append(c.members, m), append(peers, name+"=http://"+m.proxy)
	}
	c.peers = strings.Join(peers, ",")
	passwordFile := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(passwordFile, []byte(password+"\n"), 0o600))
	for _, m := range c.members {
		c.forward(m)
		c.start(m)
		m.driver = c.newDriver(m, Config{Login: access.Login{User: "root", PasswordFile: passwordFile}, Writers: writers})
	}
	for _, m := range c.members {
		client := c.connect(m, "")
		eventually(t, func() error {
			answer, err := client.Get(within(t, time.Second), "ready")
			if err == nil {
				m.id = answer.Header.MemberId
			}
			return err
		})
	}
	c.secure()
	return c
}

func (c *cluster) newDriver(m *member, cfg Config) *Driver {
	cfg.Endpoint = m.client
	d, err := New(cfg, fence.Site{Store: "orders", Member: m.name})
	must(c.t, err)
	c.t.Cleanup(d.Close)
	return d
}

func (c *cluster) start(m *member, flags ...string) {
	output, err := os.Create(filepath.Join(m.dir, "log"))
	must(c.t, err)
	defer output.Close()
	cmd := exec.Command("etcd", "--name="+m.name, "--data-dir="+filepath.Join(m.dir, "data"), "--initial-cluster="+c.peers,
		"--listen-client-urls=http://"+m.client, "--advertise-client-urls=http://"+m.client,
		"--listen-peer-urls=http://"+m.peer, "--initial-advertise-peer-urls=http://"+m.proxy,
		"--heartbeat-interval=100", "--election-timeout=1000", "--pre-vote", "--bcrypt-cost=4", "--unsafe-no-fsync")
	cmd.Args = slices.Concat(cmd.Args, c.flags, flags)
	cmd.Stdout, cmd.Stderr = output, output
	must(c.t, cmd.Start())
	m.kill = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	c.t.Cleanup(m.kill)
}

// forward passes the requests of the other members on to a member, unless one of the two is cut off.
func (c *cluster) forward(to *member) {
	quiet := log.New(io.Discard, "", 0)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: to.peer})
	proxy.FlushInterval, proxy.ErrorLog = -1, quiet
	server := &http.Server{ErrorLog: quiet, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		isolated, links := c.isolated, c.links
		c.mu.Unlock()
		if isolated == to || isolated != nil && r.Header.Get("X-Server-From") == strconv.FormatUint(isolated.id, 16) {
			panic(http.ErrAbortHandler)
		}
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(links, cancel)()
		proxy.ServeHTTP(w, r.WithContext(ctx))
	})}
	listener := loopback.Listen(c.t, to.proxy)
	go func() { _ = server.Serve(listener) }()
	c.t.Cleanup(func() { _ = server.Close() })
}

// isolate cuts a member off from the other members, but not from its clients. With nil, it heals the cut.
func (c *cluster) isolate(m *member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unlink != nil {
		c.unlink()
	}
	c.isolated = m
	c.links, c.unlink = context.WithCancel(c.t.Context())
}

// connect returns etcd's own client for one member. An empty user doesn't log in.
func (c *cluster) connect(m *member, user string) (client *clientv3.Client) {
	eventually(c.t, func() (err error) {
		client, err = clientv3.New(clientv3.Config{
			Endpoints: []string{m.client}, Username: user, Password: password, DialTimeout: 5 * time.Second, Logger: zap.NewNop(),
		})
		return err
	})
	c.t.Cleanup(func() { _ = client.Close() })
	return client
}

func (c *cluster) secure() {
	admin, ctx, done := c.connect(c.members[0], ""), within(c.t, patience), c.done
	for _, name := range []string{"root", "app"} {
		done(admin.RoleAdd(ctx, name))
		done(admin.UserAdd(ctx, name, password))
		done(admin.UserGrantRole(ctx, name, name))
	}
	done(admin.RoleGrantPermission(ctx, "app", "/", "0", clientv3.PermissionType(clientv3.PermRead)))
	if c.members[0].driver.cfg.Writers == nil {
		done(admin.RoleGrantPermission(ctx, "app", prefix, clientv3.GetPrefixRangeEnd(prefix), clientv3.PermissionType(clientv3.PermReadWrite)))
	}
	done(admin.AuthEnable(ctx))
}

func (c *cluster) done(_ any, err error) {
	c.t.Helper()
	must(c.t, err)
}

// step returns the step of an order for a member.
func (c *cluster) step(m *member, order fence.Order) fence.Step {
	task := fence.Task{Order: order, Self: m.name}
	for _, m := range c.members {
		task.Members = append(task.Members, fence.Member{Name: m.name, Address: m.client})
	}
	return fence.Step{Task: task, Doing: func(string, string) {}, Lost: func(loss fence.Loss) error {
		m.losses = append(m.losses, loss)
		return nil
	}}
}

// call calls the driver once, as a keeper does.
func call(ctx context.Context, d *Driver, step fence.Step) error {
	switch step.Action() {
	case fence.Fence:
		return d.Fence(ctx, step)
	case fence.CatchUp:
		return d.CatchUp(ctx, step)
	case fence.Promote:
		return d.Promote(ctx, step)
	case fence.Follow:
		return d.Follow(ctx, step)
	case fence.Unfence:
		if err := d.Promote(ctx, step); err != nil {
			return err
		}
	}
	return d.Open(ctx, step)
}

// order carries out an order at some members at the same time. It repeats a step only while the member has no quorum.
func (c *cluster) order(order fence.Order, at ...*member) {
	c.t.Helper()
	ctx, errs := within(c.t, patience), make([]error, len(at))
	var group sync.WaitGroup
	for i, m := range at {
		group.Go(func() {
			for errs[i] = call(ctx, m.driver, c.step(m, order)); errors.Is(errs[i], errNoQuorum) && ctx.Err() == nil; {
				time.Sleep(50 * time.Millisecond)
				errs[i] = call(ctx, m.driver, c.step(m, order))
			}
		})
	}
	group.Wait()
	if err := errors.Join(errs...); err != nil {
		c.t.Fatalf("%s with the token %d: %v", order.Action, order.Token, err)
	}
}

// fenceAt fences the store, and returns the position that the members report.
func (c *cluster) fenceAt(token uint64, at ...*member) fence.Position {
	c.t.Helper()
	c.order(fence.Order{Action: fence.Fence, Token: token}, at...)
	_, first := c.status(at[0])
	for _, m := range at {
		if open, got := c.status(m); open || got != first {
			c.t.Fatalf("after the fence, %s reports open %t at %s, want closed at %s", m.name, open, got, first)
		}
	}
	return first
}

// finish gives the orders that follow a fence. The first member becomes the primary, under the token of the fence plus 2.
func (c *cluster) finish(token uint64, position fence.Position, at ...*member) {
	c.t.Helper()
	c.order(fence.Order{Action: fence.CatchUp, Member: at[0].name, Token: token, Position: position}, at...)
	c.order(fence.Order{Action: fence.Promote, Member: at[0].name, Token: token + 1}, at...)
	c.order(fence.Order{Action: fence.Open, Member: at[0].name, Token: token + 2}, at...)
}

func (c *cluster) status(m *member) (open bool, at fence.Position) {
	c.t.Helper()
	eventually(c.t, func() (err error) {
		open, at, err = m.driver.Status(c.t.Context())
		return err
	})
	return open, at
}

// wantOpen checks that only the first member reports that it is open.
func (c *cluster) wantOpen(at ...*member) {
	c.t.Helper()
	for i, m := range at {
		if got, _ := c.status(m); got != (i == 0) {
			c.t.Errorf("%s reports open %t, want %t", m.name, got, i == 0)
		}
	}
}

// lead makes a member the leader.
func (c *cluster) lead(m *member) {
	c.t.Helper()
	eventually(c.t, func() error { return m.driver.moveLeader(c.t.Context()) })
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func within(t testing.TB, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

func eventually(t testing.TB, try func() error) {
	t.Helper()
	await.Poll{Within: patience, Every: 20 * time.Millisecond}.MustSucceed(t, "success", try)
}
