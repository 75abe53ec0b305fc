package kind

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// The tests with real kind are in e2e-multicluster/kube/kind.

func TestTheConfigurationHasTheImageAndTheRanges(t *testing.T) {
	config, err := (&Cluster{Name: "a", Owner: "me", Number: 7, Kubeconfig: "k", NodeImage: "node:1"}).config()
	for _, want := range []string{`"image":"node:1"`, `"podSubnet":"10.7.0.0/16"`, `"serviceSubnet":"10.107.0.0/16"`} {
		if !strings.Contains(string(config), want) {
			t.Errorf("got %s (%v), want %s", config, err, want)
		}
	}
}

func TestABadClusterIsRefused(t *testing.T) {
	for want, c := range map[string]Cluster{
		"DNS label":     {Name: "--all"},
		"49 characters": {Name: strings.Repeat("a", 50)},
		"from 1 to 90":  {Name: "a", Number: 91},
		"an owner":      {Name: "a", Number: 1, Kubeconfig: "k"},
	} {
		if _, err := c.config(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAMissingDockerIsNamed(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	if err := (Driver{}).Check(t.Context()); !strings.HasPrefix(fmt.Sprint(err), "install Docker") {
		t.Errorf("got %v", err)
	}
}

func TestATakenNumberIsNeverFree(t *testing.T) {
	d := Driver{Command: func(context.Context, string, ...string) (string, error) {
		return `{"Mounts": [{"Destination": "/pentad-owner/other/20"}]}`, nil
	}}
	var taken []int
	for {
		number, err := d.FreeNumber(t.Context(), taken...)
		if err != nil && len(taken) > 0 {
			return
		}
		if number < 1 || number > MaxNumber || number == 20 || slices.Contains(taken, number) {
			t.Fatalf("got %d (%v) after %v", number, err, taken)
		}
		taken = append(taken, number)
	}
}

func TestRoutesIntoTheRangesAreFound(t *testing.T) {
	random, table := rand.New(rand.NewPCG(1, 2)), "Iface\tDestination\tGateway\n"
	var want []int
	for range 100 {
		address := []byte{byte(9 + random.IntN(3)), byte(random.Uint32()), byte(random.Uint32()), 0}
		table += fmt.Sprintf("eth0\t%08X\t00000000\n", binary.NativeEndian.Uint32(address))
		if address[0] == 10 {
			want = append(want, int(address[1]))
		}
	}
	if got := routedNumbers(table); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func FuzzOnlyTheMarkGivesOwnership(f *testing.F) {
	c := &Cluster{Name: "a", Owner: "me"}
	for _, mount := range []string{"/var", marks + "/other/1", marks + "/" + c.mark() + "/1", "/" + c.mark() + "/1"} {
		f.Add(mount)
	}
	f.Fuzz(func(t *testing.T, mount string) {
		nodes, err := parseNodes(fmt.Sprintf(`{"Cluster": "a", "Mounts": [{"Destination": %q}]}`, mount))
		if err != nil {
			return
		}
		marked := strings.HasPrefix(mount, marks) && strings.Contains(mount, c.mark())
		if _, err := c.among(nodes); !marked && !errors.Is(err, ErrForeign) {
			t.Errorf("with the mount %q: got %v, want ErrForeign", mount, err)
		}
	})
}
