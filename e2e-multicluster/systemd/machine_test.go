//go:build e2e && linux

package systemd

import (
	"context"
	"crypto/rand"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/internal/tooling/kind"
)

// shell begins each script. Nodes have no sudo and may lack curl and dig, but every Debian has runuser, Perl and getent.
const shell = `
cd ~root
export KUBECONFIG=$PWD/certs/operator/alice/kubeconfig
sudo() { if [ "$1" = -u ]; then runuser -u "$2" -- "${@:3}"; else "$@"; fi; }
resolve() { echo "nameserver $1" >resolv.conf; unshare --mount sh -c "mount --bind resolv.conf /etc/resolv.conf && getent ahostsv4 $2"; }
# ask USER SOCKET sends its input, and prints the beginning of the answer.
ask() { sudo -u "$1" perl -0777 -MIO::Socket::UNIX -e '$s = IO::Socket::UNIX->new(shift) or die $!; print $s <STDIN>; sysread $s, $_, 4096; print' "$2"; }
`

// likeAVM stops Kubernetes, and undoes Docker's setting that lets every user bind low ports.
const likeAVM = `
systemctl stop kubelet
for task in $(ctr -n k8s.io tasks ls -q); do ctr -n k8s.io tasks kill -s KILL "$task" || true; done
echo 1024 >/proc/sys/net/ipv4/ip_unprivileged_port_start
for host in 1 5 20 21 22 31 32; do ip address add 10.1.0.$host/32 dev lo; done
`

// machine is a container that has booted systemd.
type machine struct {
	*testing.T
	node *kind.Cluster
}

func boot(t *testing.T) machine {
	dir := t.TempDir()
	m := machine{t, &kind.Cluster{
		Name: "pentad-systemd-" + strings.ToLower(rand.Text()[:6]), Owner: dir, Number: kind.MaxNumber,
		Kubeconfig: filepath.Join(dir, "kubeconfig"), NodeImage: os.Getenv("PENTAD_KIND_NODE_IMAGE"),
	}}
	m.must(m.node.Driver.Check(t.Context()))
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := m.try(nil, "journalctl -o cat -n 60 -u 'pentad-*' -u orders-sidecar")
			t.Log(log)
		}
		m.must(m.node.Delete(context.Background()))
	})
	m.must(m.node.Up(t.Context()))
	m.run(likeAVM)
	return m
}

func (m machine) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m machine) try(input io.Reader, script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "docker", "exec", "--interactive", m.node.Container(), "bash", "-ec", shell+script)
	cmd.Stdin = input
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// run runs the lines in one shell, as root.
func (m machine) run(lines ...string) string {
	m.Helper()
	return m.pipe(nil, strings.Join(lines, "\n"))
}

func (m machine) pipe(input io.Reader, script string) string {
	m.Helper()
	out, err := m.try(input, script)
	if err != nil {
		m.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return out
}

func (m machine) write(path, content string) {
	m.Helper()
	m.pipe(strings.NewReader(content), "cat >"+path)
}

// await repeats a script until it succeeds and prints want.
func (m machine) await(script, want string) {
	m.Helper()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Second) {
		out, err := m.try(nil, script)
		if err == nil && strings.Contains(out, want) {
			return
		}
		if time.Now().After(end) {
			m.Fatalf("%s: %v; want %q, got:\n%s", script, err, want, out)
		}
	}
}

var codeBlock = regexp.MustCompile("(?ms)^```\\w*\n(.*?)^```$")

// block returns the only code block of a guide that contains a text, without the lines that contain one of omit.
func (m machine) block(guide, text string, omit ...string) string {
	m.Helper()
	page, err := os.ReadFile(filepath.Join("../../docs/guides", guide))
	m.must(err)
	var found []string
	for _, match := range codeBlock.FindAllStringSubmatch(string(page), -1) {
		if strings.Contains(match[1], text) {
			found = append(found, match[1])
		}
	}
	if len(found) != 1 {
		m.Fatalf("%s has %d code blocks with %q, want 1", guide, len(found), text)
	}
	for _, part := range omit {
		found[0] = regexp.MustCompile(".*"+regexp.QuoteMeta(part)+".*\n").ReplaceAllString(found[0], "")
	}
	return found[0]
}

// here runs a script on this machine, in the root of the repository, and returns its standard output.
func (m machine) here(script string) io.Reader {
	m.Helper()
	var out, log strings.Builder
	cmd := exec.CommandContext(m.Context(), "bash", "-ec", script)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "../..", &out, &log
	if err := cmd.Run(); err != nil {
		m.Fatalf("%s\n%v\n%s", script, err, &log)
	}
	return strings.NewReader(out.String())
}
