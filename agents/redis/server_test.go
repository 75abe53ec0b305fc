//go:build e2e

package redis

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/agents/registry/dubbo/dubbotest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

const (
	testUser, testPassword = "pentad", "the-right-password"
	testPace               = 30
	// testSession is so long that a busy machine doesn't end live entries. At testPace it is 10 s.
	testSession = 300
)

// server is a real Redis, and the programs that register there. The adapter's user has only the rights that docs/guides/connect/registries/redis.md lists.
type server struct {
	address, folder string
	settings        v1alpha1.RedisRegistry
	arguments       []string
	// keys and rights are the user's ACL.
	keys, rights string
	admin        *goredis.Client
	process      *exec.Cmd
	stopRenewals func()

	mu sync.Mutex
	// live are the instances that renew their entries, by service and address.
	live map[[2]string]*provider
}

type provider struct {
	registry.Entry
	// skew is the error of the provider's clock.
	skew time.Duration
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startServer starts Redis with Dubbo's layout, unless custom is set.
func startServer(t testing.TB, custom *v1alpha1.RedisCustom, arguments ...string) *server {
	suite.Need(t, suite.Command(executable(), "Debian's redis-server, or run tools/registries/redis.sh"))
	s := &server{address: loopback.Address(t), folder: t.TempDir(), arguments: arguments, live: map[[2]string]*provider{}}
	if s.settings.Custom = custom; custom == nil {
		s.settings.Dubbo = &v1alpha1.RedisDubbo{SessionSeconds: testSession}
		s.keys, s.rights = "~/dubbo/*", "&/dubbo/* +ping +scan +hgetall +psubscribe +multi +exec +hset +hdel +publish"
	} else {
		s.settings.Database = 3
		s.keys = "%R~svc:*"
		s.rights = "&__redis__:invalidate +ping +select +scan +subscribe +client|id +client|tracking +hgetall +hvals +smembers +zrange +lrange +get"
	}
	s.admin = goredis.NewClient(&goredis.Options{Addr: s.address, DB: int(s.settings.Database), Protocol: 2, ReadTimeout: time.Minute})
	s.start(t)
	ctx, cancel := context.WithCancel(context.Background())
	s.stopRenewals = cancel
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for sleep(ctx, 500*time.Millisecond) {
			s.renew(ctx)
		}
	})
	t.Cleanup(func() {
		cancel()
		renewing.Wait()
		s.admin.Close()
		s.kill()
	})
	return s
}

func executable() string { return cmp.Or(os.Getenv("PENTAD_REDIS"), "redis-server") }

func (s *server) start(t testing.TB) {
	t.Helper()
	host, port, _ := net.SplitHostPort(s.address)
	arguments := []string{"--bind", host, "--port", port, "--dir", s.folder, "--save", "", "--user", testUser, "on", ">" + testPassword, s.keys}
	s.process = exec.Command(executable(), append(append(arguments, strings.Fields(s.rights)...), s.arguments...)...)
	must(t, s.process.Start())
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		socket, err := net.Dial("tcp", s.address)
		if err == nil {
			socket.Close()
			err = s.admin.Ping(context.Background()).Err()
		}
		if err == nil || time.Now().After(deadline) {
			must(t, err)
			return
		}
	}
}

func (s *server) kill() {
	_ = s.process.Process.Kill()
	_ = s.process.Wait()
}

func (s *server) do(t testing.TB, arguments ...any) {
	t.Helper()
	must(t, s.admin.Do(context.Background(), arguments...).Err())
}

func (s *server) Spec() v1alpha1.RegistrySpec {
	return v1alpha1.RegistrySpec{Type: v1alpha1.RegistryRedis, Addresses: []string{s.address}, Redis: s.settings.DeepCopy()}
}

func (s *server) Credentials() registry.Credentials {
	return registry.Credentials{Username: testUser, Password: testPassword}
}

func (s *server) Pace() registry.Pace { return testPace }

func (s *server) Lacks() conformance.Lacks {
	plain := s.settings.Custom != nil && s.settings.Custom.Encoding == v1alpha1.RedisAddress
	return conformance.Lacks{Unhealthy: true, Weights: plain, Draining: plain, Metadata: plain, Origins: plain}
}

func (s *server) Name(short string) string {
	if s.settings.Custom != nil {
		return short
	}
	return dubbotest.Name(short)
}

// key returns the key of an instance.
func (s *server) key(e registry.Entry) string {
	if c := s.settings.Custom; c != nil {
		return strings.NewReplacer("{service}", e.Service, "*", conformance.Address(e.Instance)).Replace(c.Keys)
	}
	return "/dubbo/" + dubbotest.Interface(e.Service) + "/providers"
}

func (s *server) text(e registry.Entry) string {
	c := s.settings.Custom
	if c == nil {
		return dubbotest.URL(e)
	}
	metadata := dubbotest.Metadata(e.Instance)
	if e.State != 0 {
		e.Weight = 0
	}
	switch c.Encoding {
	case v1alpha1.RedisURL:
		query := url.Values{"weight": {fmt.Sprint(e.Weight)}}
		for key, value := range metadata {
			query.Set(key, value)
		}
		return "http://" + conformance.Address(e.Instance) + "/?" + query.Encode()
	case v1alpha1.RedisJSON:
		text, _ := json.Marshal(map[string]any{"host": e.Host, "port": e.Port, "weight": e.Weight, "metadata": metadata})
		return string(text)
	}
	return conformance.Address(e.Instance)
}

