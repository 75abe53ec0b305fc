package reader_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/agents/registry/reader"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

// The registry changes at random, while connections break and the agent restarts. The feed must have every instance at once, and nothing
// else in the end. The recorder also checks that the records always fit together.
func TestTheFeedFollowsARandomRegistry(t *testing.T) {
	seeds := 30
	if suite.Soak() {
		seeds = 3000
	}
	for seed := range seeds {
		if wrong := play(t, reader.Faults{}, func(h *harness) { followRandom(h, rand.New(rand.NewPCG(uint64(seed), 0))) }); len(wrong) > 0 {
			t.Fatalf("seed %d: %s", seed, wrong[0])
		}
	}
}

func followRandom(h *harness, random *rand.Rand) {
	truth := map[string]map[int]registry.Instance{"a": {}, "b": {}, "c": {}}
	all := func() services {
		all := services{}
		for name, instances := range truth {
			all[name] = slices.Collect(maps.Values(instances))
		}
		return all
	}
	h.begin(nil)
	for range 100 {
		name, n := string(rune('a'+random.IntN(3))), random.IntN(6)
		switch random.IntN(12) {
		case 0:
			h.lose()
			delete(truth[name], n)
			h.connect(all(), true)
		case 1:
			h.start()
			clear(truth[name])
			h.connect(all(), random.IntN(2) == 0)
		case 2:
			clear(truth[name])
			h.out.Service(name, nil)
		case 3:
			time.Sleep(time.Duration(random.Int64N(int64(grace))) >> random.IntN(8))
		case 4, 5, 6:
			delete(truth[name], n)
			h.out.Delete(name, instance(n).ID)
		default:
			truth[name][n] = with(n, func(i *registry.Instance) {
				i.State, i.Origin = modelpb.EndpointState(random.IntN(3)), registry.Origin{fmt.Sprint("there/a/r", random.IntN(2))}[:random.IntN(2)]
			})
			h.out.Put(name, truth[name][n])
		}
		h.client.locked(func() { h.client.truth = all() })
		synctest.Wait()
		for name, instances := range truth {
			endpoints := h.feed.Endpoints(name + ".default")
			for _, i := range instances {
				e, there := endpoints[conformance.Address(i)]
				h.expect(there && e.GetState() == i.State && slices.Equal(e.Origin, i.Origin), "%s has %v, want %+v", name, e, i)
			}
		}
	}
	time.Sleep(2 * grace)
	count := 0
	for name, instances := range truth {
		h.want(name, slices.Collect(maps.Keys(instances))...)
		count += len(instances)
	}
	time.Sleep(24 * time.Hour) // services without endpoints end
	status := h.reader.Status()
	h.expect(status.Instances == count && status.Waiting == 0 && status.Services == len(h.feed.Services()), "got %+v, want %d instances", status, count)
}
