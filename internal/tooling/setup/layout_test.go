package setup

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar"
	relay "pentad.dev/pentad/xds-relay"
)

// randomFile returns a valid file that uses random features.
func randomFile(r *rand.Rand) *File {
	f := &File{Domain: "example.com", Regions: map[string]Region{}, Databases: map[string]Database{}, Applications: map[string]Application{}}
	address := []string{"10.%d.0.%d", "fd00:%d::%d"}[r.IntN(2)]
	if r.IntN(2) == 0 {
		f.FirstPort, f.Gateway = 20000, Gateway{Cert: "/etc/tls.crt", Key: "/etc/tls.key", Proxies: 1}
	}

	// working has the machines of each region that is no arbiter.
	var working [][]string
	for i := range minRegions + r.IntN(3) {
		region := Region{Machines: map[string]string{}, Arbiter: i >= 2 && r.IntN(2) == 0}
		for j := 0; j == 0 || j < 3 && !region.Arbiter && r.IntN(2) == 0; j++ {
			region.Machines[fmt.Sprintf("m%d-%d", i, j)] = fmt.Sprintf(address, i+1, j+1)
		}
		f.Regions[fmt.Sprintf("%c%d", 'a'+r.IntN(26), i)] = region
		if !region.Arbiter {
			working = append(working, sorted(region.Machines))
		}
	}

	someRegions := func() []int { return r.Perm(len(working))[:min(len(working), 2+r.IntN(2))] }
	oneIn := func(regions []int) (machines []string) {
		for _, i := range regions {
			machines = append(machines, working[i][r.IntN(len(working[i]))])
		}
		return machines
	}

	for i := range 1 + r.IntN(3) {
		name, members := fmt.Sprint("db", i), oneIn(someRegions())
		db := Database{Type: Postgres, Primary: members[0], Standbys: members[1:], Port: 5432 + i}
		if i == 0 && r.IntN(2) == 0 {
			db.Type, db.Port = MariaDB, 0
		}

		regions := someRegions()
		for range r.IntN(3) {
			n := len(f.Applications)
			f.Applications[fmt.Sprint("app", n)] = randomApplication(r, n, name, oneIn(regions))
			if r.IntN(3) == 0 {
				db.Key = &Key{ShardingKey: v1alpha1.ShardingKey{Header: "x-user", Function: v1alpha1.KeyModulo}, Shards: 16}
			}
		}
		f.Databases[name] = db
	}
	return f
}

func randomApplication(r *rand.Rand, n int, database string, machines []string) Application {
	app := Application{Machines: machines, Unit: fmt.Sprintf("app%d.service", n), Database: database}
	app.When = []sidecar.When{"", sidecar.Active, sidecar.Single}[r.IntN(3)]
	if r.IntN(4) > 0 {
		app.Port, app.GRPC = 3000+n, r.IntN(4) == 0
		app.Host = []string{"", fmt.Sprintf("app%d.example.com", n)}[r.IntN(2)]
	}
	if r.IntN(2) == 0 {
		app.State = new([]State{{Name: "uploads"}, {Name: "index", Hook: "http://127.0.0.1:9000/copy"}}[:r.IntN(3)])
	}
	return app
}

// checkLayout checks what must hold for every file that is accepted.
func checkLayout(t *testing.T, l *Layout) {
	t.Helper()
	servers := l.servers()
	if n := len(servers); n < 3 || n%2 == 0 || len(l.regionsOf(servers)) != n {
		t.Errorf("the servers %v must be an odd number, each in its own region", servers)
	}
	if got := l.Summary().Machines; len(got) != len(l.History.Machines) {
		t.Errorf("the summary has the machines %v, want %v", got, l.History.Machines)
	}
	checkObjectsYAML(t, l)
	checkAdmission(t, l)

	var listening, needed []string
	for _, machine := range l.History.Machines {
		b, err := l.Bundle(machine)
		check(t, err)
		checkConfigurations(t, b)

		var ports []string
		for _, address := range listens(l, b) {
			_, port, _ := net.SplitHostPort(address)
			if slices.Contains(ports, port) {
				t.Errorf("%s uses port %s twice", machine, port)
			}
			ports, listening = append(ports, port), append(listening, address)
		}
		for _, peer := range slices.Concat(b.Peers, b.Origins) {
			needed = append(needed, peer.Address)
		}
	}

	for _, address := range needed {
		if !slices.Contains(listening, address) {
			t.Errorf("a machine needs %s, where nothing listens", address)
		}
	}
}

