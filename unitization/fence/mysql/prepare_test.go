package mysql

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

// withFiles returns a driver whose data folder has empty files.
func withFiles(t *testing.T, files ...string) *Driver {
	t.Helper()
	config := Config{DataDir: t.TempDir(), Socket: "/nonexistent/socket", PasswordFile: "/nonexistent/password"}
	for _, name := range files {
		path := filepath.Join(config.DataDir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(name), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	d, err := New(config, fence.Site{Command: []string{"/nonexistent/mariadbd"}, Server: struct{ fence.Server }{}, Folder: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

const accounts = "mysql/global_priv.frm"

func TestPrepareRefusesAWrongDataFolderByName(t *testing.T) {
	for want, files := range map[string][]string{
		fence.ErrNoData.Error():           {"lost+found/1", "my.cnf"},
		"is not a data folder of MariaDB": {"PG_VERSION"},
		"belongs to Oracle's MySQL":       {"mysql.ibd", "auto.cnf"},
	} {
		if _, err := withFiles(t, files...).Prepare(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", files, err, want)
		}
	}
}

func TestTheFirstStartDecidesWhetherAMemberWasThePrimary(t *testing.T) {
	d := withFiles(t, accounts, "master.info")
	for range 2 {
		launch, err := d.Prepare(t.Context())
		if err != nil || launch.WasPrimary || !slices.Contains(launch.Args, "--read-only=1") {
			t.Fatalf("got %+v, %v", launch, err)
		}
		_ = os.Remove(filepath.Join(d.config.DataDir, "master.info"))
	}
}

func TestPrepareGoesOnWithAnInterruptedCopy(t *testing.T) {
	const fresh = ownFolder + "/new/"
	whole := []string{accounts, "my.cnf", "new/t.ibd"}
	for _, c := range []struct {
		phase       string
		files, want []string
	}{
		{loading, []string{accounts, "old/t.ibd", fresh + "new/t.ibd"}, []string{accounts, "old/t.ibd"}},
		{clearing, []string{accounts, "my.cnf", "old/t.ibd", fresh + accounts, fresh + "new/t.ibd"}, whole},
		{clearing, []string{"my.cnf", "old/t.ibd", fresh + accounts, fresh + "new/t.ibd", fresh + "backup-my.cnf"}, whole},
		{moving, []string{"my.cnf", accounts, fresh + "new/t.ibd"}, whole},
		{placed, whole, whole},
	} {
		d := withFiles(t, c.files...)
		if err := d.note(func(n *notes) { n.Copy = &copyNote{Phase: c.phase} }); err != nil {
			t.Fatal(err)
		}
		launch, err := d.Prepare(t.Context())
		var got []string
		_ = fs.WalkDir(os.DirFS(d.config.DataDir), ".", func(path string, entry fs.DirEntry, _ error) error {
			if !entry.IsDir() && entry.Name() != "reserve" {
				got = append(got, path)
			}
			return nil
		})
		if slices.Sort(got); err != nil || !slices.Equal(got, slices.Sorted(slices.Values(c.want))) {
			t.Errorf("%s with %v: got %v, %v, want %v", c.phase, c.files, got, err, c.want)
		}
		if hidden := slices.Contains(launch.Args, "--skip-networking"); hidden != (c.phase == loading) {
			t.Errorf("%s: the arguments are %v", c.phase, launch.Args)
		}
	}
}

func TestValidateNamesEachWrongField(t *testing.T) {
	err := Config{DataDir: "data", Socket: "/" + strings.Repeat("s", 200), User: "me@host", CAFile: "ca.pem", Allow: []string{"x"}, CopyCommand: []string{""}}.Validate()
	for _, field := range []string{"dataDir", "socket", "user", "passwordFile", "caFile", "allow[0]", "copyCommand[0]"} {
		if err == nil || !strings.Contains("\n"+err.Error(), "\n"+field+":") {
			t.Errorf("got %v, want an error for %s", err, field)
		}
	}
}

func TestOtherVersionsAreNamed(t *testing.T) {
	for version, want := range map[string]string{
		"8.4.3": "Red Oracle's MySQL", "10.6.18-MariaDB": "Red 10.6", "11.4.2-MariaDB-log": "Yellow 11.4", "10.11.19-MariaDB-0+deb12u1": "Green 10.11.19",
	} {
		light, text, _ := strings.Cut(want, " ")
		if got := (&facts{variables: row{"version": version}}).server(); string(got.Light) != light || !strings.Contains(got.Finding, text) {
			t.Errorf("%s: got %+v, want %s", version, got, want)
		}
	}
}

func TestTheManualHasTheSetupWithAllPrivileges(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/guides/connect/stores/mariadb.md")
	if err != nil || !strings.Contains(string(manual), "```sql\n"+Setup+"```") {
		t.Errorf("the manual differs from Setup (%v)", err)
	}
	grants := strings.Split(strings.Join(strings.Fields(Setup), " "), "; ")
	if got := (&facts{grants: grants}).privileges(); got.Light != fence.Green {
		t.Errorf("got %+v", got)
	}
}
