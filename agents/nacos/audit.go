package nacos

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"pentad.dev/pentad/process/backoff"
)

// auditedServices limits the services that one audit compares.
const auditedServices = 32

// audit compares the watched server with another one once a minute, until ctx ends. A server that is cut off from its peers goes on answering,
// but misses the instances that register with them. Only a difference that two audits in a row find is reported.
func (w *watch) audit(ctx context.Context, watched *session) {
	var last map[string][]string
	for backoff.Sleep(ctx, w.conn.Pace.Of(resyncEvery)) {
		var problem error
		// An error says nothing about the watched server. The watch notices by itself if that one fails.
		_ = w.query(ctx, func(other *session) error {
			if other.address == watched.address {
				return nil
			}
			now, err := w.differences(ctx, [2]*session{watched, other}, slices.Collect(maps.Keys(last)))
			for _, name := range slices.Sorted(maps.Keys(now)) {
				if i := slices.IndexFunc(now[name], func(id string) bool { return slices.Contains(last[name], id) }); i >= 0 && problem == nil {
					problem = fmt.Errorf("only one of the servers %s and %s has the instance %.100q of %.100q: check that they reach each other, and belong to one cluster",
						watched.address, other.address, now[name][i], name)
				}
			}
			last = now
			return err
		})
		w.lock.Lock()
		w.out.Problem(problem)
		w.lock.Unlock()
	}
}

// differences returns the IDs that only one of two servers has, for the suspect services and a sample of the others.
func (w *watch) differences(ctx context.Context, servers [2]*session, suspects []string) (map[string][]string, error) {
	listed, _, err := w.list(ctx, servers[1])
	if err != nil {
		return nil, err
	}
	w.lock.Lock()
	for name := range w.subscriptions {
		listed[name] = true
	}
	w.lock.Unlock()
	names := slices.DeleteFunc(slices.Collect(maps.Keys(listed)), func(name string) bool { return !w.wanted(name) || slices.Contains(suspects, name) })
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = slices.Concat(suspects, names)
	differences := map[string][]string{}
	for _, name := range names[:min(len(names), auditedServices)] {
		counts := map[string]int{}
		for _, s := range servers {
			instances, err := w.read(ctx, s, name)
			if err != nil {
				return nil, err
			}
			for _, instance := range instances {
				counts[instance.ID]++
			}
		}
		if maps.DeleteFunc(counts, func(_ string, n int) bool { return n == len(servers) }); len(counts) > 0 {
			differences[name] = slices.Sorted(maps.Keys(counts))
		}
	}
	return differences, nil
}
