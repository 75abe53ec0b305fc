//go:build linux

package load

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/pprof"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// childVariable makes the test binary a child process. It reads a role and then commands from its standard input, answers each with a
// report, and ends with its input.
const childVariable = "PENTAD_LOAD_CHILD"

// role is the job of a child process. One field is set.
type role struct {
	Server *serverConfig
	Faulty *faultyConfig
}

type command int

const (
	commandPush    command = iota // change the endpoints of the first service
	commandTime                   // only report
	commandMeasure                // collect garbage, and report memory too
)

type report struct {
	Address string
	CPU     time.Duration
	// Live is the size of the heap and the stacks, and Peak the highest resident memory so far, in bytes.
	Live, Peak float64
}

func TestMain(m *testing.M) {
	if os.Getenv(childVariable) == "" {
		os.Exit(m.Run())
	}
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var r role
	check(in.Decode(&r))
	var address string
	var push func()
	if r.Server != nil {
		// PENTAD_LOAD_PROFILE=/tmp/cpu writes /tmp/cpu.relay, /tmp/cpu.bare, and so on.
		if prefix := os.Getenv("PENTAD_LOAD_PROFILE"); prefix != "" {
			check(pprof.StartCPUProfile(must(os.Create(prefix + "." + r.Server.Program))))
			defer pprof.StopCPUProfile()
		}
		address, push = r.Server.start()
	} else {
		r.Faulty.start()
	}
	for c := commandTime; in.Decode(&c) == nil; {
		answer := report{Address: address}
		switch c {
		case commandPush:
			push()
		case commandMeasure:
			answer.Live, answer.Peak = memory()
		}
		var usage syscall.Rusage
		check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		answer.CPU = time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
		check(out.Encode(answer))
	}
}

func memory() (live, peak float64) {
	_, rest, _ := strings.Cut(string(must(os.ReadFile("/proc/self/status"))), "VmHWM:")
	must(fmt.Sscan(rest, &peak))
	runtime.GC()
	runtime.GC() // empties pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse), peak * 1024
}

// child is a running child process.
type child struct {
	in      *json.Encoder
	out     *json.Decoder
	process *os.Process
	address string
	stop    func()
}

func startChild(b *testing.B, r role) *child {
	cmd := exec.Command(must(os.Executable()))
	cmd.Env, cmd.Stderr = append(os.Environ(), childVariable+"=1"), os.Stderr
	in := must(cmd.StdinPipe())
	c := &child{in: json.NewEncoder(in), out: json.NewDecoder(must(cmd.StdoutPipe()))}
	check(cmd.Start())
	c.process = cmd.Process
	c.stop = sync.OnceFunc(func() {
		check(in.Close())
		check(cmd.Wait())
	})
	b.Cleanup(c.stop)
	check(c.in.Encode(r))
	c.address = c.do(commandTime).Address
	return c
}

func (c *child) do(what command) (r report) {
	check(c.in.Encode(what))
	check(c.out.Decode(&r))
	return r
}

// suspend stops processes until its result is called.
func suspend(children ...*child) (resume func()) {
	signal := func(s os.Signal) {
		for _, c := range children {
			check(c.process.Signal(s))
		}
	}
	signal(syscall.SIGSTOP)
	return func() { signal(syscall.SIGCONT) }
}

// check panics, because most of this code runs in child processes and goroutines, which can't fail a benchmark.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
