//go:build linux && e2e

package tutorials

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

const smallEstate = `
trustDomain: pentad.test
regions: [{name: east, centers: [{name: a}, {name: b, role: Arbiter}, {name: c, role: Arbiter}]}]
relays: 1
services: [{name: assets, instances: 1}]
`

func TestAnEstateMovesOnlyItsAuthenticatedPorts(t *testing.T) {
	term := newTerminal(t, t.TempDir())
	term.exports = exports
	// Docker Desktop is only asked for its name.
	const desktop = "#!/bin/sh\necho Docker Desktop\n"
	write := func(name, text string) error { return os.WriteFile(filepath.Join(term.dir, name), []byte(text), 0o755) }
	if err := errors.Join(write("estate.yaml", smallEstate), write("docker", desktop), write("kind", desktop)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", term.dir+":"+os.Getenv("PATH"))
	start := func(listen string) {
		term.startDev(step{Command: "pentad dev", Want: []string{"The estate is running."}}, "--estate", "estate.yaml", "--listen", listen)
	}
	start("")
	term.do("pentad cluster join mine --center a >manifest", "cluster mine is declared ...")
	term.stop(os.Interrupt)

	start("127.0.0.2")
	term.do(`pentad cluster join mine --center a | grep -o 'grpc: 127.0.0.2:[0-9]*' | sort -u | wc -l`, "3")
	var ports map[string]string
	text, err := os.ReadFile(filepath.Join(term.dir, "data", "ports.yaml"))
	if err := errors.Join(err, yaml.Unmarshal(text, &ports)); err != nil || !strings.Contains(string(text), "/join") {
		t.Fatalf("got the ports %v and error %v, want some for joining", ports, err)
	}
	authenticated := regexp.MustCompile(`^server-./(grpc|join)$`)
	for name, port := range ports {
		conn, err := net.Dial("tcp", "127.0.0.2:"+port)
		if err == nil {
			_ = conn.Close()
		}
		if got, want := err == nil, authenticated.MatchString(name); got != want {
			t.Errorf("%s is open: %t, want %t", name, got, want)
		}
	}
	term.stop(os.Interrupt)

	start("kind")
	term.do(`pentad cluster join mine --center a | grep -o 'grpc: host.docker.internal:[0-9]*' | sort -u | wc -l`, "3")
	term.do("pentad status", "a-vm live 3/3 ...")
	for _, server := range []string{"a", "b", "c"} { // followers dial the leader for a read
		term.do("kubectl --context "+server+" get clusters", "mine ...")
	}
}
