package timeline

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

const s = time.Second

func TestRowsFollowTheOwnersOfEachRange(t *testing.T) {
	c := Chart{End: 10 * s, Outages: []Outage{{From: s, To: 8 * s, Centers: []string{"a"}}}, Shards: []Change{
		{At: 5 * s, Name: "users", Last: 4, Centers: []string{"b"}},
		{At: 2 * s, Name: "users", Last: 4, Centers: []string{"a"}, Closed: true},
		{At: -s, Name: "users", Last: 5, Centers: []string{"a"}},
		{Name: "global", Centers: []string{"a", "b"}},
	}}
	var got []string
	for _, row := range c.rows(c.Shards) {
		got = append(got, fmt.Sprint(row))
	}
	want := []string{
		"{global [{0s 10s owned a, b }]}",
		"{users 0–4 [{0s 1s owned a } {1s 2s silent a } {2s 5s closed  } {5s 10s owned b }]}",
		"{users 5 [{0s 1s owned a } {1s 8s silent a } {8s 10s owned a }]}",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFoldingShowsTheLongestPauseAndKeepsOutliersApart(t *testing.T) {
	c := Chart{End: 10 * s}
	for i := range 50 {
		name := fmt.Sprintf("u%02d", i)
		c.Shards = append(c.Shards, Change{Name: name, Centers: []string{"a"}, Closed: true})
		if i != 7 {
			c.Shards = append(c.Shards, Change{At: 5*s + time.Duration(i)*s/100, Name: name, Centers: []string{"b"}})
		}
	}
	svg := c.SVG(Words{})
	for want, n := range map[string]int{"tl-label": 2, ">u49 +48</text>": 1, ">5.49 s</text>": 1, ">u07</text>": 1, ">≥ 10 s</text>": 1} {
		if got := strings.Count(svg, want); got != n {
			t.Errorf("got %q %d times, want %d:\n%s", want, got, n, svg)
		}
	}
}

func FuzzTextStaysTextUnderAStrictPolicy(f *testing.F) {
	f.Add(`"><script>&`, int64(s))
	f.Add("\x00\xff"+strings.Repeat("杭州", 500), int64(math.MaxInt64))
	f.Add("", int64(0))
	f.Fuzz(func(t *testing.T, text string, end int64) {
		c := Chart{
			End: time.Duration(end), Shards: []Change{{Name: text, Centers: []string{text}}}, Marks: []Mark{{Text: text}}, Outages: []Outage{{}},
			Steps: []Row{{text, []Bar{{To: s, Kind: Kind(text), Text: text, Detail: text}}}},
		}
		allowed := strings.Fields("svg g title text rect path class viewBox role aria-label x y width height rx d")
		for d := xml.NewDecoder(strings.NewReader(c.SVG(Words{text, text, text, text, text, text}))); ; {
			token, err := d.Token()
			if errors.Is(err, io.EOF) {
				return
			} else if err != nil {
				t.Fatal(err)
			}
			if e, ok := token.(xml.StartElement); ok {
				for _, a := range append(e.Attr, xml.Attr{Name: e.Name}) {
					if !slices.Contains(allowed, a.Name.Local) {
						t.Errorf("the chart contains %s", a.Name.Local)
					}
				}
			}
		}
	})
}

func TestFormat(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0 s", 1: "1 ms", s / 4: "250 ms", 5678 * time.Millisecond: "5.68 s", 150 * s: "150 s", 180 * s: "3 min", 190 * s: "3 min 10 s", 7199 * s: "2 h",
	} {
		if got := Format(d); got != want {
			t.Errorf("%s: got %q, want %q", d, got, want)
		}
	}
}
