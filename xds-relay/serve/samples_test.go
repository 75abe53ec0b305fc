package serve

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/xds-relay/internal/sample"
)

// Streams read their seat only when they subscribe or are marked, so a missing mark shows as uneven coverage.
func TestTheStreamsOfEachIdentityFillWholeGroups(t *testing.T) {
	locality := &endpointv3.LocalityLbEndpoints{LbEndpoints: make([]*endpointv3.LbEndpoint, 300)}
	packed, _ := anypb.New(&endpointv3.ClusterLoadAssignment{Endpoints: []*endpointv3.LocalityLbEndpoints{locality}})
	body, _ := proto.Marshal(packed)
	table, random := newTable(View{}, faults{}), rand.New(rand.NewPCG(1, 2))
	put := func(value []byte) {
		table.apply(feed.Batch{Records: []*feed.Record{{Kind: EndpointType, Key: "a", Value: value}}}, time.Now())
	}
	put(sample.Mark(body, sample.Limits{Wanted: 100, Bytes: 1 << 20}))
	var streams []*inbox
	for i := range 45 {
		streams = append(streams, newInbox())
		streams[i].identity = fmt.Sprint(i % 3 / 2)
	}
	sets, seats := map[*inbox]*interest{}, map[*inbox]sample.Seat{}
	for range 1000 {
		changed, names := streams[random.IntN(len(streams))], []string{"a"}[:random.IntN(2)]
		sets[changed], _ = table.exchange(changed, EndpointType, sets[changed], names, false)
		type place struct {
			identity string
			sample.Seat
		}
		taken := map[place]int{}
		for _, ib := range streams {
			if ib == changed || len(ib.marks) > 0 {
				seats[ib], ib.marks = table.divisions["a"].seat(ib), nil
			}
			if sets[ib] != nil {
				taken[place{ib.identity, seats[ib]}]++
			}
		}
		for next, n := range taken {
			if next.Index = (next.Index + 1) % next.Of; taken[next] != n {
				t.Fatalf("the seats are taken unevenly: %v", taken)
			}
		}
	}
	put(nil)
	if last := table.shelf(EndpointType).last("a"); table.sampleFor(streams[0], last) == last {
		t.Error("a stream would get all of the last content of a removed assignment")
	}
	for ib, set := range sets {
		table.exchange(ib, EndpointType, set, nil, false)
	}
	if len(table.divisions) > 0 {
		t.Error("a division outlives its assignment and its streams")
	}
}
