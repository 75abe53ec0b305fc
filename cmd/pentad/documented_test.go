package main

import (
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

// pages returns the pages that document the configurations of processes.
func pages(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	for _, name := range []string{
		"run/install.md", "connect/data-planes.md", "connect/upstreams.md", "connect/dns.md", "connect/http.md",
		"connect/stores/keeper.md", "connect/stores/postgres.md", "connect/stores/mariadb.md", "connect/stores/etcd.md", "connect/stores/patroni.md",
	} {
		page, err := os.ReadFile(filepath.Join("..", "..", "docs", "guides", name))
		if err != nil {
			t.Fatal(err)
		}
		all.Write(page)
	}
	return all.String()
}

// TestDocumentedConfigurationsAreTaken reads the configurations in the pages as the processes do.
func TestDocumentedConfigurationsAreTaken(t *testing.T) {
	page := pages(t)
	for begin, config := range map[string]process.Validator{
		"name: hz-a ": &server.Config{}, "# relay.yaml": &relay.Config{}, "# agent.yaml": &agents.Config{}, "# sidecar.yaml": &sidecar.Config{},
		"# dns.yaml": &dns.Config{}, "# keeper.yaml": &keeper.Config{},
		"upstreams:": &struct {
			upstreams.Servers `json:"upstreams"`
		}{},
	} {
		_, after, found := strings.Cut(page, "```yaml\n"+begin)
		text, _, closed := strings.Cut(after, "```")
		if !found || !closed {
			t.Errorf("no page has a configuration that begins with %q", begin)
			continue
		}
		if err := process.ParseConfig(begin, []byte(begin+text), config); err != nil {
			t.Error(err)
		}
	}
}

// TestEveryConfigurationFieldIsDocumented compares the tables in the pages with the types that the files are read into.
func TestEveryConfigurationFieldIsDocumented(t *testing.T) {
	page := pages(t)
	for heading, config := range map[string]any{
		"### Fields of a server\n": server.Config{}, "### Fields of a relay\n": relay.Config{}, "### Fields of an agent\n": agents.Config{},
		"### Fields of a sidecar\n": sidecar.Config{}, "## Fields of an upstream\n": upstreams.Server{},
		"### Fields of a DNS server\n": dns.Config{}, "## Fields of a keeper\n": keeper.Config{},
		"## Fields of the block postgres\n": postgres.Config{}, "## Fields of the block mysql\n": mysql.Config{},
		"## Fields of the block quorum\n": quorum.Config{}, "## Fields of the block patroni\n": patroni.Config{},
	} {
		_, table, found := strings.Cut(page, heading)
		if !found {
			t.Errorf("no page has the heading %q", heading)
			continue
		}
		documented, fields := documentedFields(table), fieldsOf(reflect.TypeOf(config), "")
		for _, field := range fields {
			if !slices.Contains(documented, field) {
				t.Errorf("docs, %q: add a line for %s", strings.TrimSpace(heading), field)
			}
		}
		for _, field := range documented {
			if !slices.Contains(fields, field) {
				t.Errorf("docs, %q: there is no field %s", strings.TrimSpace(heading), field)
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
	case of == reflect.TypeFor[upstreams.Servers](): // has its own table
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
	case of.Kind() != reflect.Struct || of == reflect.TypeFor[metav1.Duration]():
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
