// Command reference prints docs/reference/http.md. Run it in the root of the repository.
package main

import (
	"bytes"
	_ "embed"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"text/template"

	"pentad.dev/pentad/federation/internal/routes"
)

//go:embed http.md.tmpl
var page string

// words has the page's name for each policy.
var words = map[any]string{
	routes.Reader:              "reader",
	routes.OwnerOrEstateReader: "owner or estate reader",
	routes.EstateReader:        "estate reader",
	routes.Operator:            "operator",
	routes.Admin:               "admin",

	routes.Concurrent:  "concurrent",
	routes.SharedQueue: "shared queue",
	routes.OwnQueue:    "own queue",
	routes.Stream:      "stream",

	routes.Always:   "always",
	routes.Failures: "failures",
}

func main() {
	t := template.Must(template.New("page").Funcs(template.FuncMap{"rows": rows}).Parse(page))
	if err := t.Execute(os.Stdout, routes.MaxBody); err != nil {
		log.Fatal(err)
	}
}

// rows returns a table of the routes below a prefix.
func rows(prefix string) (string, error) {
	all := slices.Clone(routes.All())
	slices.SortStableFunc(all, func(a, b routes.Route) int { return strings.Compare(a.Path(), b.Path()) })

	var out strings.Builder
	out.WriteString("| route | purpose | parameters | response | [role](#policies) | limit | audit |\n")
	out.WriteString("|---|---|---|---|---|---|---|\n")

	for _, r := range all {
		if !strings.HasPrefix(r.Path(), prefix) {
			continue
		}

		response, err := linkTo(reflect.TypeOf(r.Answer))
		if err != nil {
			return "", fmt.Errorf("route %q: %w", r.Pattern, err)
		}
		fmt.Fprintf(&out, "| `%s` | %s | %s | %s | %s | %s | %s |\n",
			r.Pattern, r.Summary, r.Input, response, words[r.Role], words[r.Limit], words[r.Audit])
	}
	return out.String(), nil
}

// linkTo returns a link to the file that declares the type of a response, which may be nil.
func linkTo(t reflect.Type) (string, error) {
	if t == nil {
		return "", nil
	}
	if t.Kind() == reflect.Slice {
		element, err := linkTo(t.Elem())
		return "list of " + element, err
	}

	files, _ := filepath.Glob("crds/answers/*.go") // the pattern is valid
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		if bytes.Contains(source, []byte("\ntype "+t.Name()+" ")) {
			return fmt.Sprintf("[%s](../../%s)", t.Name(), filepath.ToSlash(file)), nil
		}
	}
	return "", fmt.Errorf("crds/answers doesn't declare the type %s", t)
}
