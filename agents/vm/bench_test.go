package vm

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/agents/agent"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/loopback"
)

// largeRegistry describes registry files with many instances.
type largeRegistry struct {
	name              string
	perService, files int
	json              bool
}

// text returns a file with the instances from first up to end.
func (l largeRegistry) text(first, end int) string {
	file, separator := "services:\n%s", ""
	service := "- name: service-%d\n  ports: [{name: grpc, port: 9000, protocol: GRPC}]\n  instances:\n%s"
	instance := "  - {name: instance-%d, address: 10.%d.%d.%d, ports: {grpc: %d}}\n"
	if l.json {
		file, separator = `{"services": [%s]}`, ",\n"
		service = `{"name": "service-%d", "ports": [{"name": "grpc", "port": 9000, "protocol": "GRPC"}], "instances": [%s]}`
		instance = `{"name": "instance-%d", "address": "10.%d.%d.%d", "ports": {"grpc": %d}}`
	}
	var services []string
	for ; first < end; first += l.perService {
		var instances []string
		for i := first; i < min(first+l.perService, end); i++ {
			instances = append(instances, fmt.Sprintf(instance, i, i>>16, i>>8&255, i&255, 30000+i%30000))
		}
		services = append(services, fmt.Sprintf(service, first, strings.Join(instances, separator)))
	}
	return fmt.Sprintf(file, strings.Join(services, separator))
}

func cpuTime(b *testing.B, do func()) time.Duration {
	var before, after syscall.Rusage
	check(b, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
	do()
	check(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

func liveHeap() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// BenchmarkLargeRegistry runs an agent with 100,000 instances. It reports the CPU time from a changed line to the feed's commit, also
// relative to Parse of all instances, and the agent's heap for an instance, also relative to the instance's text.
func BenchmarkLargeRegistry(b *testing.B) {
	instances := 100_000
	if testing.Short() {
		instances = 5000
	}
	for _, l := range []largeRegistry{
		{"10 in a service", 10, 1, false}, {"30 in a service", 30, 1, false}, {"one service", instances, 1, false},
		{"JSON", 10, 1, true}, {"directory", 10, instances / 100, false},
	} {
		b.Run(l.name, func(b *testing.B) { l.measure(b, instances) })
	}
}

func (l largeRegistry) measure(b *testing.B, instances int) {
	dir, perFile := b.TempDir(), instances/l.files
	for i := range l.files {
		replaceFile(b, filepath.Join(dir, fmt.Sprint(i, ".yaml")), l.text(i*perFile, (i+1)*perFile))
	}
	edited, path := filepath.Join(dir, "0.yaml"), dir
	if l.files == 1 {
		path = edited
	}
	all := []byte(l.text(0, instances))
	size := float64(len(all))
	whole := cpuTime(b, func() { _, err := Parse(all); check(b, err) })

	empty := liveHeap()
	s, err := New(Config{Path: path, Log: quiet})
	check(b, err)
	a, err := agent.New(agent.Config{
		Cluster: "c", DataDir: b.TempDir(), Sources: map[string]source.Source{"vms": s}, Log: quiet,
		Servers: []feed.Peer{{Name: "absent", Address: loopback.Address(b)}},
	})
	check(b, err)
	cursor := a.Feeds().Log("c/vms").Cursor(feed.Position{})
	defer cursor.Close()
	awaitCommit := func() {
		for _, ok := cursor.Next(); !ok; _, ok = cursor.Next() {
			select {
			case <-cursor.Wake():
			case <-time.After(soon):
				b.Fatal("the agent committed nothing")
			}
		}
	}
	ctx, cancel := context.WithCancel(b.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { _ = a.Run(ctx) })
	awaitCommit()

	var changes time.Duration
	for i := 0; b.Loop(); i++ {
		text := strings.Replace(l.text(0, perFile), "30050}", fmt.Sprint(1+i%1000, "}"), 1)
		check(b, os.WriteFile(edited+".new", []byte(text), 0o600))
		changes += cpuTime(b, func() { check(b, os.Rename(edited+".new", edited)); awaitCommit() })
	}
	heap := min(liveHeap(), liveHeap()) - empty // a poll may hold the file's text
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(changes.Seconds()*1000/float64(b.N), "cpu-ms/change")
	b.ReportMetric(float64(changes)/float64(b.N)/float64(whole), "x-Parse")
	b.ReportMetric(heap/float64(instances), "heap-B/instance")
	b.ReportMetric(heap/size, "x-text")
}
