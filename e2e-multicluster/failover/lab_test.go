//go:build linux && e2e

package failover

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/e2e-multicluster/netns"
	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/unitization/fence/postgres/local"
)

// The sites a and b each have a member of the pair. The site c has the third vote, and the writer.
var sites, members = []string{"a", "b", "c"}, []string{"a", "b"}

// Each site has a machine for servers, agents, relays, etcd or the monitor. A database has its own machine.
func control(site string) string  { return "control-" + site }
func database(site string) string { return "database-" + site }

const writerMachine = "writer-c"

// distance has the round trips a-b, a-c and b-c in milliseconds.
type distance [3]int

func (d distance) String() string {
	if d[0] == d[1] && d[1] == d[2] {
		return fmt.Sprintf("%dms", d[0])
	}
	return fmt.Sprintf("%d-%d-%dms", d[0], d[1], d[2])
}

// patience limits each wait. It is long, because the machine may be busy.
var patience = await.Poll{Within: 3 * time.Minute, Every: 250 * time.Millisecond}

// lab is the machines of one pair. Each is a network namespace with a directory.
type lab struct {
	*testing.B
	net       *netns.Network
	machines  []string
	dir, logs string
	owner     local.Account
	started   []*exec.Cmd
}

// newLab returns machines on which nothing runs. The caller must close it.
func newLab(b *testing.B, d distance, logs string) *lab {
	l := &lab{B: b, logs: logs}
	l.machines = []string{control("a"), control("b"), control("c"), database("a"), database("b"), writerMachine}

	var err error
	l.owner, err = local.Owner()
	l.must(err)
	l.dir, err = os.MkdirTemp(os.Getenv(isolatedVariable), "") // the owner can't enter b.TempDir
	l.must(err)
	l.must(os.MkdirAll(logs, 0o755))

	var places []netns.Place
	for _, machine := range l.machines {
		places = append(places, netns.Place{Name: machine, Region: machine[len(machine)-1:]})
		l.must(os.Mkdir(l.path(machine), 0o755))
	}
	l.handOver()

	hub, err := netns.New("hub")
	l.must(err)
	l.net, err = netns.NewNetwork(hub, places...)
	l.must(err)

	trips := map[string]int{"ab": d[0], "ac": d[1], "bc": d[2]}
	for _, from := range places {
		for _, to := range places {
			if from != to {
				trip := trips[min(from.Region, to.Region)+max(from.Region, to.Region)]
				l.must(l.net.SetLink(from.Name, to.Name, netns.Link{Delay: time.Duration(trip) * time.Millisecond / 2}))
			}
		}
	}
	return l
}

func (l *lab) close() {
	for _, machine := range l.machines {
		l.powerOff(machine)
	}
	for _, cmd := range l.started {
		_ = cmd.Wait() // it was killed
	}

	l.net.Close()
	l.must(os.RemoveAll(l.dir))
}

// powerOff kills all processes of a machine. The machine first loses its routes, so no peer gets a reset.
func (l *lab) powerOff(machine string) {
	host := l.net.Host(machine)
	l.must(host.IP("route flush table main"))

	namespace, err := os.Readlink(fmt.Sprintf("/proc/self/task/%d/ns/net", host.ID()))
	l.must(err)

	await.Poll{Within: patience.Within, Every: time.Millisecond}.Must(l, "the processes of "+machine+" end", func() bool {
		none := true
		links, _ := filepath.Glob("/proc/[0-9]*/ns/net")
		for _, link := range links {
			pid, _ := strconv.Atoi(strings.Split(link, "/")[2])
			if target, _ := os.Readlink(link); target == namespace && pid != os.Getpid() {
				_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
				none = false
			}
		}
		return none
	})
}

func (l *lab) ip(machine string) string { return l.net.Host(machine).Address.String() }

func (l *lab) address(machine string, port int) string {
	return fmt.Sprintf("%s:%d", l.ip(machine), port)
}

func (l *lab) path(parts ...string) string { return filepath.Join(l.dir, filepath.Join(parts...)) }

// dataDir returns the data directory of a site's database.
func (l *lab) dataDir(site string) string { return l.path(database(site), "data") }

// handOver gives all files to the user who runs the processes.
func (l *lab) handOver() { l.must(exec.Command("chown", "-R", l.owner.Name+":", l.dir).Run()) }

// configure writes a file in YAML, and returns its path.
func (l *lab) configure(machine, name string, config any) string {
	text, err := yaml.Marshal(config)
	l.must(err)

	path := l.path(machine, name+".yaml")
	l.must(os.WriteFile(path, text, 0o644))
	return path
}

func (l *lab) command(ctx context.Context, machine string, args ...string) *exec.Cmd {
	home := l.path(machine)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = home
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(l.owner.UID), Gid: uint32(l.owner.GID)}}

	// An empty PG_REGRESS_SOCK_DIR makes pg_autoctl use TCP instead of the Unix socket that all machines would share.
	cmd.Env = []string{
		"PATH=" + postgresBin + ":/usr/bin:/bin", "HOME=" + home, "XDG_RUNTIME_DIR=" + home,
		"PG_REGRESS_SOCK_DIR=", "PGHOST=localhost",
	}
	return cmd
}

// start starts a process that runs until its machine is powered off.
func (l *lab) start(machine, name string, args ...string) {
	log, err := os.Create(filepath.Join(l.logs, machine+"-"+name+".log"))
	l.must(err)
	defer log.Close()

	cmd := l.command(context.Background(), machine, args...)
	cmd.Stdout, cmd.Stderr = log, log
	l.must(l.net.Host(machine).Start(cmd))
	l.started = append(l.started, cmd)
}

// run runs a command to its end, and returns its output.
func (l *lab) run(machine string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(l.Context(), patience.Within)
	defer cancel()

	var out strings.Builder
	cmd := l.command(ctx, machine, args...)
	cmd.Stdout, cmd.Stderr = &out, &out
	l.must(l.net.Host(machine).Start(cmd))

	if err := cmd.Wait(); err != nil {
		return out.String(), fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, &out)
	}
	return out.String(), nil
}

// connect logs in at PostgreSQL from a machine.
func (l *lab) connect(ctx context.Context, from, options string) (*pgx.Conn, error) {
	config, err := pgx.ParseConfig("port=5432 sslmode=disable client_encoding=UTF8 " + options)
	if err != nil {
		return nil, err
	}

	config.DialFunc = l.net.Host(from).Dial
	config.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol // one round trip for a statement
	return pgx.ConnectConfig(ctx, config)
}

// query reads one value as the superuser, without delay.
func (l *lab) query(machine, dbname string, into any, sql string, args ...any) error {
	ctx, cancel := context.WithTimeout(l.Context(), 10*time.Second)
	defer cancel()

	conn, err := l.connect(ctx, machine, "host=127.0.0.1 user=postgres dbname="+dbname)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)

	return conn.QueryRow(ctx, sql, args...).Scan(into)
}

// holds returns an error unless a query returns true.
func (l *lab) holds(machine, dbname, sql string) error {
	var yes bool
	if err := l.query(machine, dbname, &yes, sql); err != nil || yes {
		return err
	}
	return fmt.Errorf("%s: got false for %s", machine, sql)
}

func (l *lab) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}
