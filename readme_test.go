package pentad

import (
	"os"
	"strings"
	"testing"
)

func TestTheREADMELeadsWithTheMeasuredFiguresOfRealDatabases(t *testing.T) {
	section := func(file, title string) string {
		page, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		_, text, _ := strings.Cut(string(page), "\n## "+title+"\n")
		text, _, _ = strings.Cut(text, "\n## ")
		return text
	}
	measured := section("docs/reference/performance.md", "Stores")

	// The figures of the sample's stores follow the mention of the demo.
	lead, _, _ := strings.Cut(section("README.md", "Speed"), "`make demo`")
	rows := 0
	for line := range strings.Lines(lead) {
		if !strings.HasSuffix(line, " s |\n") {
			continue
		}

		rows++
		if _, figures, _ := strings.Cut(line, " | "); !strings.Contains(measured, figures) {
			t.Errorf("the reference doesn't have these figures of real databases: %s", line)
		}
	}

	if rows == 0 {
		t.Error("the section Speed doesn't begin with a table of real databases")
	}
}
