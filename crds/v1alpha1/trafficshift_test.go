package v1alpha1

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// TestEveryLocalTimeBecomesItsInstantOrIsRefusedAsAmbiguous uses zones whose clocks change by an hour, by half an hour, and at midnight.
func TestEveryLocalTimeBecomesItsInstantOrIsRefusedAsAmbiguous(t *testing.T) {
	rng, twice := rand.New(rand.NewPCG(1, 2)), 0
	for _, name := range []string{"Asia/Shanghai", "Europe/Berlin", "America/Santiago", "Australia/Lord_Howe", "Pacific/Kiritimati", "UTC"} {
		zone, ok := loadZone(name)
		if !ok {
			t.Fatalf("there is no zone %s", name)
		}
		for range 300 {
			at := time.Date(2027, 1, 1, 0, rng.IntN(365*24*60), 0, 0, time.UTC).In(zone)
			if _, change := at.ZoneBounds(); !change.IsZero() && rng.IntN(2) == 0 {
				at = change.Truncate(time.Minute).Add(time.Duration(rng.IntN(240)-120) * time.Minute)
			}
			text := at.Format([]string{"2006-01-02T15:04", "2006-01-02 15:04:05", " 2006-01-02t15:04 "}[rng.IntN(3)])
			switch got, problem := resolveTime(text, name); {
			case strings.Contains(problem, "twice") && strings.Contains(problem, at.Format(time.RFC3339)):
				twice++
			case problem != "" || !got.Equal(at):
				t.Errorf("%q in %s: got %v, %q, want %v", text, name, got, problem, at)
			}
		}
	}
	if twice == 0 {
		t.Error("no time existed twice")
	}
}

func TestADecimalIsTheSameWithAndWithoutQuotes(t *testing.T) {
	for text, want := range map[string]float64{`0.98`: 0.98, `"0.98"`: 0.98, `1`: 1, `"-.5"`: -0.5, `1e-3`: 0.001} {
		var d Decimal
		if err := json.Unmarshal([]byte(text), &d); err != nil || d.Float() != want {
			t.Errorf("%s: got %v, %v, want %v", text, d.Float(), err, want)
		}
	}
	for _, text := range []string{`"NaN"`, `"Inf"`, `"0x10"`, `"1_0"`, `true`, `{}`, `""`} {
		var d Decimal
		if err := json.Unmarshal([]byte(text), &d); err != nil || !math.IsNaN(d.Float()) {
			t.Errorf("%s: got %v, %v, want no number", text, d.Float(), err)
		}
	}
}

// FuzzTrafficShift checks that a second defaulting changes nothing, and that a valid shift has an end after its start.
func FuzzTrafficShift(f *testing.F) {
	f.Add(`{"timeZone":"Europe/Berlin","start":"2027-10-31 02:30","end":"2027-11-12T02:00Z","services":[{"name":"a","peak":1}]}`)
	f.Add(`{"start":"2027-11-10T20:00+08:00","end":"2027-11-12T02:00:00Z","services":[{"name":"a","peak":1}],"checks":[{"query":"up","min":0.5}]}`)
	f.Fuzz(func(t *testing.T, spec string) {
		shift := &TrafficShift{}
		if shift.Name = "sale"; json.Unmarshal([]byte(spec), &shift.Spec) != nil {
			return
		}
		Default(shift)
		again := shift.DeepCopy()
		if Default(again); !SpecEqual(again, shift) {
			t.Errorf("a second defaulting changes %+v to %+v", shift.Spec, again.Spec)
		}
		if len(Validate(shift)) == 0 && shift.Spec.Start != "" && !shift.Ends().After(shift.Starts()) {
			t.Errorf("%+v is valid, and ends before it starts", shift.Spec)
		}
	})
}

func TestALatencyCheckStandsAloneAndNeedsLevel5(t *testing.T) {
	for text, want := range map[string]string{
		`{"maxMeanLatency":"250ms"}`: "", `{"maxMeanLatency":"0s"}`: "from 1ms to 1h", `{"maxMeanLatency":"2h"}`: "from 1ms to 1h",
		`{"maxMeanLatency":"1s","maxErrorPercent":1}`: "no other field", `{"maxMeanLatency":"1s","query":"up"}`: "no other field",
	} {
		var check ShiftCheck
		if err := json.Unmarshal([]byte(text), &check); err != nil {
			t.Fatal(err)
		}
		if errs := validateShiftCheck(nil, check); (len(errs) == 0) != (want == "") || want != "" && !strings.Contains(errs[0].Detail, want) {
			t.Errorf("%s: got %v, want %q", text, errs, want)
		}
		if got, _ := LevelOf(&TrafficShift{Spec: TrafficShiftSpec{Checks: []ShiftCheck{check}}}); got != 5 {
			t.Errorf("%s: got level %d, want 5", text, got)
		}
	}
}
