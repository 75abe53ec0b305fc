// Package charts renders the chart pentad-store for pentad dev, which must work without Helm. It has only the template functions that
// this chart's objects need, and checks no values.
package charts

import (
	"crypto/sha256"
	"embed"
	"encoding/json"
	"fmt"
	"strings"
	"text/template"

	"pentad.dev/pentad/internal/foundation/yamlfile"
)

//go:embed all:pentad-store
var embedded embed.FS

// Values are values of a chart. A nested map must have this type too.
type Values = map[string]any

// Member is one installation of the chart pentad-store. Its fields are YAML.
type Member struct {
	// Objects is for the member's cluster.
	Objects string
	// Store is the Store, and Workload the entry in the Cluster's spec.workloads, as Helm prints them after an installation.
	Store, Workload string
}

// files is Helm's object Files.
type files struct{}

// Get returns a file of the chart.
func (files) Get(name string) (string, error) {
	content, err := embedded.ReadFile("pentad-store/" + name)
	return string(content), err
}

// RenderStore renders the chart pentad-store. The values must have a tag or a digest for Pentad's image.
func RenderStore(namespace string, values Values) (Member, error) {
	defaults, err := files{}.Get("values.yaml")
	if err != nil {
		return Member{}, err
	}
	var all Values
	if err := yamlfile.Default().UnmarshalStrict([]byte(defaults), &all); err != nil {
		return Member{}, err
	}
	merge(all, values)

	chart := template.New("")
	include := func(name string, data any) (string, error) {
		var text strings.Builder
		err := chart.ExecuteTemplate(&text, name, data)
		return text.String(), err
	}
	chart.Funcs(functions()).Funcs(template.FuncMap{"include": include})
	if _, err := chart.ParseFS(embedded, "pentad-store/templates/_helpers.tpl", "pentad-store/templates/member.yaml"); err != nil {
		return Member{}, err
	}

	var member Member
	root := Values{"Values": all, "Release": Values{"Namespace": namespace}, "Files": files{}}
	for name, text := range map[string]*string{
		"member.yaml":           &member.Objects,
		"pentad-store.store":    &member.Store,
		"pentad-store.workload": &member.Workload,
	} {
		if *text, err = include(name, root); err != nil {
			return Member{}, err
		}
	}
	return member, nil
}

func merge(into, from Values) {
	for key, value := range from {
		old, wasMap := into[key].(Values)
		if nested, isMap := value.(Values); wasMap && isMap {
			merge(old, nested)
		} else {
			into[key] = value
		}
	}
}

func functions() template.FuncMap {
	return template.FuncMap{
		"list":      func(items ...any) []any { return items },
		"contains":  func(part, text string) bool { return strings.Contains(text, part) },
		"replace":   func(from, to, text string) string { return strings.ReplaceAll(text, from, to) },
		"sha256sum": func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) },
		"nindent": func(spaces int, text string) string {
			return strings.ReplaceAll("\n"+text, "\n", "\n"+strings.Repeat(" ", spaces))
		},
		"toJson": func(value any) (string, error) {
			text, err := json.Marshal(value)
			return string(text), err
		},
	}
}
