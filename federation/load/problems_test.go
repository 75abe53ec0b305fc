package load

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"pentad.dev/pentad/federation/feed"
)

func FuzzProblemsReachTheReaderWithinLimits(f *testing.F) {
	f.Add("too large", uint8(1))
	f.Add("a\n\x1b[2J\xff", uint8(MaxProblems))
	f.Add(strings.Repeat("<", maxMessage-1)+"ää", uint8(MaxProblems+1))
	f.Fuzz(func(t *testing.T, message string, n uint8) {
		set, err := feed.OpenSet("", feed.Options{})
		if err != nil {
			t.Fatal(err)
		}
		writer, reader := NewWriter(set.Log(FeedID("a/r", 1)), time.Second), NewReader(set)
		if err := writer.Write(Status{Center: "a"}); err != nil || len(reader.Problems()) > 0 {
			t.Fatalf("a relay without a report: got %v, %v", reader.Problems(), err)
		}
		for _, n := range []int{int(n), 0} {
			name := strings.Repeat("s", maxName)
			err := writer.SetProblems(slices.Repeat([]Problem{{name, "NotServed", message, true, name}}, n))
			got, reports := reader.Problems()["a/r"]
			if err != nil || !reports || len(got) != min(n, MaxProblems) || n > MaxProblems && !strings.Contains(got[MaxProblems-1].Message, "more problems") {
				t.Fatalf("got %d of %d problems: %v", len(got), n, err)
			}
			for _, p := range got {
				if len(p.Message) > maxMessage || !utf8.ValidString(p.Message) || strings.ContainsFunc(p.Message, unicode.IsControl) {
					t.Fatalf("got the message %q", p.Message)
				}
			}
		}
	})
}
