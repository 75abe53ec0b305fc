package httpapi

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"pentad.dev/pentad/agents/instances"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/peeruser"
)

const (
	// requestRate and requestBurst limit the requests of one caller, in a second and at once.
	requestRate, requestBurst = 500, 2000
	// maxWaitersPerCaller and maxWaiters limit the lookups that wait for a change.
	maxWaitersPerCaller, maxWaiters = 1000, 4000
	// maxConnections limits all TLS connections together. At the Unix socket, it applies to each user.
	maxConnections = 5000
	// maxRefused limits the connections of all users that may not use the socket. Further ones are closed without a reason.
	maxRefused = 16
	// keepCallers is the number of callers from which the budgets of idle ones are forgotten.
	keepCallers = 1000
)

// caller is the sender of a request.
type caller struct {
	name instances.Caller
	// remote is the address from which it has connected. It is zero at the socket.
	remote netip.Addr
}

// identify returns the sender of a request, or the reason why it is refused. It checks a certificate for each request, because the
// certificate may expire or be revoked while its connection is open.
func (s *Server) identify(r *http.Request) (caller, error) {
	if user, ok := r.Context().Value(userKey{}).(uint32); ok {
		if !slices.Contains(s.users, user) {
			return caller{}, fmt.Errorf("user %d may not use this socket: add the number to http.users in the agent's configuration", user)
		}
		return caller{name: instances.User(user)}, nil
	}
	if r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
		return caller{}, identity.ErrNoIdentity
	}
	cert := r.TLS.PeerCertificates[0]
	if time.Now().After(cert.NotAfter) {
		return caller{}, fmt.Errorf("the certificate expired at %s: connect again with a new one", cert.NotAfter.UTC().Format(time.RFC3339))
	}
	id, err := identity.FromCertificate(cert)
	remote, wrongAddress := netip.ParseAddrPort(r.RemoteAddr)
	if err := errors.Join(err, wrongAddress, s.cfg.Identity.Register().Refusal(cert)); err != nil {
		return caller{}, err
	}
	return caller{name: instances.Workload(id.Name), remote: remote.Addr().Unmap()}, nil // the handshake accepts only workloads
}

// userKey is the key of the caller's user in the context of a request at the socket.
type userKey struct{}

// userListener accepts connections at a Unix socket, and limits them for each user. So one user can't lock the others out.
type userListener struct {
	net.Listener
	users []uint32

	mu sync.Mutex
	// open counts the connections by user. All users that are refused count as "".
	open map[string]int
}

// userConn is a connection whose user is known.
type userConn struct {
	net.Conn
	user    uint32
	release func()
}

// Accept implements net.Listener.
func (l *userListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		user, err := peeruser.Of(conn)
		account, limit := "", maxRefused
		if slices.Contains(l.users, user) {
			account, limit = strconv.FormatUint(uint64(user), 10), maxConnections
		}
		release := sync.OnceFunc(func() { l.count(account, -1) })
		if l.count(account, 1) <= limit && err == nil {
			return &userConn{Conn: conn, user: user, release: release}, nil
		}
		release()
		_ = conn.Close()
	}
}

func (l *userListener) count(account string, change int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[account] += change
	return l.open[account]
}

// Close implements net.Conn.
func (c *userConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// budgets limits the rate of each caller's requests.
type budgets struct {
	mu      sync.Mutex
	callers map[instances.Caller]*rate.Limiter
	// kept is the number of callers that remained after the last cleanup.
	kept int
}

// allow reports whether a caller may make a request now.
func (b *budgets) allow(name instances.Caller, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	budget := b.callers[name]
	if budget == nil {
		if len(b.callers) >= max(keepCallers, 2*b.kept) {
			b.forgetIdle(now)
		}
		budget = rate.NewLimiter(requestRate, requestBurst)
		b.callers[name] = budget
	}
	return budget.AllowN(now, 1)
}

func (b *budgets) forgetIdle(now time.Time) {
	for name, budget := range b.callers {
		if budget.TokensAt(now) >= requestBurst {
			delete(b.callers, name)
		}
	}
	b.kept = len(b.callers)
}
