package pentad

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeBlock    = regexp.MustCompile("(?s)\n *```.*?\n *```")
	heading      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchors = regexp.MustCompile(`[^\pL\pN_ -]`)
	markdownLink = regexp.MustCompile(`\]\(([^)\s:]+)\)`) // the address of a web page has a colon
	pageName     = regexp.MustCompile(`(?:^|[^\w/]|\.\./|/doc/pentad/)(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
)

// TestLinksInDocumentsLeadSomewhere checks links to files of this repository, and the headings that they name.
func TestLinksInDocumentsLeadSomewhere(t *testing.T) {
	all := readPages(t)
	for file, text := range all {
		for _, link := range markdownLink.FindAllStringSubmatch(text, -1) {
			path, anchor, _ := strings.Cut(link[1], "#")
			target := file
			if path != "" {
				target = filepath.Join(filepath.Dir(file), path)
			}
			all.check(t, file, target, anchor)
		}
	}
}

// TestPagesThatCodeNamesExist checks the pointers in messages, comments, scripts, units, alerts and dashboards.
func TestPagesThatCodeNamesExist(t *testing.T) {
	all := readPages(t)
	for file, text := range readFiles(t, "", ".go", ".proto", ".sh", ".py", ".js", ".html", ".yaml", ".json", ".service") {
		for line := range strings.Lines(text) {
			if !strings.Contains(line, "docs/") { // much faster than the expression
				continue
			}
			for _, name := range pageName.FindAllStringSubmatch(line, -1) {
				all.check(t, file, name[1], name[2])
			}
		}
	}
}

// TestTheManualLinksToNoDesignPage keeps what users need in the manual. A DESIGN.md is for people who change its package.
func TestTheManualLinksToNoDesignPage(t *testing.T) {
	for file, text := range readPages(t) {
		if inManual := file == "README.md" || strings.HasPrefix(file, "docs/"); !inManual || strings.HasPrefix(file, "docs/contributing/") {
			continue
		}
		for _, link := range markdownLink.FindAllStringSubmatch(text, -1) {
			if strings.Contains(link[1], "DESIGN.md") {
				t.Errorf("%s links to %s: move what users need into the manual", file, link[1])
			}
		}
	}
}

// pages has the text of each Markdown file without its code blocks, by path.
type pages map[string]string

func readPages(t *testing.T) pages {
	t.Helper()
	all := readFiles(t, ".md")
	for file, text := range all {
		all[file] = codeBlock.ReplaceAllString(text, "")
	}
	return all
}

// check reports if target doesn't exist, or is a page without the anchor.
func (p pages) check(t *testing.T, from, target, anchor string) {
	t.Helper()
	if _, err := os.Stat(target); err != nil {
		t.Errorf("%s points to a file that doesn't exist: %v", from, err)
		return
	}
	text, isPage := p[target]
	matches := func(found []string) bool { return anchorOf(found[1]) == anchor }
	if anchor != "" && isPage && !slices.ContainsFunc(heading.FindAllStringSubmatch(text, -1), matches) {
		t.Errorf("%s points to #%s, but %s has no such heading", from, anchor, target)
	}
}

// anchorOf returns the name by which GitHub links a heading.
func anchorOf(heading string) string {
	return strings.ReplaceAll(notInAnchors.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

// readFiles returns the repository's files with one of the extensions, by path.
func readFiles(t *testing.T, extensions ...string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (path == "data" || path != "." && path != ".ci" && strings.HasPrefix(entry.Name(), ".")):
			return fs.SkipDir
		case !entry.Type().IsRegular() || !slices.Contains(extensions, filepath.Ext(path)):
			return nil
		}
		content, err := os.ReadFile(path)
		files[path] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
