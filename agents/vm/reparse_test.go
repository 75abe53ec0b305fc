package vm

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"go.yaml.in/yaml/v3"
)

const commented = `# generated
---
services: # all of them

  - instances:
      # the first
      - name: a
        address: 10.0.0.1
        ports: &unused
          p: 1
# at the margin
      -
        {name: b, address: 10.0.0.2,
         ports: {p: 1}, labels: {example.com/empty: ""}}
      - {name: c, address: 10.0.0.1, ports: {p: 2}, zone: z}
    name: one
    ports: [{name: p, port: 1}]
  - {name: two, ports: [{name: p, port: 1}], instances: [{name: a, address: "::1", ports: {p: 1}}]}
...
`

const aliased = `services:
- name: one
  ports: &ports [{name: p, port: 1}]
  instances:
  - &first {name: a, address: 10.0.0.1, ports: &p {p: 1}}
  - {name: b, address: 10.0.0.2, ports: &p {p: 2}}
  - {<<: *first, name: c, address: 10.0.0.3, ports: *p}
- name: two
  ports: *ports
  instances:
  - *first
`

// misleading has strings that look like lists.
const misleading = `services:
- name: one
  ports: [{name: p, port: 1}]
  check:
    type: grpc
    service: |
      instances:
      - {name: a, address: 10.0.0.1, ports: {p: 1}}
  instances:
  - {name: b, address: 10.0.0.2, ports: {p: 1}}
- name: two
  ports: [{name: p, port: 1}]
  instances: []
  check: {type: grpc, service: "x
- {name: three, ports: [{name: p, port: 1}], instances: []}
- y"}
`

// cuttable returns files that need no decode as a whole.
func cuttable(t testing.TB) []string {
	var all []string
	for _, text := range []string{good, commented} {
		value, err := decode([]byte(text))
		check(t, err)
		all = append(all, text)
		for _, marshal := range []func(any) ([]byte, error){
			yaml.Marshal, json.Marshal, func(v any) ([]byte, error) { return json.MarshalIndent(v, "", "\t") },
		} {
			data, err := marshal(value)
			check(t, err)
			all = append(all, string(data))
		}
	}
	all = append(all, largeRegistry{perService: 4}.text(0, 8), largeRegistry{perService: 4, json: true}.text(0, 8))
	for _, text := range all {
		all = append(all, byteOrderMark+strings.ReplaceAll(text, "\n", "\r\n"))
	}
	return all
}

func doubtful() []string {
	var wide []byte
	for _, unit := range utf16.Encode([]rune(byteOrderMark + good)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	oneService, _, _ := strings.Cut(aliased, "- name: two")
	blockScalar, quoted, _ := strings.Cut(misleading, "- name: two")
	return []string{aliased, oneService, blockScalar, "services:\n- name: two" + quoted, string(wide), strings.ReplaceAll(good, "\n", "\r")}
}

// agrees compares p with Parse, and reports whether the text is valid.
func agrees(t *testing.T, p *parser, text string) bool {
	t.Helper()
	want, wantErr := Parse([]byte(text))
	if err := p.parse([]byte(text)); fmt.Sprint(err) != fmt.Sprint(wantErr) {
		t.Fatalf("%q: got error %v, want %v", text, err, wantErr)
	}
	if wantErr != nil {
		return false
	}
	var got Registry
	for _, l := range p.services {
		s := l.Service
		for _, e := range l.instances {
			s.Instances = append(s.Instances, e.unpack())
		}
		got.Services = append(got.Services, &s)
	}
	if dump(&got) != dump(want) {
		t.Fatalf("%q: got\n%swant\n%s", text, dump(&got), dump(want))
	}
	return true
}

func edit(rng *rand.Rand, text string) string {
	tokens := []string{
		" ", "  ", "\t", "\n", "\r", "\u0085", "\u2028", byteOrderMark, "#", "# c\n", "\t# c\n", "- ", "-\n", `"`, "'", `\`, ",", "[", "]", "{", "}", ": ", "? ",
		"&p ", "*p ", "|\n", ">-\n", "!!str ", "---\n", "...\n", "%TAG !! x\n", "0", "services:\n", "  instances:\n", "\xff",
	}
	lines := strings.SplitAfter(text, "\n")
	a, b, at, token := rng.IntN(len(lines)), rng.IntN(len(lines)), rng.IntN(len(text)+1), tokens[rng.IntN(len(tokens))]
	switch rng.IntN(9) {
	case 0:
		lines[a] = ""
	case 1:
		lines = slices.Insert(lines, a, lines[b])
	case 2:
		lines[a], lines[b] = lines[b], lines[a]
	case 3:
		lines[a] = token + lines[a]
	case 4:
		lines[a] = strings.TrimPrefix(lines[a], " ")
	case 5:
		return text[:at] + token + text[at:]
	case 6:
		return text[:at] + text[min(at+1, len(text)):]
	default:
		if i := strings.IndexAny(text[at:], "0123456789"); i >= 0 {
			return text[:at+i] + fmt.Sprint(1+rng.IntN(3)) + text[at+i+1:]
		}
	}
	return strings.Join(lines, "")
}

func TestAnEditedFileGivesTheSameResultAndMessagesAsAWholeDecode(t *testing.T) {
	files, seeds := append(cuttable(t), doubtful()...), 130
	if os.Getenv("PENTAD_SOAK") != "" {
		seeds *= 20
	}
	var p parser
	valid := 0
	for seed := range seeds {
		rng, text := rand.New(rand.NewPCG(uint64(seed), 1)), files[seed%len(files)]
		if !agrees(t, &p, text) {
			t.Fatalf("the test's file is invalid: %q", text)
		}
		for range 40 {
			next := edit(rng, text)
			if rng.IntN(4) == 0 {
				next = edit(rng, next)
			}
			if agrees(t, &p, next) {
				text, valid = next, valid+1
			}
		}
	}
	if valid < 8*seeds {
		t.Errorf("only %d of %d edits were valid", valid, 40*seeds)
	}
}

func TestUsualFilesAreReadInPieces(t *testing.T) {
	for _, text := range cuttable(t) {
		if _, ok := new(parser).pieces([]byte(text)); !ok {
			t.Errorf("decoded as a whole: %q", text)
		}
	}
}

func TestUnchangedInstancesAreNotDecodedAgain(t *testing.T) {
	const instances = 2000
	for _, l := range []largeRegistry{{perService: 10}, {perService: instances}, {perService: instances, json: true}} {
		var p parser
		text, port := l.text(0, instances), 0
		got := testing.AllocsPerRun(2, func() {
			port++
			check(t, p.parse([]byte(strings.Replace(text, "30050}", fmt.Sprint(port, "}"), 1))))
		})
		if got > instances {
			t.Errorf("%+v: one changed line takes %.0f allocations", l, got)
		}
	}
}

func FuzzReparse(f *testing.F) {
	for _, text := range append(cuttable(f), doubtful()...) {
		f.Add(text, strings.Replace(text, "2", "1", 1))
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		var p parser
		agrees(t, &p, before)
		agrees(t, &p, after)
	})
}
