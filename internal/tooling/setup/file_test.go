package setup

import (
	"encoding/binary"
	"errors"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"pentad.dev/pentad/process"
)

const example = `domain: example.com
regions:
  east: {machines: {e1: 10.1.0.5, e2: 10.1.0.6}}
  west: {machines: {w1: 10.2.0.5, w2: 10.2.0.6}}
  north: {machines: {n1: 10.3.0.5}, arbiter: true}
databases:
  db: {type: postgres, primary: e2, standbys: [w2]}
applications:
  gitea: {machines: [e1, w1], unit: gitea.service, port: 3000, health: /api/healthz, host: git.example.com, database: db}
`

// edited returns the example after some replacements, which are pairs of an old and a new text.
func edited(t testing.TB, pairs ...string) string {
	t.Helper()
	text := example
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(text, pairs[i]) {
			t.Fatalf("the example lacks %q", pairs[i])
		}
		text = strings.Replace(text, pairs[i], pairs[i+1], 1)
	}
	return text
}

func parse(text string, before History) (*Layout, error) {
	file := &File{}
	if err := process.ParseConfig("setup.yaml", []byte(text), file); err != nil {
		return nil, err
	}
	return NewLayout(file, before)
}

func mustParse(t testing.TB, text string, before History) *Layout {
	t.Helper()
	l, err := parse(text, before)
	if err != nil {
		t.Fatalf("%v, in:\n%s", err, text)
	}
	return l
}

func demand(t *testing.T, err error, all ...string) {
	t.Helper()
	for _, want := range all {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestAWrongFileIsRefusedWithFieldValueAndRemedy(t *testing.T) {
	const end, second = "database: db}\n", "database: db}\n  web: {database: db, "
	for _, c := range []struct{ old, wrong, field, value, remedy string }{
		// Topologies that can't survive the loss of a region.
		{"  north: {machines: {n1: 10.3.0.5}, arbiter: true}\n", "", "regions:", "2 regions", "arbiter: true is enough"},
		{"[w2]", "[]", "databases.db.standbys:", "empty", "name a machine in another region"},
		{"[w2]", "[e1]", "databases.db.standbys:", "e1", "one machine in each region"},
		{"[w2]", "[w1, w2]", "databases.db.standbys:", "w2", "one machine in each region"},
		{"[w2]", "[n1]", "databases.db.standbys:", "n1", "choose another machine"},
		{"[e1, w1]", "[e1, e2]", "applications.gitea.machines:", "[e1 e2]", "add a machine in another"},
		{"[e1, w1]", "[]", "applications.gitea.machines:", "[]", "add a machine in another"},

		{"domain: example.com", "domain: Example_", "domain:", "Example_", "must"},
		{"domain:", "firstPort: 80\ndomain:", "firstPort:", "80", "must be 1024 to"},
		{"domain:", "roundTrip: 2s\ndomain:", "roundTrip:", "2s", "at most 400ms"},
		{"domain:", "gateway: {cert: tls.crt}\ndomain:", "gateway:", "tls.crt", "absolute paths"},
		{"  east:", "  East:", "regions:", "East", "lower-case"},
		{"10.1.0.5", "e1.example.com", "regions.east.machines.e1:", "e1.example.com", "the IP address"},
		{"10.1.0.5", "127.0.0.1", "regions.east.machines.e1:", "127.0.0.1", "other machines reach it"},
		{"10.2.0.5", "10.1.0.5", "regions.west.machines.w1:", "10.1.0.5", "also the address of e1"},
		{"w1: 10", "e1: 10", "regions.west.machines:", "e1", "its own name"},
		{"n1: 10.3.0.5", "n1: 10.3.0.5, n2: 10.3.0.6", "regions.north.machines:", "2 machines", "exactly one"},
		{"type: postgres", "type: oracle", "databases.db.type:", "oracle", "must be postgres or mariadb"},
		{"type: postgres", "type: postgres, version: 12", "databases.db.version:", "12", "upgrade the database"},
		{"primary: e2", "primary: e9", "databases.db.primary:", "e9", "no machine in regions"},
		{"database: db", "database: other", "applications.gitea.database:", "other", "one of the databases: db"},
		{"gitea.service", "gitea", "applications.gitea.unit:", `"gitea"`, "as in gitea.service"},
		{"port: 3000", "port: 70000", "applications.gitea.port:", "70000", "1 to 65535"},
		{"port: 3000", "port: http", "port", "string", "must"},
		{"port: 3000", "prot: 3000", "applications.gitea.prot", "prot", "unknown field"},
		{"port: 3000", "port: 7401", "applications.gitea.port:", "7401", "set firstPort"},
		{"port: 3000", "port: 80", "gateway.port:", "80", "change one of them"},
		{"port: 3000", "port: 3000, when: sometimes", "applications.gitea.when:", "sometimes", "single"},
		{"port: 3000, ", "", "applications.gitea.port:", "required", "with health"},
		{"/api/healthz", "healthz", "applications.gitea.health:", "healthz", "must be a path"},
		{"git.example.com", "'https://git.example.com'", "host", "https://git.example.com", "must"},
		{"port: 3000", "port: 3000, state: [{name: a, hook: 'ftp://a'}]", "applications.gitea.state[0].hook:", "", "http or https"},
		{end, second + "machines: [e1, w1], unit: gitea.service}\n", "applications.web.unit:", "gitea.service", "also the unit of gitea"},
		{end, second + "machines: [e2, w2], unit: a.service, port: 5432}\n", "applications.web.port:", "5432", "change one of them"},
	} {
		t.Run(c.field+c.value, func(t *testing.T) {
			_, err := parse(edited(t, c.old, c.wrong), History{})
			demand(t, err, c.field, c.value, c.remedy)
		})
	}
}

func TestFilesFromWindowsMeanTheSame(t *testing.T) {
	crlf := strings.ReplaceAll(example, "\n", "\r\n")
	wide := func(order binary.AppendByteOrder) string {
		var data []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + crlf)) {
			data = order.AppendUint16(data, unit)
		}
		return string(data)
	}

	want := mustParse(t, example, History{}).File
	for name, text := range map[string]string{
		"CRLF": crlf, "BOM": "\ufeff" + crlf, "UTF-16LE": wide(binary.LittleEndian), "UTF-16BE": wide(binary.BigEndian),
	} {
		if got, err := parse(text, History{}); err != nil || !reflect.DeepEqual(got.File, want) {
			t.Errorf("%s: got %+v and %v, want %+v", name, got, err, want)
		}
	}
}

