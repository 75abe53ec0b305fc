package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode/utf16"

	yamlv3 "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"
)

func wide(text string) string {
	var data []byte
	for _, c := range utf16.Encode([]rune("\ufeff" + text)) {
		data = append(data, byte(c), byte(c>>8))
	}
	return string(data)
}

func allocated(run func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestEveryDecoderRefusesAnExcessInLittleMemory(t *testing.T) {
	long := strings.Repeat("x", 100_000)
	aliases := "a: &a " + long + "\nb: [" + strings.Repeat("*a,", 3000) + "]"
	tags := "%TAG !t! " + long + "\n---\n" + strings.Repeat("- !t!a b\n", 3000)
	doubling := "- &a0 []\n"
	for i := range 70 {
		doubling += fmt.Sprintf("- &a%d [*a%d, *a%[2]d]\n", i+1, i)
	}

	decoders := map[string]func([]byte) error{
		"Unmarshal":       func(data []byte) error { return Default().Unmarshal(data, new(any)) },
		"UnmarshalStrict": func(data []byte) error { return Default().UnmarshalStrict(data, new(any)) },
		"StrictJSON":      func(data []byte) error { _, err := Default().StrictJSON(data); return err },
		"Documents":       func(data []byte) error { _, err := Default().Documents(data); return err },
		"CheckFiles": func(data []byte) error {
			path := filepath.Join(t.TempDir(), "file")
			return errors.Join(os.WriteFile(path, data, 0o600), CheckFiles(path+".missing", path))
		},
	}

	for _, c := range []struct{ text, want string }{
		{aliases, "line 2: aliases expand the input to more than 16 MiB: use *a"},
		{wide(aliases), "aliases expand"},
		{doubling, "aliases expand the input to more than 1000000 keys"},
		{"&a [*a]", "200 levels"},
		{strings.Repeat("- ", 300), "200 levels"},
		{strings.Repeat("- a\n", 1<<20), "about 1048577 keys and values"},
		{strings.Repeat("---\n", 1<<20), "keys and values"},
		{"[" + strings.Repeat("{},", 1<<20) + "0]", "keys and values"},
		{tags, "%TAG"},
		{wide(tags), "%TAG"},
		{strings.Repeat("x", 16<<20+1), "more than 16 MiB"},
	} {
		for name, decode := range decoders {
			var err error
			used := allocated(func() { err = decode([]byte(c.text)) })

			if _, limit := errors.AsType[*LimitError](err); !limit || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s of %.20q: got %v, want %q", name, c.text, err, c.want)
			}
			if used > uint64(16<<20+10*len(c.text)) {
				t.Errorf("%s of %.20q: allocated %d MiB", name, c.text, used>>20)
			}
		}
	}
}

func TestInputsShareABudget(t *testing.T) {
	for _, text := range []string{"[1, 2, 3, 4, 5]", "[&a [b], *a, *a]"} {
		budget := &Budget{Bytes: 1 << 20, Nodes: 10}
		_, first := budget.Documents([]byte(text))
		_, second := budget.Documents([]byte(text))
		if first != nil || second == nil {
			t.Errorf("%s: got %v and %v, want only the second to fail", text, first, second)
		}
	}
}

func TestManyRepeatedKeysGiveAShortError(t *testing.T) {
	for keys, want := range map[int]string{maxKeys: `line 2: mapping key "a"`, maxKeys + 1: "the limit is 2000"} {
		data := bytes.Repeat([]byte("a: b\n"), keys)
		for document := range Default().Trees(data) {
			if _, err := Value(document); err == nil || !strings.Contains(err.Error(), want) || len(err.Error()) > 200 {
				t.Errorf("Value: got %.300v, want %q", err, want)
			}
		}
		if _, err := Default().StrictJSON(data); err == nil || len(err.Error()) > 3000 {
			t.Errorf("StrictJSON: got %.300v, want a short error", err)
		}
	}
}

const merged = "base: &base {on: yes, port: 010}\nmore:\n  <<: *base\n  text: |\n    a, *b & c: [\n"

func TestFilesMeanWhatTheyMeanToKubectl(t *testing.T) {
	for _, text := range []string{
		"", "# nothing", merged, wide(merged), "\ufeff" + merged, strings.ReplaceAll(merged, "\n", "\r\n"),
		"%YAML 1.1\n%TAG !e! tag:example.com,2000:\n---\n" + merged + "...\n", "{\n\t\"a\": 1\n}\n```",
	} {
		want, wantErr := yaml.YAMLToJSONStrict([]byte(text))
		if got, err := Default().StrictJSON([]byte(text)); fmt.Sprint(err) != fmt.Sprint(wantErr) || !bytes.Equal(got, want) {
			t.Errorf("%q: got %s, %v, want %s", text, got, err, want)
		}
	}
}

func countNodes(node *yamlv3.Node) int {
	nodes := 1
	for _, child := range node.Content {
		nodes += countNodes(child)
	}
	return nodes
}

// checkBounds checks that the estimate bounds the parser's nodes, and that the budget bounds the result.
func checkBounds(t *testing.T, text string) {
	data, nodes := []byte(text), 0
	for document, err := range Default().Trees(data) {
		if err == nil {
			nodes += countNodes(document.Content[0])
		}
	}
	if estimate := estimateNodes(data); nodes > 3*estimate {
		t.Errorf("%q has %d nodes, but the estimate is %d", text, nodes, estimate)
	}

	budget := &Budget{Bytes: 1000, Nodes: 100}
	if result, _ := budget.StrictJSON(data); len(result) > 6*budget.Bytes+30*budget.Nodes {
		t.Errorf("%q gives %d bytes", text, len(result))
	}
	_, _ = Default().Documents(data)
}

func TestRandomTextsStayWithinTheBounds(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	words := strings.Split("-|- |?|? |:|: |,|[|]|{|}|a|'a'|\"a\"|&a |*a|!t |\n|\n |\r|\u0085|\u2028|---|...| #|\t", "|")
	for range 3000 {
		var piece string
		for range 1 + random.IntN(4) {
			piece += words[random.IntN(len(words))]
		}

		text := strings.Repeat(piece, 20)
		for _, text := range []string{text, wide(text), "[" + text + "]", "{" + text + "}"} {
			checkBounds(t, text)
		}
	}
}

func FuzzBounds(f *testing.F) {
	f.Add(merged)
	f.Fuzz(checkBounds)
}
