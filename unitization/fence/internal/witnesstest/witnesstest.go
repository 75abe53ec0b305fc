// Package witnesstest checks a driver's implementation of fence.Witness with real servers.
package witnesstest

import (
	"io"
	"maps"
	"net"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// A login over the slow link takes longer than the patience, but no single answer does.
const (
	roundTrip = 700 * time.Millisecond
	patience  = 2 * time.Second
)

// Run lets the driver of a standby observe its open primary, also over a slow link, a stopped server and a silent one.
// task is the standby's.
func Run(t *testing.T, driver fence.Database, task fence.Task) {
	primary, _ := task.Target()
	standby, _ := task.Own()

	silent, distant, stopped := listen(t), listen(t), listen(t)
	go serveSlowly(distant, primary.Address)
	stopped.Close()

	got, err := driver.(fence.Witness).Observe(t.Context(), []fence.Member{
		primary,
		standby,
		{Name: "distant", Address: distant.Addr().String()},
		{Name: "stopped", Address: stopped.Addr().String()},
		{Name: "silent", Address: silent.Addr().String()},
	}, patience)

	want := fence.Sightings{primary.Name: true, standby.Name: false, "distant": true, "stopped": false}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}

func listen(t *testing.T) net.Listener {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { listener.Close() })
	return listener
}

func serveSlowly(listener net.Listener, address string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		go forwardSlowly(client, address)
	}
}

// forwardSlowly delays what the client sends.
func forwardSlowly(client net.Conn, address string) {
	defer client.Close()

	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()

	go func() { _, _ = io.Copy(client, server) }()
	_, _ = io.Copy(delayed{server}, client)
}

type delayed struct{ io.Writer }

func (d delayed) Write(p []byte) (int, error) {
	time.Sleep(roundTrip) // the link's latency
	return d.Writer.Write(p)
}