func TestAnEstateThatRunsRefusesChangesThatItCouldNotFollow(t *testing.T) {
	before := mustParse(t, example, History{}).History
	for _, c := range []struct{ old, changed, want string }{
		{"example.com", "example.org", "domain: was example.com, and is now example.org"},
		{"10.1.0.5", "10.1.0.9", "regions.east.machines.e1: was 10.1.0.5, and is now 10.1.0.9"},
		{"primary: e2", "primary: e1", "databases.db.primary: was e2, and is now e1"},
		{"[w2]", "[w2], key: {header: x-user, function: Modulo, shards: 4}", "databases.db.key: was none"},
		{"[e1, w1]", "[e2, w1]", "applications.gitea.machines: e1 is missing"},
		{"  gitea:", "  forge:", "applications: gitea is missing"},
	} {
		text := edited(t, c.old, c.changed)
		before.Applied = false
		mustParse(t, text, before)

		before.Applied = true
		_, err := parse(text, before)
		if demand(t, err, c.want); !errors.Is(err, ErrChanged) {
			t.Errorf("got %v, want %v", err, ErrChanged)
		}
	}
}

func TestTheSummarySaysWhatNeedsAPerson(t *testing.T) {
	s := mustParse(t, example, History{}).Summary()
	if len(s.Needs) != 2 || !strings.Contains(s.Needs[0], "the death of e1 alone") {
		t.Errorf("got %q, want the deaths of e1 and w1", s.Needs)
	}
	for _, want := range []string{"127.0.0.1:15432", "any files that it keeps", "A key can't be added later"} {
		if !strings.Contains(strings.Join(s.Notes, "\n"), want) {
			t.Errorf("the notes %q lack %q", s.Notes, want)
		}
	}

	if got := mustParse(t, edited(t, "[e1, w1]", "[e1, e2, w1, w2]"), History{}).Summary().Needs; len(got) > 0 {
		t.Errorf("with two machines in each region: got %q, want nothing", got)
	}
}
