package telemetry

import (
	"math/rand/v2"
	"strings"
	"testing"
)

const listener = "gateway/0.0.0.0:8443?proxies=1"

func TestSettingsThatReportNothingChangeNothing(t *testing.T) {
	s, manager := Settings{Workload: "Any Text", Center: "hz-a"}, map[string]any{}
	s.AddTo(manager, Gateway)
	if got, errs := s.Name(listener), s.Validate(); got != listener || len(errs) > 0 || len(manager) > 0 {
		t.Errorf("got the name %q, the errors %v and the fields %v", got, errs, manager)
	}
}

func TestValidSettingsSurviveInAName(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	for range 2000 {
		file := "/"
		for range random.IntN(20) {
			file += pick("a", "/", "#", "&", "=", "%", "%2F", "+", " ", "?", ";", `"`, "张")
		}
		want := Settings{Workload: pick("", "orders.shop"), Center: "hz-a", Metrics: random.IntN(2) == 0, AccessLog: pick(Stdout, file+".log")}
		if want.OTLP = pick("", "[::1]:4317", "otel.example.com:443"); want.OTLP != "" {
			want.TracePercent = pick("", "0", "0.01", "12.5", "100")
		}
		if short, got, err := Cut(want.Name(listener)); short != listener || got != want || err != nil {
			t.Fatalf("got %q, %+v, %v, want %+v", short, got, err, want)
		}
	}
}

func TestWrongNamesAreRefused(t *testing.T) {
	for query, want := range map[string]string{
		"metrics=on":                              "center: Invalid",
		"metrics=on&center=%25REQ(cookie)%25":     "center: Invalid",
		"metrics=on&center=a&workload=%25PATH%25": "workload: Invalid",
		"metrics=on&metrics=on":                   "one value",
		"metrics=off":                             "upgrade it",
		"colour=red":                              "upgrade it",
		"log=%zz":                                 "invalid URL escape",
	} {
		if _, _, err := Cut(listener + "#" + query); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", query, err, want)
		}
	}
}

func FuzzCut(f *testing.F) {
	f.Add(Settings{Workload: "orders", Center: "hz-a", Metrics: true, AccessLog: "/a#b", OTLP: "[::1]:1", TracePercent: "0.5"}.Name(listener))
	f.Fuzz(func(t *testing.T, name string) {
		short, s, err := Cut(name)
		if err != nil || !s.reports() {
			return
		}
		if _, again, err := Cut(s.Name(short)); again != s || err != nil {
			t.Errorf("got %+v, %v, want %+v", again, err, s)
		}
		if strings.Contains(s.Workload+s.Center, "%") {
			t.Errorf("%+v would put an operator into a format string", s)
		}
	})
}
