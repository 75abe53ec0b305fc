package drill

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

func TestFlagsThatDontFitAStoryWithDatabasesAreRefused(t *testing.T) {
	for want, cfg := range map[string]Config{
		"short: only the stories postgres, mariadb and mysql":   {Short: true},
		`plant: "alive" needs story postgres, mariadb or mysql`: {Story: StoryUnits, Plant: PlantAlive},
		"story mariadb has the faults asynchronous and":         {Story: StoryMariaDB, Plant: PlantRemoval},
		"story postgres has an estate of its own":               {Story: StoryPostgres, Estate: "plain"},
		`gateways: "on" needs story units or sale`:              {Story: StoryPostgres, Gateways: GatewaysOn},
		"failover: it needs a database":                         {Failover: true},
		"the drill of failover has no planted faults":           {Story: StoryMySQL, Failover: true, Plant: PlantAlive},
		`estate: "bank" needs story postgres, mariadb or mysql`: {Story: StoryDiscovery, Estate: "bank"},
	} {
		cfg.Data = "unused"
		_, err := New(cfg)
		usage(t, err, want)
	}
}

func TestADrillWithoutItsDatabaseSaysWhatToInstall(t *testing.T) {
	if !system.Linux {
		t.Skip("the drills with databases need Linux")
	}

	t.Setenv("PATH", t.TempDir())
	data := filepath.Join(t.TempDir(), "data")
	_, err := New(Config{Story: StoryMariaDB, Data: data, Out: io.Discard})
	if want := "apt-get install mariadb-server"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
	if _, err := os.Stat(data); !errors.Is(err, os.ErrNotExist) {
		t.Error("something was created")
	}
}

func TestADrillWithDatabasesSaysThatItNeedsLinux(t *testing.T) {
	if system.Linux {
		t.Skip("only for macOS and the build tag portable")
	}

	_, err := New(Config{Story: StoryPostgres, Data: t.TempDir(), Out: io.Discard})
	if _, usage := errors.AsType[*process.UsageError](err); !usage || !strings.Contains(err.Error(), "needs Linux") {
		t.Errorf("got %v, want a usage error that names Linux", err)
	}
}
