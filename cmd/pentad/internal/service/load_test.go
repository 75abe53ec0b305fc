package service

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/whereis"
)

func TestLoadIsShownByCenterWithItsGaps(t *testing.T) {
	var out strings.Builder
	err := writeLoad(&out, &answers.Service{Load: whereis.Load(load.Load{
		Why: "relay hz-a-vm/one has been silent for 6s",
		Rates: map[load.Key]load.Rate{
			{From: "hz-a", Center: "sh-a"}: {Issued: 1200, Failed: 0.02, Shed: 30, Latency: load.Mean{Sum: 0.025, Count: 2}},
			{From: "hz-a", Center: "hz-a"}: {Issued: 2.5, Utilisation: load.Mean{Sum: 1, Count: 2}},
			{From: "hz-a"}:                 {Dropped: 40},
		},
		MarkedRates: map[load.Key]load.Rate{{From: "hz-a", Center: "sh-a"}: {Issued: 500, Shed: 20}},
		Dropped:     map[load.Drop]load.Dropped{{From: "hz-a", Importance: 4}: {Rate: 40}, {From: "hz-a", Importance: 3}: {Total: 9}},
	})})
	want := `
The load is unknown, and may be higher than below: relay hz-a-vm/one has been silent for 6s.

LOAD ON    FROM  CALLS/S  FAILED/S  SHED/S  LATENCY  UTILISATION
(dropped)  hz-a  40       0         0
hz-a       hz-a  2.5      0         0                50%
sh-a       hz-a  1200     0.1       30      12.5 ms

LOAD TEST ON  FROM  CALLS/S  FAILED/S  SHED/S
sh-a          hz-a  500      0         20

DROPPED AS PLANNED IN  IMPORTANCE  CALLS/S
hz-a                   4           40
`
	if err != nil || out.String() != want {
		t.Errorf("got %v:\n%s\nwant:\n%s", err, &out, want)
	}
}
