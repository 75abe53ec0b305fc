//go:build e2e && linux

package entries

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/bind"
	"pentad.dev/pentad/federation/entry"
	"pentad.dev/pentad/federation/feed"
)

func at(o entry.Order, servers ...*bind.Server) entry.Order {
	o.Spec.ExternalDNS, o.Spec.DNS = "", &v1alpha1.EntryDNS{Zone: bind.Zone, Key: bind.Key}
	for _, s := range servers {
		o.Spec.DNS.Servers = append(o.Spec.DNS.Servers, s.Address)
	}
	return o
}

func keyOf(t *testing.T, s *bind.Server) *key {
	k, err := (&settings{Keys: map[string]string{bind.Key: s.KeyFile}}).key(bind.Key)
	check(t, err)
	return &k
}

// zoneRecords has a name to take over, and three that belong to others.
const zoneRecords = `shop A 192.0.2.1
alias CNAME ns
theirs AAAA 2001:db8::99
_pentad.rival TXT "pentad-estate=other,token=1"
* CNAME ns`

// checkDriver runs the cases that both drivers must pass, in a zone with zoneRecords.
func checkDriver(t *testing.T, s *bind.Server, write func(entry.Order) entry.Outcome) {
	stop := spawn(t.Context(), func(ctx context.Context) {
		for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
			if got, err := s.Lookup(shop); !slices.Contains(got, one) && !slices.Contains(got, two) {
				t.Errorf("a client got %v, %v during a change", got, err)
			}
		}
	})
	defer stop()
	for i, answer := range [][]string{{two}, {one, two, six}, {one, six}, {two}, {one}} {
		wantOutcome(t, write(order(uint64(i+1), answer...)), entry.Written, strings.Join(answer, ", "))
		s.Await(t, shop, answer...)
	}
	for i, c := range [][2]string{{"alias", "is a CNAME for"}, {"theirs", "somebody else wrote"}, {"rival", "another estate"}} {
		o := order(uint64(10+i), []string{two, one}[i%2])
		o.Spec.Names = []string{c[0] + ".example.com", shop}
		before, err := s.Lookup(o.Spec.Names[0])
		check(t, err)
		if wantOutcome(t, write(o), entry.NameTaken, c[1]).Due {
			t.Errorf("%s: another write is due", c[0])
		}
		s.Await(t, o.Spec.Names[0], before...)
		s.Await(t, shop, o.Answer...)
	}
	o := order(20, one)
	o.Spec.Names, o.Spec.Addresses, o.Spec.TTL.Duration = []string{shop, "under-wildcard.example.com", "example.com"}, o.Spec.Addresses[:1], time.Minute
	wantOutcome(t, write(o), entry.Written, one)
	for _, name := range o.Spec.Names {
		s.Await(t, name, one)
	}
}

func TestBINDGetsAnswersAndKeepsTheRecordsOfOthers(t *testing.T) {
	s := bind.Start(t, bind.Options{Records: zoneRecords})
	checkDriver(t, s, func(o entry.Order) entry.Outcome {
		return runner(s.EntriesFile).sync(t.Context(), at(o, s), true, time.Now())
	})
}

func TestBINDsWildcardsAreToldFromUnlistedRecords(t *testing.T) {
	s := bind.Start(t, bind.Options{Records: zoneRecords})
	for name, want := range map[string]entry.Reason{
		shop:                 entry.NameTaken,
		"theirs.example.com": entry.NameTaken,
		"alias.example.com":  entry.NameTaken, // it has the wildcard's target
		"free.example.com":   entry.Written,
		"a.b.example.com":    entry.Written,
		"example.com":        entry.Written,
	} {
		t.Run(name, func(t *testing.T) {
			_, r := newCloud(t)
			resolveAt(r, s.Address)
			o := order(1, one)
			o.Spec.Names = []string{name}
			wantOutcome(t, r.sync(t.Context(), o, true, time.Now()), want, "")
		})
	}
}

func TestBINDTakesTheLargestEntry(t *testing.T) {
	s := bind.Start(t, bind.Options{})
	o := at(order(1), s)
	for i := range v1alpha1.MaxEntryAddresses {
		o.Answer = append(o.Answer, fmt.Sprint("2001:db8::", 10+i))
	}
	for i := range v1alpha1.MaxEntryNames - 1 {
		o.Spec.Names = append(o.Spec.Names, strings.Repeat(fmt.Sprintf("%057d.", i), 4)+bind.Zone)
	}
	wantOutcome(t, runner(s.EntriesFile).sync(t.Context(), o, true, time.Now()), entry.Written, "")
}

func TestBINDRefusesAFormerWriter(t *testing.T) {
	s := bind.Start(t, bind.Options{})
	r := runner(s.EntriesFile)
	conn, err := net.Dial("tcp", s.Address)
	check(t, err)
	defer conn.Close()
	for _, token := range []uint64{1, 3} { // without and with a TXT record
		late := &nameServer{job: job{Order: at(order(token, one), s), owner: markerText + r.Estate}, conn: conn, key: keyOf(t, s)}
		held, err := late.read(t.Context())
		check(t, err)
		wantOutcome(t, r.sync(t.Context(), at(order(token+1, two), s), true, time.Now()), entry.Written, two)
		if _, err := late.exchange(t.Context(), late.replacement(held)); !errors.Is(err, errChanged) {
			t.Errorf("a delayed update: got %v, want a refusal", err)
		}
		wantOutcome(t, r.sync(t.Context(), late.Order, true, time.Now()), entry.Differs, "later token")
		s.Await(t, shop, two)
	}
}

