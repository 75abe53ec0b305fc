package primary

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
)

func TestConnectionsFollowASwitchoverWithoutARelay(t *testing.T) {
	e := newEstate(t)
	f, _ := e.forwarder()
	old := e.connect().gets("a")
	old.works()
	e.relay.Stop()
	e.a.set(closed(2))
	old.gets("")
	waits := e.connect()
	e.eventually("the connection waits", func() bool { return f.Status().Connections == 1 })
	e.b.set(open(2))
	waits.gets("b").works()
	if got := testutil.ToFloat64(f.metrics.cut); got != 1 {
		t.Errorf("got %v cut connections, want 1", got)
	}
}

func TestAnOldPrimaryThatIsStillOpenLosesItsConnections(t *testing.T) {
	e := newEstate(t)
	e.forwarder()
	old := e.connect().gets("a")
	e.b.set(closed(2))
	old.gets("")
	e.b.set(open(2))
	e.connect().gets("b")
}

func TestConnectionsStayWhileThePrimarysKeeperIsSilent(t *testing.T) {
	e := newEstate(t)
	f, _ := e.forwarder()
	c := e.connect().gets("a")
	e.a.stopKeeper()
	e.eventually("the status shows the keeper", func() bool { return f.Status().Members[0].Problem != "" })
	c.works()
	e.connect().gets("a")
}

func TestARestartWithoutARelayFindsThePrimary(t *testing.T) {
	e := newEstate(t)
	_, stop := e.forwarder()
	e.connect().gets("a")
	stop()
	e.relay.Stop()
	e.b.set(open(2)) // a is still open
	f, stop := e.forwarder()
	e.must(f.Ready())
	e.connect().gets("b")
	stop()

	// Now only the old primary's keeper answers.
	e.b.stopKeeper()
	e.forwarder()
	e.connect().gets("b")
}

func TestADamagedFileIsReplacedByTheRelaysAnswer(t *testing.T) {
	e := newEstate(t)
	path := filepath.Join(e.cfg.Folder, "store-orders.json")
	e.must(os.WriteFile(path, []byte(`{"members":[{"name":"a"}],"token":"9"}`), 0o600))
	_, stop := e.forwarder()
	e.connect().gets("a")
	stop()
	if got, err := load(path); err != nil || got.Primary != "a" || got.Token != 1 {
		t.Errorf("the file has %+v (%v)", got, err)
	}
}

func TestANewMemberCanBecomeThePrimary(t *testing.T) {
	e := newEstate(t)
	f, _ := e.forwarder()
	kept := e.connect().gets("a")
	c := e.newSite("c")
	e.declare(e.a, c)
	e.eventually("the members change", func() bool { return f.Status().Members[1].Center == "c" })
	kept.works()
	c.set(open(2))
	kept.gets("")
	e.connect().gets("c")
}

func TestARelayWithAnOlderIntentIsIgnored(t *testing.T) {
	e := newEstate(t)
	f, _ := e.forwarder()
	e.connect().gets("a")
	newest := feed.Position{Incarnation: 1, Seq: 99}
	if _, _, err := f.ask(t.Context(), &newest); err == nil || !strings.Contains(err.Error(), "older intent") {
		t.Errorf("got %v", err)
	}
}

func TestAStoreThatIsNotDeclaredIsNamed(t *testing.T) {
	e := newEstate(t)
	_, err := e.intent.Commit(feed.Change{Kind: v1alpha1.KindStore, Key: "orders"})
	e.must(err)
	f, _ := e.forwarder()
	e.eventually("the relay has answered", func() bool { return strings.Contains(f.Ready().Error(), `the Store "orders" is not declared`) })
	e.declare(e.a, e.b)
	e.connect().gets("a")
}

func TestAKeeperWithAnotherMembersCertificateIsIgnored(t *testing.T) {
	e := newEstate(t)
	e.b.stopKeeper()
	e.b.set(open(9))
	e.startKeeper(e.b, "a")
	e.forwarder()
	e.connect().gets("a")
}

