package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/agents/dns"
	"pentad.dev/pentad/agents/queries"
	"pentad.dev/pentad/agents/registries"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar"
	"pentad.dev/pentad/unitization/fence/mysql"
	"pentad.dev/pentad/unitization/fence/patroni"
	"pentad.dev/pentad/unitization/fence/postgres"
	"pentad.dev/pentad/unitization/fence/quorum"
	"pentad.dev/pentad/unitization/keeper"
	relay "pentad.dev/pentad/xds-relay"
	"pentad.dev/pentad/xds-relay/upstreams"
)

const docs = "../../docs"

// guides returns the text of all guides.
func guides(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	err := filepath.WalkDir(filepath.Join(docs, "guides"), func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".md" {
			return err
		}
		page, err := os.ReadFile(path)
		all.Write(page)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}

// TestDocumentedConfigurationsAreTaken reads the configurations in the guides as the processes do.
func TestDocumentedConfigurationsAreTaken(t *testing.T) {
	page := guides(t)
	for begin, config := range map[string]process.Validator{
		"name: hz-a ": &server.Config{}, "# relay.yaml": &relay.Config{}, "# agent.yaml": &agents.Config{}, "# sidecar.yaml": &sidecar.Config{},
		"# dns.yaml": &dns.Config{}, "# keeper.yaml": &keeper.Config{},
		"upstreams:": &struct {
			upstreams.Servers `json:"upstreams"`
		}{},
	} {
		examples := strings.Split(page, "```yaml\n"+begin)[1:]
		if len(examples) == 0 {
			t.Errorf("no guide has a configuration that begins with %q", begin)
		}
		for _, example := range examples {
			text, _, _ := strings.Cut(example, "```")
			reflect.ValueOf(config).Elem().SetZero()
			if err := process.ParseConfig(begin, []byte(begin+text), config); err != nil {
				t.Error(err)
			}
		}
	}
}

// TestEveryConfigurationFieldIsDocumented compares the tables in the reference with the types that the files are read into.
func TestEveryConfigurationFieldIsDocumented(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(docs, "reference", "configuration.md"))
	if err != nil {
		t.Fatal(err)
	}
	for heading, config := range map[string]any{
		"Server": server.Config{}, "Relay": relay.Config{}, "Upstream": upstreams.Server{},
		"Agent": agents.Config{}, "Registry credentials": registries.Settings{}, "Prometheus": queries.Config{},
		"Sidecar": sidecar.Config{}, "DNS server": dns.Config{}, "Keeper": keeper.Config{},
		"Driver postgres": postgres.Config{}, "Driver mysql": mysql.Config{}, "Driver quorum": quorum.Config{}, "Driver patroni": patroni.Config{},
	} {
		_, section, found := strings.Cut(string(page), "## "+heading+"\n")
		_, table, hasTable := strings.Cut(section, "|---|\n")
		if !found || !hasTable {
			t.Errorf("configuration.md has no table under the heading %q", heading)
			continue
		}
		documented, fields := documentedFields(table), fieldsOf(reflect.TypeOf(config), "")
		for _, field := range fields {
			if !slices.Contains(documented, field) {
				t.Errorf("configuration.md, %q: add a line for %s", heading, field)
			}
		}
		for _, field := range documented {
			if !slices.Contains(fields, field) {
				t.Errorf("configuration.md, %q: there is no field %s", heading, field)
			}
		}
	}
}

// documentedFields returns the paths in the first column of the table at the beginning of text, such as `a` and `b.{c,d}`.
func documentedFields(text string) (fields []string) {
	for line := range strings.Lines(strings.TrimSpace(text)) {
		if !strings.HasPrefix(line, "|") {
			break
		}
		for _, quoted := range regexp.MustCompile("`[^`]+`").FindAllString(strings.Split(line, "|")[1], -1) {
			path := strings.Trim(quoted, "`")
			prefix, last, several := strings.Cut(path, "{")
			if !several {
				fields = append(fields, path)
				continue
			}
			for name := range strings.SplitSeq(strings.TrimSuffix(last, "}"), ",") {
				fields = append(fields, prefix+name)
			}
		}
	}
	return fields
}

// fieldsOf returns the paths of all values that a file for this type may have.
func fieldsOf(of reflect.Type, path string) (fields []string) {
	switch {
	case of == reflect.TypeFor[agents.Source]():
		fields = []string{path + ".name", path + ".type"}
		for _, settings := range agents.SourceTypes() {
			fields = append(fields, fieldsOf(reflect.TypeOf(settings), path)...)
		}
		return fields
	case of == reflect.TypeFor[upstreams.Servers](), of == reflect.TypeFor[*registries.Settings](), of == reflect.TypeFor[*queries.Config]():
		return []string{path} // each has its own table
	case path == "issuers": // Kubernetes documents the items
		return []string{path}
	case of == reflect.TypeFor[keeper.Drivers](): // each block has its own table
		for block := range of.Fields() {
			name, _, _ := strings.Cut(block.Tag.Get("json"), ",")
			fields = append(fields, name)
		}
		return fields
	case of.Kind() == reflect.Pointer:
		return fieldsOf(of.Elem(), path)
	case of.Kind() == reflect.Slice && of.Elem().Kind() == reflect.Struct:
		return fieldsOf(of.Elem(), path+"[]")
	case of.Kind() != reflect.Struct || of == reflect.TypeFor[metav1.Duration]() || of == reflect.TypeFor[metav1.Time]():
		return []string{path}
	}
	for i := range of.NumField() {
		field := of.Field(i)
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case field.Anonymous && name == "":
			fields = append(fields, fieldsOf(field.Type, path)...)
		case !field.IsExported() || name == "-":
		case path == "":
			fields = append(fields, fieldsOf(field.Type, name)...)
		default:
			fields = append(fields, fieldsOf(field.Type, path+"."+name)...)
		}
	}
	return fields
}