func listens(l *Layout, b *Bundle) (all []string) {
	for _, s := range b.Services {
		all = append(all, s.Listens...)
	}
	for _, m := range b.Members {
		all = append(all, l.at(b.Name, m.Port), m.Keeper.Listen.GRPC, m.Keeper.Listen.Admin)
	}
	for _, i := range b.Instances {
		all = append(all, i.Listens...)
	}
	return all
}

// checkObjectsYAML checks that the file for kubectl declares the same as pentad setup apply.
func checkObjectsYAML(t *testing.T, l *Layout) {
	t.Helper()
	text, err := l.ObjectsYAML()
	check(t, err)

	documents := strings.Split("\n"+string(text), "\n---\n")[1:]
	for i, want := range l.Objects() {
		got := v1alpha1.New(v1alpha1.KindOf(want))
		check(t, yaml.UnmarshalStrict([]byte(documents[i]), got))
		if v1alpha1.Default(got); !v1alpha1.SpecEqual(got, want) {
			t.Errorf("objects.yaml has:\n%s\nwant %+v", documents[i], want)
		}
	}
}

// checkAdmission checks that the servers' state machine accepts the objects in their order.
func checkAdmission(t *testing.T, l *Layout) {
	t.Helper()
	machine, err := intent.New(intent.Config{})
	check(t, err)

	index := uint64(0)
	apply := func(what string, c *intentpb.Command) {
		index++
		c.Id, c.ProposedAtUnixMs = fmt.Appendf(nil, "%0*d", intent.IDSize, index), time.Now().UnixMilli()
		encoded, err := intent.Encode(c)
		check(t, err)

		result, err := intent.DecodeResult(machine.Apply(index, encoded))
		if check(t, err); !result.OK {
			t.Errorf("%s is refused: %v", what, result.Errors())
		}
	}

	apply("the server", &intentpb.Command{Operation: &intentpb.Command_SetServer{SetServer: &intentpb.SetServer{Server: &intentpb.Server{
		Name: "s", Region: "r", Center: "c", Folder: string(uuid.NewUUID()), Raft: "s:1", Grpc: "s:2", Api: "s:3", Level: intent.Level,
	}}}})
	apply("the level", &intentpb.Command{Operation: &intentpb.Command_RaiseLevel{RaiseLevel: &intentpb.RaiseLevel{Level: intent.Level}}})

	for _, o := range l.Objects() {
		o.SetUID(uuid.NewUUID())
		o.SetGeneration(1)
		o.SetCreationTimestamp(metav1.Now())
		v1alpha1.DeriveStatus(o, machine.View().Lookup())
		value, err := json.Marshal(o)
		check(t, err)

		create := &intentpb.Create{Kind: v1alpha1.KindOf(o), Name: o.GetName(), Value: value}
		apply(create.GetKind()+" "+o.GetName(), &intentpb.Command{Operation: &intentpb.Command_Create{Create: create}})
	}
}

// checkConfigurations checks that a bundle can be read again, and that each process accepts its file.
func checkConfigurations(t *testing.T, b *Bundle) {
	t.Helper()
	data, err := b.Encode()
	check(t, err)
	b, err = DecodeBundle(data)
	check(t, err)

	for name, content := range b.Files {
		config, known := map[string]process.Validator{
			"server.yaml":  &server.Config{},
			"relay.yaml":   &relay.Config{},
			"agent.yaml":   &agents.Config{},
			"sidecar.yaml": &sidecar.Config{},
			"run.yaml":     &sidecar.Config{},
		}[path.Base(name)]
		if known {
			check(t, process.ParseConfig(name, content, config))
		}
	}
}

func TestEveryValidFileGivesAConsistentEstate(t *testing.T) {
	for seed := range uint64(30) {
		text, err := yaml.Marshal(randomFile(rand.New(rand.NewPCG(seed, 0))))
		check(t, err)
		if checkLayout(t, mustParse(t, string(text), History{})); t.Failed() {
			t.Fatalf("seed %d:\n%s", seed, text)
		}
	}
}

func FuzzFile(f *testing.F) {
	f.Add(example)
	for seed := range uint64(3) {
		text, err := yaml.Marshal(randomFile(rand.New(rand.NewPCG(seed, 0))))
		check(f, err)
		f.Add(string(text))
	}

	f.Fuzz(func(t *testing.T, text string) {
		if l, err := parse(text, History{}); err == nil {
			checkLayout(t, l)
		}
	})
}
