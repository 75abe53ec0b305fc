package store

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/clitest"
	"pentad.dev/pentad/crds/answers"
)

// afterADisaster is a store whose old primary is back, and makes a new copy.
func afterADisaster() answers.Store {
	const ms = time.Millisecond
	at, pause := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC), 2*time.Second
	return answers.Store{
		Name: "accounts", Driver: "postgres", Replication: "Asynchronous", State: "Open", Primary: "sh-a", Token: "42", Light: answers.Red,
		Members: []answers.StoreMember{
			{Center: "hz-a", Cluster: "hz-a-vm", Role: "Standby", State: "Down", Light: answers.Red, Doing: "copy: 120 of 800 MB"},
			{Center: "sh-a", Cluster: "sh-a-vm", Role: "Primary", State: "Open", Version: "15", Light: answers.Green},
			{Center: "sz-a", Cluster: "sz-a-vm", Role: "Standby", State: "Closed", Version: "15", Light: answers.Green, Lag: 20 * ms, LagBytes: 96},
		},
		Checks: []answers.StoreCheck{
			{Member: "hz-a", Name: "server", Light: answers.Red, Finding: "it doesn't\x1b answer", Remedy: "start it"},
			{Name: "drill", Light: answers.Green, Finding: "it moved today"},
		},
		Moves: []answers.StoreMove{{
			Store: "accounts", Switchover: "flood", Mode: "Disaster", Phase: "Done", From: "hz-a", To: "sh-a", Time: at, WithoutWrites: &pause,
			Parts: []answers.StorePart{
				{Member: "hz-a", Step: "Fence", Name: "restart", Took: 900 * ms}, {Member: "sh-a", Step: "Fence", Name: "detach", Took: 200 * ms},
				{Member: "sh-a", Step: "Open", Name: "promote", Took: 700 * ms}, {Member: "sh-a", Step: "Open", Name: "token", Took: 100 * ms},
				{Member: "sz-a", Step: "Follow", Name: "reload", Took: 50 * ms},
			},
			Loss: &answers.StoreLoss{Member: "hz-a", Transactions: 318, Bytes: 81920, First: at, Last: at.Add(300 * ms), Saved: "/var/lib/lost/7"},
		}},
	}
}

func TestAStoreIsShownWithItsChecksAndAPictureOfItsLastMove(t *testing.T) {
	const want = `accounts: postgres, Asynchronous, Open, primary sh-a, token 42

MEMBER  CLUSTER  ROLE     STATE   VERSION  LAG              PRECHECK  DOING
hz-a    hz-a-vm  Standby  Down                              Red       copy: 120 of 800 MB
sh-a    sh-a-vm  Primary  Open    15                        Green
sz-a    sz-a-vm  Standby  Closed  15       20ms (96 bytes)  Green

precheck: Red
  Red     hz-a   server  it doesn't� answer
                         -> start it
  Green   store  drill   it moved today

switchover flood (Disaster, Done), hz-a -> sh-a, 2030-01-02T03:04:05Z
  without writes       2s  ##############################  from the database's log
  Fence   hz-a      900ms                                  restart 900ms
  Fence   sh-a      200ms  ###                             detach 200ms
  Open    sh-a      800ms  ############                    promote 700ms, token 100ms
  Follow  sz-a       50ms                                  reload 50ms
  other                1s  ###############                 before and between the steps
  lost: 318 transactions (81920 bytes), committed from 03:04:05.000 to 03:04:05.300 UTC; saved at hz-a in /var/lib/lost/7
`
	var got bytes.Buffer
	if writeStore(&got, &answers.OneStore{Store: afterADisaster()}); got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", got.String(), want)
	}
}

func TestAnOpenStoreWithAClosedPrimarySaysThatItTakesNoWrites(t *testing.T) {
	s := afterADisaster()
	s.Members[1].State = answers.MemberClosed
	var got bytes.Buffer
	writeStore(&got, &answers.OneStore{Store: s})
	clitest.Demand(t, got.String(), "NO WRITES: the primary should be open, but it is Closed")
}

func TestTheListOfStoresNamesTheFirstRedCheck(t *testing.T) {
	var got bytes.Buffer
	writeStoreList(&got, &answers.Stores{Stores: []answers.Store{afterADisaster(), {Name: "old", Driver: "webhook"}, {Name: "reports", Driver: "patroni"}}})
	clitest.Demand(t, strings.Join(strings.Fields(got.String()), " "),
		"accounts postgres Asynchronous sh-a Open 2/3 20ms Red", "old webhook none", "patroni (no fence)", "accounts, hz-a server: it doesn't")
}

func TestALossIsCountedEstimatedOrUnknown(t *testing.T) {
	for want, m := range map[string]answers.StoreMove{
		"lost: nothing, as hz-a has checked":                            {Loss: &answers.StoreLoss{Member: "hz-a", Compared: true}},
		"lost: unknown: the Switchover's status records no loss":        {Loss: &answers.StoreLoss{Member: "hz-a"}},
		"lost: unknown: log ended":                                      {Loss: &answers.StoreLoss{Uncounted: "log ended"}},
		"an estimate until hz-a is back: the writes of 300ms (9 bytes)": {From: "hz-a", Estimate: &answers.StoreLag{Age: 300 * time.Millisecond, Bytes: 9}},
		"lost: unknown until hz-a is back":                              {From: "hz-a", LossUnknown: true},
		"removed at sz-a when it followed: 1 transaction (8 bytes)":     {OtherLosses: []answers.StoreLoss{{Member: "sz-a", Transactions: 1, Bytes: 8}}},
	} {
		var got bytes.Buffer
		writeMove(&got, m)
		clitest.Demand(t, got.String(), "without writes: not measured", want)
	}
}

func TestThePrecheckOfManyStoresShowsOnlyProblems(t *testing.T) {
	var all []answers.StorePrecheck
	for i := range 100 {
		all = append(all, answers.StorePrecheck{Store: fmt.Sprint("db", i), Light: answers.Green, Checks: []answers.StoreCheck{
			{Member: "hz-a", Name: "sessions", Light: answers.Green, Finding: "a fence would end 7 sessions"}, {Name: "disk", Light: answers.Green},
		}})
	}
	var one, many bytes.Buffer
	WritePrecheck(&one, all[:1])
	clitest.Demand(t, one.String(), "precheck of store db0: Green", "a fence would end 7 sessions", "1 more check is green")
	all[7].Light, all[7].Checks = answers.Red, afterADisaster().Checks
	WritePrecheck(&many, all)
	clitest.Demand(t, many.String(), "precheck of store db7: Red", "-> start it", "all checks of 99 stores are green")
	if lines := strings.Count(many.String(), "\n"); lines > 10 {
		t.Errorf("the precheck has %d lines", lines)
	}
}
