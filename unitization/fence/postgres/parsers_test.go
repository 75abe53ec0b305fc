package postgres

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pentad.dev/pentad/unitization/fence"
)

func record(manager string, xid int, description string) string {
	return fmt.Sprintf("rmgr: %-11s len (rec/tot):     54/   150, tx: %10d, lsn: 0/01000028, prev 0/01000000, desc: %s", manager, xid, description)
}

// Transactions of each kind are interleaved at random. The reader must name the author and the time of each commit.
func TestEachCommitHasItsAuthor(t *testing.T) {
	const end = "COMMIT 2026-01-02 03:04:05.000006 UTC"
	kinds := []struct {
		by    author
		heap  []string
		close string
	}{
		{byApplication, []string{"INSERT off 1 flags 0x00, blkref #0: rel 1663/7/16400 blk 0"}, end},
		{byApplication, []string{"INSERT off: 1, flags: 0x00, blkref #0: rel 1663/7/16390 blk 0"}, end}, // the same file in another database
		{byApplication, nil, end}, // its changes are before the fork
		{byApplication, nil, "COMMIT_PREPARED 700: 2026-01-02 03:04:05.000006 UTC"},
		{byApplication, []string{"INPLACE off 1, blkref #0: rel 1663/7/1259 blk 0", "TRUNCATE nrelids 1 relids 16400"}, end},
		{byApplication, []string{"INSERT off 1, blkref #0: rel 1663/7/2619 blk 0"}, end + "; subxacts: 9"},
		{byMaintenance, []string{"UPDATE off 1, blkref #0: rel 1663/7/2619 blk 0", "INPLACE off 1, blkref #0: rel 1663/7/1259 blk 0"}, end},
		{byDriver, []string{"PRUNE latestRemovedXid 0, blkref #0: rel 1663/5/1259 blk 0", "INSERT+INIT off 1, blkref #0: rel 1663/5/16390 blk 0"}, end},
		{0, []string{"INSERT off 1, blkref #0: rel 1663/7/16400 blk 0"}, "ABORT 2026-01-02 03:04:05.000006 UTC"},
	}
	random := rand.New(rand.NewPCG(3, 4))
	reader := commitReader{tokenTable: "5/16390"}
	type running struct{ xid, kind, done int }
	var open []running
	for xid := 1; xid < 2000; xid++ {
		if len(open) < 5 {
			open = append(open, running{xid: xid, kind: random.IntN(len(kinds))})
		}
		i := random.IntN(len(open))
		r, kind := &open[i], kinds[open[i].kind]
		if r.done < len(kind.heap) {
			if _, found := reader.read(record("Heap", r.xid, kind.heap[r.done])); found {
				t.Fatalf("%q counts as a commit", kind.heap[r.done])
			}
			r.done++
			continue
		}
		got, found := reader.read(record("Transaction", r.xid, kind.close))
		if found != (kind.by != 0) || got.by != kind.by || found && !got.time.Equal(time.Date(2026, 1, 2, 3, 4, 5, 6000, time.UTC)) {
			t.Fatalf("%+v: got %+v, %t", kind, got, found)
		}
		open = append(open[:i], open[i+1:]...)
	}
}

func FuzzCommitReader(f *testing.F) {
	f.Add(record("Transaction", 7, "COMMIT 2026-01-02 03:04:05.000006 UTC"))
	f.Fuzz(func(t *testing.T, line string) {
		if c, found := new(commitReader).read(line); found && (c.by != byApplication || !strings.Contains(line, "COMMIT")) {
			t.Fatalf("got %+v", c)
		}
	})
}

