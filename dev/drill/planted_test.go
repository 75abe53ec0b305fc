package drill

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/process/suite"
)

// TestEachPlantedFaultIsFound runs a complete drill for each planted fault, about twenty minutes in all. It needs the real processes,
// so it only runs if PENTAD_BINARY names the executable.
//
//	make build && PENTAD_BINARY=$PWD/.bin/pentad go test -run EachPlantedFault -timeout 30m -v ./dev/drill
func TestEachPlantedFaultIsFound(t *testing.T) {
	binary := os.Getenv("PENTAD_BINARY")
	if binary == "" {
		t.Skip("PENTAD_BINARY does not name the executable")
	}
	// Each case is named after its fault. The name of a story with real databases comes first.
	cases := []struct{ story, plant, rule string }{
		{"", PlantRemoval, oracle.RuleRemoved}, {"", PlantStarved, oracle.RuleStarved}, {"", PlantLost, oracle.RuleLost},
		{"", PlantUnequal, oracle.RuleUnequal}, {"", PlantSpread, oracle.RuleSpread}, {"", PlantWrite, oracle.RuleWrite},
		{"", PlantAsynchronous, oracle.RuleWritten}, {"", PlantDeadline, oracle.RuleShopOneWriter},
		{StoryPostgres, PlantAsynchronous, oracle.RuleKept}, {StoryPostgres, PlantAlive, oracle.RuleOneWriter},
		{StoryMariaDB, PlantAsynchronous, oracle.RuleKept}, {StoryMariaDB, PlantAlive, oracle.RuleOneWriter},
	}
	for _, c := range cases {
		t.Run(strings.TrimPrefix(c.story+"-"+c.plant, "-"), func(t *testing.T) {
			if c.plant == PlantDeadline {
				_, envoyErr := findEnvoy()
				_, pythonErr := findPython()
				suite.Need(t, envoyErr, pythonErr)
			}
			_, missing := Config{Story: c.story}.bank()
			suite.Need(t, missing)
			data := filepath.Join(t.TempDir(), "drill")
			d, err := New(Config{
				Data: data, Binary: binary, Out: io.Discard, Log: slog.New(slog.DiscardHandler), Strict: true,
				Story: c.story, Short: c.story != "", Plant: c.plant,
			})
			if err != nil {
				t.Fatal(err)
			}
			if err := d.Run(context.Background()); !errors.Is(err, ErrFailed) {
				t.Errorf("the drill says %v, want %v", err, ErrFailed)
			}
			text, err := os.ReadFile(filepath.Join(data, "report.json"))
			if err != nil {
				t.Fatal(err)
			}
			var r report.Report
			if err := json.Unmarshal(text, &r); err != nil {
				t.Fatal(err)
			}
			for _, f := range r.Verdict.Findings {
				if !f.Pass {
					t.Logf("%s: %v", f.Rule, f.Examples)
				}
				if f.Rule == c.rule && f.Pass {
					t.Errorf("%s passes: %s", f.Rule, f.Measured)
				}
			}
		})
	}
}
