package send

import (
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"pentad.dev/pentad/internal/foundation/mark"
)

const serveVariable = "PENTAD_BENCHMARK_SERVER"

// TestMain also runs the benchmark's server, in a process of its own so that its CPU time doesn't count.
func TestMain(m *testing.M) {
	if os.Getenv(serveVariable) == "" {
		os.Exit(m.Run())
	}
	listener, err := net.FileListener(os.NewFile(3, "listener"))
	if err != nil {
		panic(err)
	}
	go func() { _ = fasthttp.Serve(listener, func(c *fasthttp.RequestCtx) { c.SetBodyString("ok") }) }()
	_, _ = io.Copy(io.Discard, os.Stdin) // until the benchmark ends
}

// BenchmarkBesideWrk compares the requests for each second of CPU time. Both send the same headers to one server. wrk sends as fast as it
// can, and the generator at a third of wrk's rate. The generator's first three seconds, in which it opens its connections, don't count.
func BenchmarkBesideWrk(b *testing.B) {
	must := func(err error) {
		if b.Helper(); err != nil {
			b.Fatal(err)
		}
	}
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(err)
	defer listener.Close()
	socket, err := listener.File()
	must(err)
	defer socket.Close()
	server := exec.Command(os.Args[0])
	server.Env, server.ExtraFiles = append(os.Environ(), serveVariable+"=1", "GOMAXPROCS=1"), []*os.File{socket}
	input, err := server.StdinPipe()
	must(err)
	must(server.Start())
	defer func() { _ = input.Close(); _ = server.Wait() }()
	used := func() time.Duration {
		var u syscall.Rusage
		must(syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}

	const hold = 3 * time.Second
	address := &url.URL{Scheme: "http", Host: listener.Addr().String()}
	var ours, theirs float64
	for b.Loop() {
		wrk := exec.Command("wrk", "-t1", "-c64", "-d"+hold.String(), "-H", mark.Header+": "+credential, "-H", "x-user: 9900000001",
			"-H", "user-agent: "+userAgent, address.String())
		out, err := wrk.Output()
		must(err)
		requests, err := strconv.ParseFloat(string(regexp.MustCompile(`(\d+) requests in`).FindSubmatch(out)[1]), 64)
		must(err)
		theirs += requests / (wrk.ProcessState.UserTime() + wrk.ProcessState.SystemTime()).Seconds()

		s := New(Config{
			Schedule: Schedule{Start: time.Now(), Rates: []float64{requests / hold.Seconds() / 3}, Hold: 2*hold + time.Second}, Gateways: []*url.URL{address},
			Requests: []Request{{Path: "/"}}, Credential: credential, KeyHeaders: []string{"x-user"}, Keys: [][]string{{"9900000001"}}, Timeout: 5 * time.Second,
		})
		done := make(chan error)
		go func() { done <- s.Run(b.Context()) }()
		time.Sleep(hold)
		s.Take()
		before := used()
		time.Sleep(hold)
		sent, took := s.Take(), used()-before
		must(<-done)
		if sent.Error != "" {
			b.Fatal(sent.Error)
		}
		ours += sent.Ended / took.Seconds()
	}
	b.ReportMetric(ours/float64(b.N), "requests/CPU-s")
	b.ReportMetric(theirs/float64(b.N), "wrk-requests/CPU-s")
	b.ReportMetric(ours/theirs, "of-wrk")
}
