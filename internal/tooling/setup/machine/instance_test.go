package machine

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/ops/package/systemd"
)

func TestTheStartCommandIsReadAsSystemdReadsIt(t *testing.T) {
	for name, c := range map[string]struct {
		files []string
		want  string
	}{
		"plain":            {[]string{"[Service]\nExecStartPre=/a\nExecStart = /b --c=d\n"}, "/b --c=d"},
		"BOM and CRLF":     {[]string{"\ufeff[Service]\r\nExecStart=/a\r\n"}, "/a"},
		"continued":        {[]string{"[Service]\nExecStart=/a\\\n# a comment\n  -b\n"}, "/a -b"},
		"continued to EOF": {[]string{"[Service]\nExecStart=/a \\\n"}, "/a"},
		"comments":         {[]string{"[Service]\n#ExecStart=/a\n;ExecStart=/b\nExecStart=/c # d"}, "/c # d"},
		"another section":  {[]string{"[Service]\n[Socket]\nExecStart=/a\n", "ExecStart=/b\n"}, ""},
		"added":            {[]string{"[Service]\nExecStart=/a\n", "[Service]\nExecStart=/b\n"}, "/a;/b"},
		"replaced":         {[]string{"[Service]\nExecStart=/a\n", "[Service]\nExecStart=\nExecStart=/b\n"}, "/b"},
	} {
		if got := strings.Join(startCommands(c.files), ";"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAUnitIsWrappedOrRefusedWithTheRemedy(t *testing.T) {
	const run = "/usr/bin/pentad run --config /etc/pentad-run/app/run.yaml -- "
	for _, c := range []struct{ start, property, value, want string }{
		{`/bin/app "a b" %i $OPTIONS`, "Type", "notify", "\nExecStart=" + run + `/bin/app "a b" %i $OPTIONS` + "\n"},
		{"-/bin/app", "Type", "simple", "\nExecStart=-" + run + "/bin/app\n"},
		{"/bin/app", "ProtectSystem", "strict", "\nReadWritePaths=/var/lib/pentad-run/app\n"},
		{"+/bin/app", "Type", "simple", "remove that prefix"},
		{"/bin/app", "Type", "forking", "use Type=simple"},
		{"", "Type", "simple", "must have one ExecStart"},
		{"/bin/app", "LoadState", "not-found", "install the application here"},
		{"/bin/app", "DynamicUser", "yes", "remove that setting"},
		{"/bin/app", "TriggeredBy", "app.socket", "app.socket activates it"},
	} {
		path := filepath.Join(t.TempDir(), "app.service")
		if err := os.WriteFile(path, []byte("[Service]\nExecStart="+c.start+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		u := unit{"LoadState": "loaded", "FragmentPath": path}
		u[c.property] = c.value

		text, err := new(installation).wrap(t.Context(), setup.Instance{Application: "app", Unit: "app.service"}, u, false)
		if got := fmt.Sprint(string(text), err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestEachServiceHasAUnitThatReadsItsConfiguration(t *testing.T) {
	for _, dir := range []string{setup.ServerDir, setup.AgentDir, setup.RelayDir} {
		s := setup.Service{Kind: filepath.Base(dir), Dir: dir}
		text, err := systemd.Units.ReadFile(unitOf(s))
		if err != nil {
			t.Fatal(err)
		}

		commands := startCommands([]string{string(text)})
		if len(commands) != 1 || !strings.HasPrefix(commands[0], programPath+" ") || !strings.Contains(commands[0], s.Kind+".yaml") {
			t.Errorf("%s starts %q, want %s with %s.yaml", unitOf(s), commands, programPath, s.Kind)
		}
		if want := "StateDirectory=" + filepath.Base(dataDirOf(s)) + "\n"; !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q", unitOf(s), want)
		}
	}
}

// Whatever a unit has, the drop-in replaces its commands with one.
func FuzzStartCommands(f *testing.F) {
	f.Add("[Service]\nExecStart=/a \\\n# b\n  -c\n")
	f.Add("\ufeff[Service]\r\nExecStart=-/a\r\nExecStart=\r\nExecStart=/b %i\r\n[Install]\r\n")

	f.Fuzz(func(t *testing.T, text string) {
		for _, command := range startCommands([]string{text}) {
			if command == "" || strings.Contains(command, "\n") {
				t.Fatalf("got the command %q, want one line", command)
			}
			if strings.HasSuffix(command, `\`) {
				continue // it has no meaning for systemd
			}

			got := startCommands([]string{text, fmt.Sprintf(applicationDropIn, "", "/etc", command)})
			if want := []string{"/usr/bin/pentad run --config /etc/run.yaml -- " + command}; !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}