func TestBINDShowsAWrongKeyBeforeAnyWrite(t *testing.T) {
	s := bind.Start(t, bind.Options{Records: "sub NS ns", Grants: `grant shop-dns name shop.example.com. A AAAA;
		grant shop-dns name _pentad.shop.example.com. TXT; grant shop-dns subdomain sub.example.com. ANY;`})
	with := func(key string) string { return file(t, "allow: [127.0.0.1/32]\nkeys: {shop-dns: "+file(t, key)+"}") }
	for _, c := range []struct{ file, zone, name, want string }{
		{with(goodKey), bind.Zone, shop, "refuses the key shop-dns (BADKEY)"},
		{with(strings.Replace(goodKey, `"k"`, bind.Key, 1)), bind.Zone, shop, "refuses the key shop-dns (BADSIG)"},
		{s.EntriesFile, bind.Zone, "www.example.com", "grant the key"},
		{s.EntriesFile, shop, shop, "doesn't have the zone"},
		{s.EntriesFile, bind.Zone, "a.sub.example.com", "doesn't delegate"},
		{file(t, "keys: {shop-dns: "+s.KeyFile+"}"), bind.Zone, shop, "to allow"},
	} {
		o := at(order(1, one), s)
		o.Spec.DNS.Zone, o.Spec.Names = c.zone, []string{c.name}
		if wantOutcome(t, runner(c.file).sync(t.Context(), o, false, time.Now()), entry.Unconfirmed, c.want).Access {
			t.Errorf("%s: the agent claims access", c.want)
		}
	}
	wantOutcome(t, runner(s.EntriesFile).sync(t.Context(), at(order(1, one, six), s), true, time.Now()), entry.Written, six)
}

func TestBINDGetsTheOtherNamesIfOneHasNoGrant(t *testing.T) {
	s := bind.Start(t, bind.Options{Grants: "grant shop-dns subdomain shop.example.com. ANY;"})
	o := at(order(1, one), s)
	o.Spec.Names = []string{"www.example.com", shop}
	taken := wantOutcome(t, runner(s.EntriesFile).sync(t.Context(), o, true, time.Now()), entry.NameTaken, "may not change www.example.com")
	if !taken.Access || taken.Due {
		t.Errorf("got %+v, want access, and no further write", taken)
	}
	s.Await(t, shop, one)
	o.Spec.Names[1] = "api.example.com"
	if wantOutcome(t, runner(s.EntriesFile).sync(t.Context(), o, true, time.Now()), entry.Unconfirmed, "grant the key").Access {
		t.Error("the agent claims access without any grant")
	}
}

func TestBINDSecondariesMustHaveTheAnswerToo(t *testing.T) {
	primary := bind.Start(t, bind.Options{Records: "* A 192.0.2.99"})
	secondary := bind.Start(t, bind.Options{Primary: primary})
	r, o := runner(primary.EntriesFile), at(order(1, one), secondary, primary)
	if wantOutcome(t, r.sync(t.Context(), o, true, time.Now()), entry.Differs, "the primary notifies it").Due {
		t.Error("another write is due, although only the secondary lags")
	}
	check(t, secondary.Notify())
	secondary.Await(t, shop, one)
	wantOutcome(t, r.sync(t.Context(), o, false, time.Now()), entry.Written, one)
	secondary.Stop()
	got := wantOutcome(t, r.sync(t.Context(), at(order(2, two), secondary, primary), true, time.Now()),
		entry.Unconfirmed, secondary.Address+": connect: connection refused")
	primary.Await(t, shop, two)
	if !slices.Equal(got.Silent, []string{secondary.Address}) || !slices.Equal(got.Primaries, []string{primary.Address}) {
		t.Errorf("got %+v, want a silent secondary and one primary", got)
	}
	if got := r.sync(t.Context(), at(order(3, one), secondary, primary), false, time.Now()); got.Silent != nil {
		t.Errorf("got %+v, although the primary lacks the answer too", got)
	}
}

func TestBINDIsWrittenOnlyForATokenThatHasJustChanged(t *testing.T) {
	s := bind.Start(t, bind.Options{})
	r, reports := runner(s.EntriesFile), make(chan []byte, 1000)
	r.Report = func(_ string, report []byte) error { reports <- report; return nil }
	r.Read = func(_ context.Context, take func(feed.Batch)) {
		for i, want := range []entry.Reason{entry.Differs, entry.Differs, entry.Written} {
			o := at(order(uint64(i+1), one), s)
			o.Writer = []string{"a", "b", "a"}[i]
			value, err := json.Marshal(o)
			check(t, err)
			take(feed.Batch{Records: []*feed.Record{{Kind: entry.KindOrder, Key: "shop", Value: value}}})
			var report entry.Report
			for report.DNS.Token != o.Token {
				check(t, json.Unmarshal(<-reports, &report))
			}
			wantOutcome(t, report.DNS, want, one)
		}
		take(feed.Batch{Reset: true})
		for report := range reports {
			if report == nil {
				break
			}
		}
	}
	r.Run(t.Context())
	s.Await(t, shop, one) // the records outlive the Entry
}
