package drill

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/internal/tooling/loadtest"
)

func TestASaleRefusesAnotherEstateAndPlantedFaults(t *testing.T) {
	_, err := New(Config{Data: "x", Story: StorySale, Estate: "mine.yaml"})
	usage(t, err, `estate: "mine.yaml"`, "an estate of its own")
	_, err = New(Config{Data: "x", Story: StorySale, Plant: PlantLost})
	usage(t, err, `plant: "lost" needs story discovery`)
}

func TestASaleHasGatewaysIfEnvoyIsInstalled(t *testing.T) {
	install(t, map[string]string{"envoy": envoyVersion})
	if d, err := New(Config{Data: "x", Story: StorySale}); err != nil || len(d.saleConfig.Gateways) != 2 || d.shop != nil || d.leftOut != "" {
		t.Errorf("got %+v, %v, want two gateways without Python", d, err)
	}
	if d, err := New(Config{Data: "x", Story: StorySale, Gateways: GatewaysOff}); err != nil || len(d.saleConfig.Gateways) != 0 {
		t.Errorf("got %+v, %v, want no gateways", d, err)
	}
	install(t, nil)
	if d, err := New(Config{Data: "x", Story: StorySale}); err != nil || len(d.saleConfig.Gateways) != 0 || !strings.Contains(d.leftOut, "no Envoy") {
		t.Errorf("got %+v, %v, want no gateways and a remark", d, err)
	}
	_, err := New(Config{Data: "x", Story: StorySale, Gateways: GatewaysOn})
	usage(t, err, "gateways", "there is no Envoy")
}

// The story needs room for the ramp and for a rollback, and too little room without the first region.
func TestTheCentersOfASaleLackRoomOnlyWithoutHangzhou(t *testing.T) {
	survives := 0
	for _, c := range saleCenters() {
		if needs := 1.1 * float64(max(c.callers, c.weight)*peakLoad) / 100; needs > float64(c.most*dev.SafeCalls) || c.most > dev.MostInstances {
			t.Errorf("%s needs %.0f calls/s, and may have %d instances", c.name, needs, c.most)
		}
		if !strings.HasPrefix(c.name, "hz-") {
			survives += c.most * dev.SafeCalls
		}
	}
	if want := peakLoad * 4 / 5; survives != want {
		t.Errorf("the other regions carry %d calls/s, want %d", survives, want)
	}
}

func TestAPlannedLoadThatIsMissingIsUnknown(t *testing.T) {
	const page = `# HELP pentad_planned_calls_per_second Calls a second, service="catalog".
pentad_planned_calls_per_second{cluster="sz-b-vm",service="catalog"} 106
pentad_planned_calls_per_second{cluster="sz-b-vm",service="orders"} 0
`
	for service, want := range map[string]struct {
		load  float64
		known bool
	}{"catalog": {106, true}, "orders": {0, true}, "assets": {0, false}} {
		if load, known := plannedOf(strings.NewReader(page), service); load != want.load || known != want.known {
			t.Errorf("%s: got %g, %t, want %+v", service, load, known, want)
		}
	}
}

func TestTheLoadTestOfASaleIsValidAndItsRowsCanBeFound(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rehearsal.yaml")
	if err := os.WriteFile(path, rehearsalFor(map[string]string{"hz-b": "127.0.0.1:1", "sh-b": "127.0.0.1:2"}), 0o644); err != nil {
		t.Fatal(err)
	}
	file, err := loadtest.Load(path)
	if err != nil || len(file.Gateways) != 2 {
		t.Fatalf("got %+v, %v, want two gateways", file, err)
	}
	for _, want := range []string{`"write": "` + oracle.TestWrite, `"item": "` + sample.Deal + `"`} {
		if body := file.Requests[0].Body; !strings.Contains(body, want) {
			t.Errorf("got %s, want it to contain %s", body, want)
		}
	}
}
