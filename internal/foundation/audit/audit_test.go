package audit

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// grown returns lines with a record for each verb.
func grown(lines []string, incarnation uint64, verbs string) []string {
	t, _ := Load(lines)
	for verb := range strings.FieldsSeq(verbs) {
		t = t.Append(Record{Position: Position{Incarnation: incarnation}, Verb: verb})
	}
	return t.Lines()
}

func verified(v Verifier, copied, state []string) Report {
	for i, lines := range [][]string{copied, state} {
		s := v.Source([]string{"copy", "state"}[i], []Origin{Copy, State}[i])
		for _, line := range lines {
			s.Add(line)
		}
		s.End(0, 0)
	}
	v.Current = true
	return v.Report()
}

func TestEveryRandomDamageIsFound(t *testing.T) {
	whole := grown(grown(nil, 1, "a b c d"), 2, "restore e f")
	head, _ := Parse(whole[6])
	if r := verified(Verifier{Noted: []Record{head}}, nil, whole); r.Head != head.Head() || r.Unknown != nil {
		t.Fatalf("got %+v for an intact trail", r)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for n := range 3000 {
		lines, i, want := slices.Clone(whole), 1+random.IntN(6), []string{"changed", "missing", "reordered"}[n%3]
		switch want {
		case "changed":
			line := []byte(lines[i])
			line[random.IntN(len(line))] ^= 1 << random.IntN(8)
			lines[i] = string(line)
		case "missing":
			lines = slices.Delete(lines, i, i+1)
		default:
			j := random.IntN(i)
			lines[i], lines[j] = lines[j], lines[i]
		}
		if r := verified(Verifier{Noted: []Record{head}}, nil, lines); !strings.Contains(fmt.Sprint(r.Findings), want) || r.Proved != nil {
			t.Fatalf("got %+v for %q, want %s", r, lines, want)
		}
	}
}

func TestOnlyIndependentEvidenceShowsARewrittenChain(t *testing.T) {
	whole := grown(nil, 1, "a b c d")
	for want, state := range map[string][]string{
		"record 3 differs":               grown(whole[:2], 1, "x d"),
		"trail ends at record 3":         whole[:3],
		"does not follow":                grown(nil, 2, "a b x d"),
		"a restore undid records 3 to 4": grown(whole[:2], 2, "restore e"),
		"no source has record 5":         grown(whole[:2], 1, "x d e f")[5:],
	} {
		if r := verified(Verifier{}, nil, state); r.Findings != nil || !strings.Contains(fmt.Sprint(r.NotProved), "rewrote") {
			t.Errorf("%s, without a copy: got %+v", want, r)
		}
		if r := verified(Verifier{}, whole, state); !strings.Contains(fmt.Sprint(r.Findings, r.Unknown), want) {
			t.Errorf("got %+v, want %q", r, want)
		}
	}
}

// Replicas of different builds must encode the same bytes.
func TestTheEncodingNeverChanges(t *testing.T) {
	r := Record{Time: time.UnixMilli(1500).UTC(), User: "u", Groups: []string{"g"}, Impersonated: "i", Verb: "v", Kind: "k", Name: "n",
		Reason: "<梅>\b\x01\u2028", BreakGlass: "b", Diff: "\"\n"}
	want := `{"sequence":1,"incarnation":0,"time":"1970-01-01T00:00:01.5Z","user":"u","groups":["g"],"impersonated":"i","verb":"v","kind":"k",` +
		`"name":"n","revision":"0","reason":"<梅>\b\u0001\u2028","breakGlass":"b","diff":"\"\n","previous":""`
	if got := (Trail{}).Append(r).Lines()[0]; got != want+`,"hash":"`+hashOf([]byte(want))+`"}` {
		t.Errorf("got %s", got)
	}
}

func TestDiffsNameFieldsAndHideFreeValues(t *testing.T) {
	got := Diff([]byte(`{"spec":{"a":[1,"],\""],"b":2},"status":1}`),
		[]byte(`{"metadata":{"annotations":{"x":"secret"}},"spec":{"a":[3,"],\""],"resources":[{"k":"secret"}],"url":"http://h?secret"}}`))
	want := `spec.a[0]: 1 -> 3
spec.b: 2 -> (none)
spec.resources[0].k: (none) -> (hidden)
spec.url: (none) -> "http://h?(hidden)"
metadata.annotations.x: (none) -> (hidden)`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func FuzzDiffAndParse(f *testing.F) {
	f.Add(`[1, {"a":"\\"}, [], "` + strings.Repeat("梅", 900) + `"]`)
	f.Add("[" + strings.Repeat("1,", 900) + "\xff")
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = Parse(text)
		var items []json.RawMessage
		if json.Unmarshal([]byte(text), &items) == nil && len(children(strings.TrimSpace(text))) != len(items) {
			t.Errorf("want %d children", len(items))
		}
		d := Diff(nil, []byte(`{"spec":`+text+"}"))
		if r, err := Parse(Trail{}.Append(Record{Diff: d}).Lines()[0]); err != nil || r.Diff != d || len(d) > MaxDiff || !utf8.ValidString(d) {
			t.Errorf("got %q, %v for %q", r.Diff, err, d)
		}
	})
}

// BenchmarkWrite measures the diff and the record for one update of a 1 KiB object.
func BenchmarkWrite(b *testing.B) {
	object := `{"kind":"Center","metadata":{"name":"a","annotations":{"n":"%01000d"}},"spec":{"region":"r"}}`
	before, after, t := fmt.Appendf(nil, object, 1), fmt.Appendf(nil, object, 2), Trail{}
	for b.Loop() {
		t = t.Append(Record{User: "alice", Groups: []string{"pentad:admins"}, Verb: "update", Kind: "Center", Name: "a", Diff: Diff(before, after)})
	}
}
