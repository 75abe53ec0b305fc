//go:build linux && e2e

package dataplanes

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/process/suite"
)

// languages have a program in testdata. Debian 12 has grpcio 1.51, which knows no TLS for xDS.
var languages = []string{"Go", "Java", "Node", "Python", "Python of Debian"}

// command returns the command that runs the program of a language. tools/grpc.sh has installed the packages.
func (e *estate) command(language, packages string) *exec.Cmd {
	e.Helper()
	installed := func(folder string) string {
		path := filepath.Join(packages, folder)
		_, err := os.Stat(path)
		suite.Need(e.T, err)
		return path
	}
	compile := func(result string, command ...string) {
		if _, err := os.Stat(result); err == nil {
			return
		}
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			e.Fatalf("%v: %v\n%s", command, err, out)
		}
	}
	var cmd *exec.Cmd
	switch language {
	case "Go":
		file := filepath.Join(compiled, "caller")
		compile(file, "go", "build", "-o", file, "testdata/caller.go")
		cmd = exec.Command(file)
	case "Java":
		classes := installed("java") + "/*:" + compiled
		compile(filepath.Join(compiled, "Caller.class"), "javac", "-proc:none", "-cp", classes, "-d", compiled, "testdata/Caller.java")
		cmd = exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, "Caller") // these start it faster
	case "Node":
		cmd = exec.Command("node", "testdata/caller.js")
		cmd.Env = append(os.Environ(), "NODE_PATH="+installed("node/node_modules"))
	case "Python":
		cmd = exec.Command("python3", "testdata/caller.py")
		cmd.Env = append(os.Environ(), "PYTHONPATH="+installed("python"))
	case "Python of Debian":
		if err := exec.Command("/usr/bin/python3", "-I", "-c", "import grpc").Run(); err != nil {
			suite.Need(e.T, fmt.Errorf("the package python3-grpcio is missing: %w", err))
		}
		cmd = exec.Command("/usr/bin/python3", "-I", "testdata/caller.py")
	}
	return cmd
}

// program starts the program of a language beside a sidecar.
func (e *estate) program(language, packages, socket string) {
	e.Helper()
	e.startProgram(language, e.command(language, packages), "--sidecar", socket)
}

// converse starts a program that ends with the test, and returns its input and its output.
func (e *estate) converse(name string, cmd *exec.Cmd) (io.Writer, *bufio.Reader) {
	e.Helper()
	in, err := cmd.StdinPipe()
	e.must(err)
	out, printed, err := os.Pipe() // launch waits for the process while its output is read, which StdoutPipe doesn't allow
	e.must(err)
	cmd.Stdout, cmd.Stderr = printed, e.logFile(name)
	ended, err := launch(cmd)
	_ = printed.Close()
	e.must(err)
	e.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-ended
		_ = out.Close()
	})
	return in, bufio.NewReader(out)
}

// startProgram starts a program with the bootstrap that the command line prints for the flags, and a caller that uses it. They end with
// the test.
func (e *estate) startProgram(name string, cmd *exec.Cmd, flags ...string) {
	e.Helper()
	cmd.Env = append(cmd.Environ(), "GRPC_XDS_BOOTSTRAP_CONFIG="+string(e.printBootstrap("grpc", name, flags...)))
	in, answers := e.converse(name, cmd)
	var one sync.Mutex
	call := func(_ context.Context, service, shard string) (string, error) {
		one.Lock()
		defer one.Unlock()
		if _, err := fmt.Fprintln(in, service+":9002", shard); err != nil {
			return "", err
		}
		var code codes.Code
		if _, err := fmt.Fscan(answers, &code); err != nil {
			return "", err
		}
		answer, err := answers.ReadString('\n')
		if answer = strings.TrimSpace(answer); code != codes.OK {
			return "", status.Error(code, answer)
		}
		return answer, err
	}
	e.planes = append(e.planes, dataPlane{name, call})
	e.keepCalling(&caller{name: name, call: func(ctx context.Context) (string, error) { return call(ctx, service, "0") }})
}
