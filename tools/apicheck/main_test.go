package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestOnlyIncompatibleChangesAreReported(t *testing.T) {
	const (
		others   = "\ntype Lookup interface{ Get() Member }\nfunc List() []Member { return nil }\n"
		released = "type Member struct{ Name string }" + others
		moved    = "import \"m/answers\"\ntype Member = answers.Member" + others
	)
	for name, c := range map[string]struct{ client, answers, want string }{
		"a list behind a pointer":   {"type Member struct{ Name string; Tags *[]string }" + others, "", ""},
		"a slice in a struct":       {"type Member struct{ Name string; Tags []string }" + others, "", "old is comparable, new is not"},
		"a method in an interface":  {strings.Replace(released, "Get()", "Close(); Get()", 1), "", "Lookup.Close: added"},
		"a moved type":              {moved, "type Member struct{ Name string }", ""},
		"a slice in a moved type":   {moved, "type Member struct{ Name string; Tags []string }", "old is comparable, new is not"},
		"a moved type with no name": {moved, "type Member struct{}", "Member.Name: removed"},
	} {
		t.Run(name, func(t *testing.T) {
			breaks, err := compare(module(t, released, ""), module(t, c.client, c.answers), []string{"./client", "./answers"})
			if err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(breaks, "\n"); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// module writes a module with two packages, and returns its directory.
func module(t *testing.T, client, answers string) string {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":             {Data: []byte("module m\ngo 1.26\n")},
		"client/client.go":   {Data: []byte("package client\n" + client)},
		"answers/answers.go": {Data: []byte("package answers\n" + answers)},
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