// add queues the commands that write an entry. Its time is a deadline.
func (s *server) add(ctx context.Context, pipe goredis.Pipeliner, p *provider, text string) {
	key, deadline := s.key(p.Entry), time.Now().Add(p.skew+time.Minute).UnixMilli()
	switch c := s.settings.Custom; {
	case c == nil, c.Type == v1alpha1.RedisHashFields:
		pipe.HSet(ctx, key, text, strconv.FormatInt(deadline, 10))
	case c.Type == v1alpha1.RedisHashValues:
		pipe.HSet(ctx, key, conformance.Address(p.Instance), text)
	case c.Type == v1alpha1.RedisSet:
		pipe.SAdd(ctx, key, text)
	case c.Type == v1alpha1.RedisSortedSet:
		pipe.ZAdd(ctx, key, goredis.Z{Member: text, Score: float64(deadline)})
	case c.Type == v1alpha1.RedisList:
		pipe.RPush(ctx, key, text)
	default:
		pipe.Set(ctx, key, text, 0)
	}
}

func (s *server) remove(ctx context.Context, pipe goredis.Pipeliner, p *provider) {
	key, text := s.key(p.Entry), s.text(p.Entry)
	switch c := s.settings.Custom; {
	case c == nil, c.Type == v1alpha1.RedisHashFields:
		pipe.HDel(ctx, key, text)
	case c.Type == v1alpha1.RedisHashValues:
		pipe.HDel(ctx, key, conformance.Address(p.Instance))
	case c.Type == v1alpha1.RedisSet:
		pipe.SRem(ctx, key, text)
	case c.Type == v1alpha1.RedisSortedSet:
		pipe.ZRem(ctx, key, text)
	case c.Type == v1alpha1.RedisList:
		pipe.LRem(ctx, key, 0, text)
	default:
		pipe.Del(ctx, key)
	}
}

// write runs commands in one transaction. With Dubbo's layout, it then publishes a message about a service.
func (s *server) write(t testing.TB, service, message string, queue func(context.Context, goredis.Pipeliner)) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx, pipe := context.Background(), s.admin.TxPipeline()
	queue(ctx, pipe)
	_, err := pipe.Exec(ctx)
	must(t, err)
	if s.settings.Custom == nil {
		s.do(t, "publish", s.key(registry.Entry{Service: service}), message)
	}
}

func (s *server) renew(ctx context.Context) {
	if c := s.settings.Custom; c != nil && c.Expiry == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	pipe := s.admin.Pipeline()
	for _, p := range s.live {
		s.add(ctx, pipe, p, s.text(p.Entry))
	}
	_, _ = pipe.Exec(ctx) // the next renewal tries again
}

func (s *server) Register(t testing.TB, service string, instances ...registry.Instance) {
	t.Helper()
	s.registerSkewed(t, 0, service, instances...)
}

func (s *server) registerSkewed(t testing.TB, skew time.Duration, service string, instances ...registry.Instance) {
	t.Helper()
	s.write(t, service, registered, func(ctx context.Context, pipe goredis.Pipeliner) {
		for _, instance := range instances {
			id := [2]string{service, conformance.Address(instance)}
			if old := s.live[id]; old != nil {
				s.remove(ctx, pipe, old)
			}
			p := &provider{Entry: registry.Entry{Service: service, Instance: instance}, skew: skew}
			s.live[id] = p
			s.add(ctx, pipe, p, s.text(p.Entry))
		}
	})
}

func (s *server) Deregister(t testing.TB, service string, instances ...registry.Instance) {
	t.Helper()
	s.write(t, service, unregistered, func(ctx context.Context, pipe goredis.Pipeliner) {
		for _, instance := range instances {
			id := [2]string{service, conformance.Address(instance)}
			s.remove(ctx, pipe, s.live[id])
			delete(s.live, id)
		}
	})
}

// crash ends the renewals of an instance, and leaves its entry.
func (s *server) crash(service string, instance registry.Instance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.live, [2]string{service, conformance.Address(instance)})
}

func (s *server) RegisterUndecodable(t testing.TB, service string) {
	t.Helper()
	text := "\xac\xed\x00\x05" // an object that Java has serialized
	if s.settings.Custom == nil {
		text = dubbotest.BadURL(service)
	}
	s.write(t, service, registered, func(ctx context.Context, pipe goredis.Pipeliner) {
		s.add(ctx, pipe, &provider{Entry: registry.Entry{Service: service}}, text)
	})
}

func (s *server) Instances(t testing.TB, service string) []registry.Instance {
	t.Helper()
	urls, err := s.admin.HKeys(context.Background(), s.key(registry.Entry{Service: service})).Result()
	must(t, err)
	return dubbotest.Instances(t, service, urls)
}

func (s *server) Restart(t testing.TB, empty bool) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if empty {
		clear(s.live)
		must(t, os.RemoveAll(filepath.Join(s.folder, "dump.rdb")))
	} else {
		s.do(t, "save")
	}
	s.kill()
	s.start(t)
}

// Revoke leaves the right to scan, so Redis still lists the keys.
func (s *server) Revoke(t testing.TB) func() {
	s.do(t, "acl", "setuser", testUser, "resetkeys")
	return func() { s.do(t, "acl", "setuser", testUser, s.keys) }
}
