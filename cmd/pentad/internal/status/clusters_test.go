package status

import (
	"errors"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/server"
)

func TestStatusSaysWhoIsLiveSilentAndExpired(t *testing.T) {
	at := func(clusters ...server.ClusterStatus) page { return page{server: &server.Status{Clusters: clusters}} }
	var out strings.Builder
	writeClusters(&out, []page{
		at(server.ClusterStatus{Name: "a", Heard: true, Age: time.Second}, server.ClusterStatus{Name: "b"},
			server.ClusterStatus{Name: "c", Heard: true, Age: time.Hour}),
		at(server.ClusterStatus{Name: "a", Heard: true, Age: time.Minute}, server.ClusterStatus{Name: "b"},
			server.ClusterStatus{Name: "c", Heard: true, Age: 2 * time.Hour, Expired: true}),
		{name: "gone", err: errors.New("no answer")},
	})
	want := "\nCLUSTER\tLIVENESS\tHEARD BY\tLAST HEARD\na\tlive\t1/2\t1s ago\nb\tsilent\t0/2\tnever\nc\texpired\t0/2\t1h0m0s ago\n"
	if out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
	out.Reset()
	if writeClusters(&out, nil); out.Len() > 0 {
		t.Errorf("without a server: %q", out.String())
	}
}

func TestStatusSaysThatWithdrawalsAreHeldBack(t *testing.T) {
	at := func(name, state string, held *server.Held) page {
		return page{server: &server.Status{Name: name, Raft: consensus.Status{State: state}, Held: held}}
	}
	var out strings.Builder
	writeNotices(&out, []page{
		at("hz-a", "follower", &server.Held{Reason: "Stopped", Message: "cluster a is kept"}),
		at("hz-b", "leader", &server.Held{Reason: "TooMany", Message: "clusters a and b are kept"}), {name: "gone", err: errors.New("no answer")},
	})
	if want := "\nwithdrawals are held back (TooMany), according to server hz-b:\n  - clusters a and b are kept\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
	out.Reset()
	if writeNotices(&out, []page{at("hz-a", "leader", nil)}); out.Len() > 0 {
		t.Errorf("when nothing is held: %q", out.String())
	}
}

func TestStatusSaysWhatAgentsCannotDo(t *testing.T) {
	at := func(age time.Duration, failures ...string) page {
		return page{server: &server.Status{Clusters: []server.ClusterStatus{{Name: "a", Heard: true, Age: age, Failures: failures}}}}
	}
	var out strings.Builder
	writeNotices(&out, []page{at(time.Minute, "source static: old news"), at(time.Second, "source static: line 3 is wrong"),
		{name: "gone", err: errors.New("no answer")}})
	if want := "\nfailures that agents report:\n  - cluster a: source static: line 3 is wrong\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
	out.Reset()
	if writeNotices(&out, []page{at(time.Second)}); out.Len() > 0 {
		t.Errorf("when all works: %q", out.String())
	}
}

func TestStatusSaysWhichClustersHaveNotJoined(t *testing.T) {
	at := func(clusters ...server.ClusterStatus) page { return page{server: &server.Status{Clusters: clusters}} }
	var out strings.Builder
	writeNotices(&out, []page{
		at(server.ClusterStatus{Name: "k1", NotJoined: "its token is unused"}, server.ClusterStatus{Name: "k2", NotJoined: "its token is unused"}),
		at(server.ClusterStatus{Name: "k1", NotJoined: "its token is unused"}, server.ClusterStatus{Name: "k2", Heard: true}),
		{name: "gone", err: errors.New("no answer")},
	})
	if want := "\nclusters that have not joined:\n  - k1: its token is unused\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
	out.Reset()
	if writeNotices(&out, []page{at(server.ClusterStatus{Name: "k1", Heard: true})}); out.Len() > 0 {
		t.Errorf("when all have: %q", out.String())
	}
}

func TestStatusSaysWhatClustersMayNotPublish(t *testing.T) {
	refused := catalog.Refused{Services: 1, Names: []string{"payments.bank"}}
	at := func(refused catalog.Refused) page {
		return page{server: &server.Status{Clusters: []server.ClusterStatus{{Name: "a", Heard: true, Refused: refused}}}}
	}
	var out strings.Builder
	writeNotices(&out, []page{at(refused)})
	want := "\nclusters publish what spec.allow of their Cluster lacks:\n" +
		"  - cluster a: 1 service is left out, outside of spec.allow.namespaces: payments.bank\n"
	if out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
	out.Reset()
	if writeNotices(&out, []page{at(catalog.Refused{})}); out.Len() > 0 {
		t.Errorf("when all is allowed: %q", out.String())
	}
}
