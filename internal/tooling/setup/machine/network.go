package machine

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"pentad.dev/pentad/internal/tooling/setup"
)

const probeTimeout = 3 * time.Second

// probe is the result of one attempt to connect. A refusal counts as an answer, because the other machine may not be installed yet.
type probe struct {
	setup.Peer
	answers, accepts bool
	took             time.Duration
}

func probeAll(ctx context.Context, peers []setup.Peer) []probe {
	probes := make([]probe, len(peers))

	var group sync.WaitGroup
	for i, peer := range peers {
		group.Go(func() {
			began := time.Now()
			conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, "tcp", peer.Address)
			probes[i] = probe{peer, err == nil || errors.Is(err, syscall.ECONNREFUSED), err == nil, time.Since(began)}
			if err == nil {
				_ = conn.Close()
			}
		})
	}
	group.Wait()
	return probes
}

// checkNetwork refuses a first installation unless all other machines answer. It also says what the distances mean.
func (in *installation) checkNetwork(ctx context.Context) {
	var machines []string
	silent, roundTrip := map[string][]string{}, map[string]time.Duration{}
	for _, p := range probeAll(ctx, in.bundle.Peers) {
		if !slices.Contains(machines, p.Machine) {
			machines = append(machines, p.Machine)
		}
		if !p.answers {
			silent[p.Machine] = append(silent[p.Machine], p.Address)
		} else if best, known := roundTrip[p.Machine]; !known || p.took < best {
			roundTrip[p.Machine] = p.took
		}
	}

	for _, machine := range machines {
		problem := fmt.Sprintf("%s doesn't answer at %s: check its address in the setup file, that it runs, and the firewalls between",
			machine, strings.Join(silent[machine], ", "))
		switch {
		case len(silent[machine]) > 0 && in.first:
			in.refuse("%s", problem)
		case len(silent[machine]) > 0:
			in.note("%s.", problem)
		case roundTrip[machine] > in.bundle.RoundTrip:
			in.note("A round trip to %s takes %s, and the servers expect %s. Set roundTrip in the setup file.",
				machine, roundTrip[machine].Round(time.Millisecond), in.bundle.RoundTrip)
		}
	}

	for _, m := range in.bundle.Members {
		in.noteCommitCost(m, roundTrip)
	}
}

// noteCommitCost names the nearest other member, because a commit waits for one standby.
func (in *installation) noteCommitCost(m setup.Member, roundTrip map[string]time.Duration) {
	nearest := ""
	for _, peer := range in.bundle.Peers {
		took, answers := roundTrip[peer.Machine]
		if peer.Database == m.Database && answers && (nearest == "" || took < roundTrip[nearest]) {
			nearest = peer.Machine
		}
	}

	if nearest != "" {
		in.note("While %s is the primary of %s, each commit takes about %s longer: that is a round trip to %s.",
			in.bundle.Name, m.Database, roundTrip[nearest].Round(100*time.Microsecond), nearest)
	}
}
