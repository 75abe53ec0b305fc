package dataplanes

import (
	"os"
	"strings"
	"testing"
)

func TestTheDocumentedExamplesAreLinesOfTheProgramsThatTestsRun(t *testing.T) {
	page, err := os.ReadFile("../../docs/guides/connect/data-planes.md")
	if err != nil {
		t.Fatal(err)
	}
	for language, file := range map[string]string{"Go": "caller.go", "Java": "Caller.java", "Node": "caller.js", "Python": "caller.py"} {
		program, err := os.ReadFile("testdata/" + file)
		if err != nil {
			t.Fatal(err)
		}
		_, section, _ := strings.Cut(string(page), "\n### "+language+"\n")
		parts := strings.Split(section, "```")
		if len(parts) < 3 {
			t.Fatalf("the page has no example for %s", language)
		}
		_, example, _ := strings.Cut(parts[1], "\n")
		for line := range strings.Lines(example) {
			if line = strings.TrimSpace(line); !strings.Contains(string(program), line) {
				t.Errorf("%s lacks a line of the example: %s", file, line)
			}
		}
	}
}
