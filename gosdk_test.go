package pentad

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// go test compiles Example functions, so the guide's snippets can't go out of date unnoticed.
func TestEachSnippetOfTheGoGuideIsAnExample(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	examples, function := map[string]bool{}, regexp.MustCompile(`(?ms)^func Example\w*\(\) \{(\n.*?)^\}`)
	for _, dir := range []string{
		"client", "unitization/guard", "unitization/route", "unitization/shed", "unitization/fence/webhook", "xds-relay/bootstrap",
	} {
		for _, example := range function.FindAllStringSubmatch(read(dir+"/example_test.go"), -1) {
			examples[strings.ReplaceAll(example[1], "\n\t", "\n")] = true
		}
	}
	snippets := regexp.MustCompile("(?s)```go(\n.*?)```").FindAllStringSubmatch(read("docs/guides/connect/go-sdk.md"), -1)
	if len(snippets) == 0 {
		t.Fatal("the guide has no snippets")
	}
	for _, snippet := range snippets {
		if !examples[snippet[1]] {
			t.Errorf("this snippet is not the body of an Example function:%s", snippet[1])
		}
	}
}
