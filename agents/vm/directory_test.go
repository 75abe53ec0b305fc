package vm

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/agents/source"
)

// fileWith returns a registry file with one instance for each "service:port".
func fileWith(services ...string) string {
	text := "services:\n"
	for _, s := range services {
		name, port, _ := strings.Cut(s, ":")
		text += fmt.Sprintf("- name: %s\n  ports: [{name: p, port: 1}]\n  instances:\n  - {name: i, address: 10.0.0.1, ports: {p: %s}}\n", name, port)
	}
	return text
}

func TestADirectoryWithdrawsAServiceOnlyOnEvidence(t *testing.T) {
	d, now, got := directory{path: t.TempDir()}, time.Now(), "nothing"
	for _, step := range []struct {
		what, file, text string // no text removes the file
		wait             time.Duration
		want, problem    string
	}{
		{"empty at the start", "README", "x", 0, "nothing", "has no file that ends in"},
		{"bad at the start", "b.YML", "x", 0, "nothing", "b.YML is refused"},
		{"a part is not the whole", "a.yaml", fileWith("a:1", "c:1"), 0, "nothing", "b.YML is refused"},
		{"all good", "b.YML", fileWith("b:1"), 0, "a:1 b:1 c:1", ""},
		{"an editor takes a file away", "b.YML", "", removalDelay / 2, "a:1 b:1 c:1", ""},
		{"and writes it again", "b.YML", fileWith("b:2"), time.Hour, "a:1 b:2 c:1", ""},
		{"one bad file", "b.YML", fileWith("b:3", "c:0"), 0, "a:1 b:2 c:1", "services[1].instances[0].ports.p"},
		{"others go on, and c may have moved", "a.yaml", fileWith("a:2"), time.Hour, "a:2 b:2 c:1", "b.YML is refused"},
		{"corrected", "b.YML", fileWith("b:3", "c:3"), 0, "a:2 b:3 c:3", ""},
		{"a duplicate", "a.yaml", fileWith("a:4", "c:4"), time.Hour, "a:4 b:3 c:3", "service c is in both"},
		{"a removed file", "b.YML", "", removalDelay, "a:4 c:4", ""},
		{"emptied", "a.yaml", "", time.Hour, "a:4 c:4", "add one with services: []"},
		{"filled again in part", "a.json", `{"services": []}`, 0, "a:4 c:4", ""},
		{"empty on purpose", "README", "", removalDelay, "", ""},
	} {
		if path := filepath.Join(d.path, step.file); step.text == "" {
			check(t, os.Remove(path))
		} else {
			replaceFile(t, path, step.text)
		}
		var r reading
		for _, pause := range []time.Duration{0, settled, step.wait} {
			now = now.Add(pause)
			if r = d.load(now); r.changed {
				var all []string
				for _, s := range r.services {
					all = append(all, fmt.Sprint(s.Name, ":", s.instances[0].unpack().Ports["p"]))
				}
				slices.Sort(all)
				got = strings.Join(all, " ")
			}
		}
		if got != step.want || (r.err == nil) != (step.problem == "") || r.err != nil && !contains(r.err, step.problem) {
			t.Fatalf("%s: got %q and %v, want %q and %q", step.what, got, r.err, step.want, step.problem)
		}
	}
}

func TestTheFirstContentOfADirectoryWaitsForAFileThatIsBeingWritten(t *testing.T) {
	d, now := directory{path: t.TempDir(), patience: time.Hour}, time.Now()
	replaceFile(t, filepath.Join(d.path, "a.yaml"), fileWith("a:1"))
	b, err := os.Create(filepath.Join(d.path, "b.yaml"))
	check(t, err)
	if r := d.load(now); r.changed || r.err != nil || r.again == 0 {
		t.Fatalf("while b.yaml is open: got %+v", r)
	}
	_, err = b.WriteString(fileWith("b:1"))
	check(t, err, b.Close())
	d.load(now)
	if r := d.load(now.Add(settled)); len(d.inForce) != 2 {
		t.Errorf("got %v and %v, want both services", d.inForce, r.err)
	}
}

func TestEventsAloneFollowADirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "registry")
	r, _ := startWith(t, dir, never, func(s *Source) { s.cfg.Path += "/" })
	check(t, r.complains("doesn't exist"), os.Mkdir(dir, 0o700), r.complains("has no file"))
	for _, name := range []string{".a.yaml.swp", "a.yaml~", "#a.yaml#", ".#a.yaml", "._a.yaml", "~$a.yaml", "4913", "a.yaml.tmp", "a.yaml.dpkg-old"} {
		replaceFile(t, filepath.Join(dir, name), "not a registry")
	}
	a, b := filepath.Join(dir, "a.yaml"), filepath.Join(dir, "b.yaml")
	replaceFile(t, a, fileWith("a:1"))
	replaceFile(t, b, fileWith("b:1"))
	check(t, r.shows("a 10.0.0.1:1 READY", "b 10.0.0.1:1 READY"), r.complains(""))
	replaceFile(t, b, "x")
	check(t, r.complains(b), os.WriteFile(a, []byte(fileWith("a:2")), 0o600), r.shows("a 10.0.0.1:2 READY", "b 10.0.0.1:1 READY"))
	check(t, os.Remove(b), r.shows("a 10.0.0.1:2 READY"), os.RemoveAll(dir))
	check(t, r.until(soon, "a lost source", func() bool { return errors.Is(r.problem, source.ErrLost) }), r.shows("a 10.0.0.1:2 READY"))
	check(t, os.Mkdir(dir, 0o700), r.complains("has no file"))
	replaceFile(t, a, fileWith("a:3"))
	check(t, r.shows("a 10.0.0.1:3 READY"), r.complains(""))
}

// The kubelet writes each version of a ConfigMap into a new directory, and then replaces the link ..data. A key is a link to a file, or
// to a directory if the volume's items have paths.
func TestAMountedConfigMapIsFollowed(t *testing.T) {
	for link, sub := range map[string]string{"a.yaml": "", "registry": "registry"} {
		mount := t.TempDir()
		check(t, os.Symlink(filepath.Join("..data", link), filepath.Join(mount, link)))
		r, stop := startWith(t, filepath.Join(mount, sub), never, func(*Source) {})
		for port := 1; port <= 3; port++ {
			version, next := fmt.Sprint("..", port), filepath.Join(mount, "..data_tmp")
			check(t, os.MkdirAll(filepath.Join(mount, version, sub), 0o700))
			replaceFile(t, filepath.Join(mount, version, sub, "a.yaml"), fileWith(fmt.Sprint("a:", port)))
			check(t, os.Symlink(version, next), os.Rename(next, filepath.Join(mount, "..data")), os.RemoveAll(filepath.Join(mount, fmt.Sprint("..", port-1))))
			check(t, r.shows(fmt.Sprintf("a 10.0.0.1:%d READY", port)), r.complains(""))
		}
		stop()
	}
}

func TestABadDirectoryIsRefusedAtTheStart(t *testing.T) {
	emptyFiles := func(n int) func(string) error {
		return func(path string) (err error) {
			for i := range n {
				err = errors.Join(err, os.WriteFile(fmt.Sprint(path, i, ".yaml"), nil, 0o600))
			}
			return err
		}
	}
	for want, spoil := range map[string]func(string) error{
		"has 1001 files":      emptyFiles(maxFiles),
		"and 2 more problems": emptyFiles(maxProblems + 2),
		"67108864 bytes are allowed": func(path string) error {
			return errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, maxSize))
		},
		"b.yaml is not a regular file": func(path string) error { return syscall.Mkfifo(path, 0o600) },
		"b.yaml doesn't exist":         func(path string) error { return os.Symlink("nowhere", path) },
		"service a is in both":         func(path string) error { return os.Symlink("a.yaml", path) },
	} {
		settings, env := Settings{Path: t.TempDir()}, source.Environment{Name: "vms", Dir: t.TempDir(), Log: quiet}
		_, err := settings.New(env)
		replaceFile(t, filepath.Join(settings.Path, "a.yaml"), fileWith("a:1"))
		check(t, err, CheckFile(settings.Path), spoil(filepath.Join(settings.Path, "b.yaml")))
		if _, err := settings.New(env); err == nil || !contains(err, want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