func TestALockFileIsReadWhileTheServerWritesIt(t *testing.T) {
	for host, address := range map[string]string{"*": "127.0.0.1:5433", "::": "[::1]:5433", "db1": "db1:5433", "": ""} {
		content := "42\n/data\n1700000000\n5433\n/run/postgresql\n" + host + "\n  1 2\nready   \n"
		if got, want := parseLockFile(content), (lockFile{42, 1700000000, address, true, false}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		for n := range strings.Index(content, "ready") + 4 {
			if parseLockFile(content[:n]).ready {
				t.Errorf("%q counts as ready", content[:n])
			}
		}
	}
}

func FuzzParseLockFile(f *testing.F) {
	f.Add("-42\n/data\n1700000000\n5433\n\n*\n1 2\nready\n")
	f.Fuzz(func(t *testing.T, content string) {
		if lock := parseLockFile(content); lock.pid < 0 || strings.ContainsAny(lock.address, " ,/'") {
			t.Fatalf("got %+v", lock)
		}
	})
}

func TestAnyTextStaysOneValue(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	pieces := []string{`'`, `\`, ` `, `"`, `=`, `#`, `host=x`, `é`}
	folder := dataFolder(t.TempDir())
	if err := os.WriteFile(folder.path(autoConf), []byte("work_mem = '1MB'\nPrimary_Conninfo='old'\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		text := "x"
		for range 6 {
			text += pieces[random.IntN(len(pieces))]
		}
		parsed, err := pgconn.ParseConfig(keywords("host", "db1", "application_name", text, "sslmode", "disable"))
		if err != nil || parsed.Host != "db1" || parsed.RuntimeParams["application_name"] != text {
			t.Fatalf("%q: got %+v, %v", text, parsed, err)
		}
		for _, conninfo := range []string{
			keywords("application_name", text, "password", " application_name=other", "sslrootcert", "/missing"),
			"postgresql://db1/?sslmode=require&application_name=" + strings.ReplaceAll(url.QueryEscape(text), "+", "%20"),
		} {
			if got := applicationName(conninfo); got != text {
				t.Fatalf("%s: got the name %q, want %q", conninfo, got, text)
			}
		}
		if i < 3 && (folder.set(primaryConninfo, text) != nil || !folder.sets(primaryConninfo, text) || !folder.sets("work_mem", "1MB")) {
			t.Fatalf("%q is not the only value in the file, or another setting is gone", text)
		}
	}
	for _, address := range []string{"a,b:5432", "/tmp:5432", "@socket:5432", "db1:0", "db1:5432 x", "db1' x:5432", "db1"} {
		if _, _, err := splitAddress(address); err == nil {
			t.Errorf("the address %q is accepted", address)
		}
	}
}

func FuzzApplicationName(f *testing.F) {
	f.Add("host=db1 application_name = east", `it's \`)
	f.Fuzz(func(t *testing.T, conninfo, name string) {
		applicationName(conninfo)
		if got := applicationName(keywords("password", conninfo, "application_name", name)); got != name {
			t.Fatalf("got %q, want %q", got, name)
		}
	})
}

func TestTheTokenAlwaysFitsInTheNameOfAStandby(t *testing.T) {
	seen := map[string]bool{}
	for _, member := range []string{"hz-a", "HZ-A", `a", *`, strings.Repeat("a", 42), strings.Repeat("a", 62) + "b", strings.Repeat("a", 63)} {
		name := standbyName(member, math.MaxUint64)
		if len(name) > maxName || strings.ContainsAny(name, `"' *`) || !strings.HasSuffix(name, "_18446744073709551615") || seen[strings.ToLower(name)] {
			t.Errorf("%q has the name %q", member, name)
		}
		seen[strings.ToLower(name)] = true
	}
}

func TestAcknowledgementsAreReadInEachSyntax(t *testing.T) {
	for names, want := range map[string]int{"": 0, "*": 1, "a, b": 1, "2a, b": 1, "2 (a, b)": 2, "FIRST 2(a, b)": 2, ` any 3 ("a", b, c)`: 3} {
		if got := acknowledgements(names); got != want {
			t.Errorf("%q: got %d, want %d", names, got, want)
		}
	}
}

func TestTheLagIsNotTheTimeThatTheStoreWasIdle(t *testing.T) {
	var meter lagMeter
	for _, step := range []struct {
		second           int64
		primary, standby lsn
		sinceCommit      time.Duration
		want             time.Duration
	}{
		{1, 110, 100, time.Hour, 0},
		{5, 110, 110, 4 * time.Second, 0},
		{3600, 110, 110, time.Hour, 0},
		{3605, 120, 110, time.Hour, 5 * time.Second},
		{3700, 130, 110, time.Hour, 100 * time.Second},
		{3705, 140, 135, 300 * time.Millisecond, 300 * time.Millisecond},
		{3710, 138, 138, time.Second, 0}, // a new primary with less WAL
	} {
		got := meter.measure(time.Unix(step.second, 0), step.primary, step.standby, step.sinceCommit, true)
		if got.age != step.want || got.bytes != uint64(step.primary-step.standby) {
			t.Errorf("%+v: got %+v", step, got)
		}
	}
}

func TestAFullDiskIsRed(t *testing.T) {
	for free, want := range map[uint64]fence.Light{1 << 20: fence.Red, 500 << 20: fence.Yellow, 50 << 30: fence.Green} {
		if got := checkDisk([]disk{{"/data", 60 << 30, 100 << 30, nil}, {"/wal", free, 100 << 30, nil}}); got.Light != want || !strings.Contains(got.Finding, "/wal") {
			t.Errorf("with %s: got %+v, want %s", size(free), got, want)
		}
	}
}

func TestValidateNamesTheField(t *testing.T) {
	for want, edit := range map[string]func(*Config){
		"dataDir:":      func(c *Config) { c.DataDir = "data" },
		"binDir:":       func(c *Config) { c.BinDir = "/a\nb" },
		"role:":         func(c *Config) { c.Role = strings.Repeat("r", 64) },
		"passwordFile:": func(c *Config) { c.PasswordFile = "" },
		"tls.mode:":     func(c *Config) { c.TLS.Mode = "allow" },
		"tls.caFile:":   func(c *Config) { c.TLS.Mode = "verify-full" },
		"tls.certFile":  func(c *Config) { c.TLS.CertFile = "/cert" },
		"allow[0]:":     func(c *Config) { c.Allow = []string{"everything"} },
	} {
		config := Config{DataDir: "/data", PasswordFile: "/password"}
		if err := config.Validate(); err != nil {
			t.Fatal(err)
		}
		edit(&config)
		if err := config.Validate(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want an error about %s", err, want)
		}
	}
}