func TestAConnectionWaitsWhileThePrimaryRestarts(t *testing.T) {
	e := newEstate(t)
	e.a.stopDatabase()
	f, _ := e.forwarder()
	c := e.connect()
	e.eventually("the connection waits", func() bool { s := f.Status(); return s.Connections == 1 && s.Primary == "a" })
	e.startDatabase(e.a)
	c.gets("a")
}

func TestAConnectionIsClosedIfNoMemberOpens(t *testing.T) {
	e := newEstate(t)
	e.a.set(closed(1))
	e.cfg.Store.Wait.Duration = 20 * time.Millisecond
	f, _ := e.forwarder()
	e.connect().gets("")
	if got := testutil.ToFloat64(f.metrics.noPrimary); got != 1 {
		t.Errorf("got %v connections without a primary, want 1", got)
	}

	e.eventually("the failure is known", f.Unreachable)
	e.a.set(open(2))
	e.eventually("the primary is known", f.HasPrimary)
	e.eventually("a connection has ended the failure", func() bool { e.connect(); return !f.Unreachable() })
}

func TestConnectionsAboveTheLimitAreClosed(t *testing.T) {
	e := newEstate(t)
	e.cfg.Store.MaxConnections = 1
	f, _ := e.forwarder()
	first := e.connect().gets("a")
	e.connect().gets("")
	first.works()
	e.must(first.Close())
	e.eventually("the connection has ended", func() bool { return f.Status().Connections == 0 })
	e.connect().gets("a")
}

func TestAClientThatHasFinishedSendingGetsTheWholeAnswer(t *testing.T) {
	e := newEstate(t)
	e.forwarder()
	c, want := e.connect().gets("a"), bytes.Repeat([]byte("0123456789"), 400_000)
	go func() {
		_, _ = c.Write(want)
		_ = c.CloseWrite()
	}()
	if got, err := io.ReadAll(c.lines); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %d bytes (%v), want %d", len(got), err, len(want))
	}
}

// BenchmarkRoundTrip compares a round trip through the Forwarder with a direct one over loopback.
func BenchmarkRoundTrip(b *testing.B) {
	e := newEstate(b)
	e.forwarder()
	clients := []*client{e.connectTo(e.a.Address).gets("a"), e.connect().gets("a")}
	var took [2]time.Duration
	for b.Loop() {
		for i, c := range clients {
			began := time.Now()
			c.works()
			took[i] += time.Since(began)
		}
	}
	b.ReportMetric(float64(took[1].Microseconds())/float64(b.N), "µs/forwarded")
	b.ReportMetric(float64(took[1])/float64(took[0]), "x-direct")
}

func TestThePortOfAShadowLeadsOnlyToTheDeclaredServer(t *testing.T) {
	e := newEstate(t)
	e.cfg.Store.Shadow = true
	e.must(Validate([]Store{e.cfg.Store, {Name: "orders", Listen: "127.0.0.1:1"}}))
	f, _ := e.forwarder()
	declare := func(shadow *v1alpha1.StoreShadow) {
		e.shadow = shadow
		e.declare(e.a, e.b)
	}
	c := e.connect()
	e.eventually("the status names the cause", func() bool { return strings.Contains(f.Status().Problem, "spec.shadow") })
	e.must(f.Ready())
	declare(&v1alpha1.StoreShadow{Address: e.newSite("own").Address})
	c.gets("own").works()
	declare(&v1alpha1.StoreShadow{Database: "orders_shadow"})
	c.gets("")
	c = e.connect().gets("a")
	e.a.set(closed(2))
	e.b.set(open(2))
	c.gets("")
	c = e.connect().gets("b")
	declare(nil)
	c.gets("")
}

func TestAStoreWithAWebhookIsKnownToHaveNoAddresses(t *testing.T) {
	e := newEstate(t)
	value := []byte(`{"spec": {"members": [{"center": "a", "webhook": {"url": "http://a.example"}}]}}`)
	_, err := e.intent.Commit(feed.Change{Kind: "Store", Key: "orders", Value: value})
	e.must(err)

	f, _ := e.forwarder()
	e.eventually("the relay has said so", f.Addressless)

	e.declare(e.a, e.b)
	e.eventually("the store has addresses", func() bool { return !f.Addressless() && f.HasPrimary() })
}
