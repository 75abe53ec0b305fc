package pentad

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "pentad.dev/pentad/"

// wall lists what the packages in a folder may import. It doesn't apply to test files, because they don't ship.
type wall struct {
	folder string // with everything below it, unless a deeper folder has its own wall
	may    []string
}

// walls are the import walls in docs/contributing/packages.md. For each package, the wall of the deepest folder applies. A package may
// always import packages in the folder of its wall.
var walls = []wall{
	{"process", nil},
	{"crds", nil},
	{"internal/tooling/kind", nil},
	{"internal/tooling/image", nil},
	{"internal/foundation/stall", nil},
	{"internal/foundation/yamlfile", nil},
	{"internal/presentation/recoveryexplain", []string{"client", "crds", "process/backoff", "unitization/recovery"}},
	{"internal/presentation/interpret", []string{"crds", "unitization/route"}},
	{"internal/control/changecontrol", []string{"crds", "federation/application/rollout"}},
	{"internal/presentation/storestate", []string{"crds"}},
	{"internal/presentation/console", []string{
		"client", "federation/application", "unitization/shift", "crds", "internal", "process", "federation/stores",
		"unitization/recovery", "unitization/route",
	}},
	{"federation/feed", []string{"process/backoff", "process/beat", "process/peering"}},
	{"federation/level", nil},
	{"federation/load", []string{"federation/feed", "process/beat"}},
	{"federation/model", []string{"federation/feed"}},
	{"federation/consensus", []string{"internal/foundation/stall", "process/backoff"}},
	{"federation/internal", []string{
		"internal/foundation/mark", "internal/control/checkup", "internal/control/changecontrol", "federation/hook",
		"federation/entry", "federation/application", "federation/intent", "federation/feed", "federation/load",
		"federation/model", "federation/catalog", "federation/survey", "federation/tiers", "federation/registries",
		"federation/stores", "crds", "unitization",
	}},
	{"federation/intent", []string{
		"internal/foundation/audit", "internal/control/changecontrol", "federation/internal/adoption",
		"federation/internal/contract", "federation/internal/controllers", "federation/feed", "federation/level",
		"federation/model", "crds", "unitization/route", "unitization/permit", "unitization/shift",
		"unitization/switchover", "internal/control/joblease",
	}},
	{"federation/application", []string{"federation/feed", "federation/model", "crds", "unitization/switchover"}},
	{"federation/application/inject", []string{"crds"}},
	{"federation/application/link", []string{"federation/feed", "federation/identity", "process/backoff", "process/peering"}},
	{"federation/events", []string{"crds"}},
	{"federation/hook", nil},
	{"federation/reports", []string{
		"internal/foundation/storehook", "federation/application", "federation/entry", "federation/hook", "federation/feed",
		"federation/model",
	}},
	{"federation/entry", []string{"crds"}},
	{"federation/internal/routes", []string{"crds", "federation/internal/controllers", "internal/foundation"}},
	{"federation/apiserver", []string{
		"federation/internal/routes", "internal/foundation/printable", "internal/control/changecontrol",
		"internal/foundation/audit", "federation/identity", "internal/foundation/signon", "federation/application",
		"federation/internal/schedule", "federation/events", "federation/intent", "federation/feed", "federation/model", "crds",
		"process/beat",
	}},
	{"federation/tiers", []string{"federation/catalog", "federation/model", "crds", "process/planted"}},
	{"federation/internal/targets", []string{
		"federation/application", "federation/survey", "federation/catalog", "federation/tiers", "federation/feed",
		"federation/load", "federation/model", "crds", "process/beat",
	}},
	{"federation/survey", []string{
		"federation/application", "federation/load", "federation/catalog", "federation/tiers", "federation/feed",
		"federation/model", "crds",
	}},
	{"federation/whereis", []string{
		"federation/load", "federation/survey", "federation/catalog", "federation/tiers", "federation/feed",
		"federation/model", "crds",
	}},
	{"federation/catalog", []string{"federation/application", "federation/feed", "federation/model", "crds"}},
	{"federation/discovery", []string{"federation/catalog", "federation/feed", "federation/model", "process/beat"}},
	{"federation/identity", []string{"process"}},
	{"federation/identity/revocation", []string{"federation/identity", "federation/feed", "federation/model"}},
	{"federation/backup", nil},
	{"federation/sim", []string{
		"federation", "unitization", "xds-relay", "agents", "client", "crds", "process", "dev/sample", "internal/control/keeperhost",
	}},
	{"federation/registries", []string{"federation/feed", "federation/model", "crds"}},
	{"federation/stores", []string{
		"federation/feed", "federation/model", "crds", "unitization/fence", "unitization/recovery",
		"unitization/switchover",
	}},
	{"federation/controller", []string{
		"federation/survey", "federation/internal/conditions", "federation/internal/outage", "federation/registries",
		"federation/stores", "federation/intent", "federation/feed", "federation/model", "crds", "unitization",
	}},
	{"federation/shifts", []string{"federation/internal", "federation/intent", "federation/feed", "federation/load", "crds"}},
	{"internal/control/checkup", []string{"internal/foundation/storehook", "federation/identity", "process"}},
	{"internal/control/joblease", []string{"unitization/permit", "process/backoff"}},
	{"internal/tooling/setup", []string{
		"agents", "client", "crds", "federation/identity", "federation/server", "ops/package/systemd", "process", "sidecar",
		"unitization", "xds-relay",
	}},
	{"internal/foundation/errorpage", nil},
	{"internal/foundation/audit", nil},
	{"internal/presentation/audit/remote", []string{"internal/foundation/audit", "client", "crds", "process/backoff"}},
	{"internal/foundation/logring", nil},
	{"internal/foundation/printable", nil},
	{"internal/foundation/storehook", nil},
	{"internal/tooling/loadtest", []string{
		"client", "crds", "internal/presentation/interpret", "internal/foundation/mark", "process", "unitization/route",
	}},
	{"internal/tooling/loadtest/report", []string{"crds"}},
	{"internal/foundation/signon", []string{"process"}},
	{"internal/presentation/timeline", nil},
	{"internal/presentation/recoveryreport", []string{
		"internal/presentation/timeline", "crds", "unitization/recovery", "unitization/switchover",
	}},
	{"internal/control/overview", []string{
		"internal/control/changecontrol", "federation/catalog", "federation/consensus", "federation/feed",
		"federation/stores", "federation/survey", "crds", "process",
	}},
	{"federation/server", []string{
		"internal/foundation/printable", "internal/foundation/storehook", "internal/foundation/stall",
		"internal/foundation/mark", "internal/foundation/audit", "internal/control/changecontrol", "federation",
		"internal/control/overview", "internal/control/checkup", "internal/foundation/logring",
		"internal/foundation/signon", "internal/control/joblease", "crds", "process", "unitization",
	}},
	{"unitization", []string{"unitization", "process/backoff", "process/peering"}},
	{"unitization/guard", []string{"unitization", "process/backoff", "internal/foundation/mark", "internal/foundation/errorpage"}},
	{"unitization/loadtest", []string{"internal/foundation/mark"}},
	{"unitization/keeper", []string{
		"unitization", "federation/identity", "process", "internal/control/keeperhost", "internal/foundation/deadpeer",
	}},
	{"internal/control/keeperhost", []string{"unitization", "federation/identity"}},
	{"unitization/keeper/fuse", []string{"process"}},
	{"unitization/keeper/tokenfile", []string{"unitization/fence", "process"}},
	{"unitization/keeper/link", []string{
		"unitization/fence", "unitization/keeper/keeperpb", "federation/identity", "process/outbound", "process/peering",
	}},
	{"unitization/fence/postgres", []string{"internal/foundation/deadpeer", "unitization/fence", "process"}},
	{"unitization/shift", []string{"unitization/switchover", "crds"}},
	{"unitization/recovery", []string{"unitization/switchover", "unitization/shift", "crds"}},
	{"internal/foundation/deadpeer", []string{"process"}},
	{"unitization/fence/internal", []string{"unitization/fence", "process"}},
	{"unitization/fence/access", []string{"process"}},
	{"unitization/fence/quorum", []string{"unitization/fence", "process"}},
	{"unitization/fence/patroni", []string{"internal/foundation/deadpeer", "unitization/fence", "process"}},
	{"unitization/fence/mysql", []string{"internal/foundation/deadpeer", "unitization/fence", "process"}},
	{"xds-relay", []string{
		"federation/application", "federation/feed", "federation/level", "federation/load", "federation/model",
		"federation/catalog", "federation/discovery", "federation/identity", "unitization", "crds", "process",
		"internal/control/joblease/leasepb",
	}},
	{"xds-relay/render", []string{
		"internal/foundation/mark", "federation/application", "federation/feed", "federation/model", "federation/catalog",
		"federation/tiers", "unitization/route", "crds", "xds-relay/internal/headers", "xds-relay/internal/sample",
		"xds-relay/telemetry", "internal/foundation/errorpage",
	}},
	{"xds-relay/lrs", []string{"federation/load"}},
	{"xds-relay/serve", []string{"federation/feed", "xds-relay/internal/sample"}},
	{"xds-relay/bootstrap", []string{"internal/foundation/mark", "xds-relay/internal/headers", "xds-relay/telemetry"}},
	{"xds-relay/internal/headers", []string{"unitization/route"}},
	{"xds-relay/internal/sample", nil},
	{"xds-relay/telemetry", nil},
	{"xds-relay/upstreams", []string{"federation/feed", "federation/identity", "process", "xds-relay/serve"}},
	{"agents", []string{
		"internal/foundation/storehook", "federation/hook", "federation/reports", "federation/entry",
		"federation/application", "federation/feed", "federation/level", "federation/model", "federation/catalog",
		"federation/discovery", "federation/tiers", "federation/identity", "unitization", "crds", "process",
	}},
	{"agents/gatewayapi", []string{
		"agents/kubernetes", "agents/source", "federation/feed", "federation/model", "federation/catalog", "crds",
		"xds-relay/render",
	}},
	{"sidecar", []string{
		"internal/foundation/deadpeer", "agents/pods", "federation/feed", "federation/identity", "process", "unitization",
		"xds-relay/members/memberspb", "xds-relay/render", "xds-relay/serve", "crds", "internal/control/joblease",
		"internal/foundation/errorpage", "xds-relay/bootstrap",
	}},
	{"internal/foundation/podconfig", nil},
	{"client", []string{"crds", "process/backoff", "internal/foundation/mark"}},
	{"dev", []string{"federation", "unitization", "xds-relay", "agents", "client", "crds", "process", "dev", "internal", "ops/charts"}},
	{"dev/sample/webshop", nil},
	{"ops/charts", nil},
	{"e2e-multicluster", []string{"federation", "unitization", "xds-relay", "agents", "client", "crds", "process", "dev", "internal"}},
	{"ops", []string{"federation", "unitization", "xds-relay", "agents", "client", "crds", "process", "dev", "internal"}},
	{"cmd", []string{"federation", "unitization", "xds-relay", "agents", "sidecar", "client", "crds", "process", "dev", "internal"}},
	{"tools", nil},
}

// never lists imports that are forbidden, although a wall allows the folder above them.
var never = map[string][]string{
	"xds-relay": {"federation/identity/ca"},
	"agents":    {"federation/identity/ca"},
}

// heavy lists the folders that may import a heavy dependency.
var heavy = map[string][]string{
	"github.com/hashicorp/raft":     {"federation/consensus"},
	"github.com/hashicorp/raft-wal": {"federation/consensus"},
	"k8s.io/apiserver":              {"federation/apiserver"},
	"k8s.io/client-go": {
		"federation/apiserver", "federation/internal/reconcile", "client", "agents/kubernetes", "agents/gatewayapi",
		"agents/imports", "agents/istio", "agents/mcs", "agents/kubefed", "e2e-multicluster/kube",
	},
	"sigs.k8s.io/kubefed/pkg/controller": {"federation/application/placement"},
	"sigs.k8s.io/mcs-api":                {"agents/kubernetes", "agents/mcs", "e2e-multicluster/kube"},
	"github.com/envoyproxy/go-control-plane": {
		"xds-relay/lrs", "xds-relay/render", "xds-relay/serve", "xds-relay/upstreams", "sidecar", "dev/drill",
		"ops/bench/estate",
	},
	"github.com/miekg/dns":                {"agents/dns", "agents/internal/entries", "e2e-multicluster/bind"},
	"github.com/spiffe/go-spiffe":         {"federation/identity"},
	"github.com/prometheus/client_golang": nil, // every package may have metrics
	"google.golang.org/grpc/xds":          {"dev"},
	"go.etcd.io/etcd":                     {"agents/etcd", "ops/bench", "unitization/fence/quorum", "e2e-multicluster/stores"},
	"github.com/redis/go-redis":           {"agents/redis"},
	"github.com/go-zookeeper/zk":          {"agents/zookeeper"},
	"github.com/go-sql-driver/mysql":      {"unitization/fence/mysql", "e2e-multicluster/stores", "dev"},
	"github.com/jackc/pgx": {
		"unitization/fence/postgres", "unitization/fence/patroni", "unitization/fence/internal/hba",
		"e2e-multicluster/stores", "dev",
	},
	"github.com/tsenart/vegeta":                      {"internal/tooling/loadtest/send"},
	"github.com/valyala/fasthttp":                    {"internal/tooling/loadtest/send"},
	"github.com/chromedp":                            {"e2e-multicluster/browser"},
	"github.com/zitadel/oidc":                        {"internal/foundation/signon/signontest"},
	module + "internal/foundation/signon/signontest": {}, // only for tests
	"github.com/spf13/cobra":                         {"cmd"},
	"github.com/google/go-containerregistry":         {"cmd/pentad/internal/pack", "internal/tooling/image"},
	"github.com/fsnotify/fsnotify":                   {"agents/vm", "process/cut"},
	"github.com/hashicorp/go-immutable-radix":        {"federation/intent"},
	module + "process/loopback":                      {"process/loopback", "e2e-multicluster/bind"}, // only for tests
	module + "process/suite":                         {"process/suite", "e2e-multicluster", "agents/registry/conformance"},
}

// pure lists the folders whose packages do no I/O, with the imports that are forbidden there.
var pure = map[string][]string{
	"xds-relay/render":   {"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "crypto/tls"},
	"federation/catalog": {"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "crypto/tls"},
	"federation/tiers":   {"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "crypto/tls", "time"},
	"federation/stores":  {"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "crypto/tls"},
	"federation/whereis": {"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "crypto/tls"},
	"federation/intent":  {"net", "net/http", "os", "os/exec", "math/rand", "math/rand/v2", "crypto/rand", "crypto/tls"},
	"crds":               {"net/http", "os", "os/exec", "math/rand", "math/rand/v2", "crypto/rand"},
	"dev/drill/oracle":   {"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc"},
	"unitization/route":  {"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "math/rand", "math/rand/v2", "time"},
	"unitization/switchover": {
		"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "math/rand", "math/rand/v2", "crypto/rand",
	},
	"internal/tooling/loadtest/report": {
		"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "math/rand", "math/rand/v2", "crypto/rand",
	},
	"federation/application": {
		"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "math/rand", "math/rand/v2", "crypto/rand",
	},
	"unitization/shift": {
		"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "math/rand", "math/rand/v2", "crypto/rand",
	},
	"unitization/recovery": {
		"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "math/rand", "math/rand/v2", "crypto/rand",
	},
	"unitization/permit": {"net", "net/http", "os", "io/fs", "os/exec", "google.golang.org/grpc", "crypto/tls"},
}

// shells are packages in a pure folder that may do I/O.
var shells = []string{
	"unitization/permit/stream", "unitization/permit/permitpb", "federation/application/link", "federation/application/link/linkpb",
}

func within(pkg, folder string) bool { return pkg == folder || strings.HasPrefix(pkg, folder+"/") }

// layers lists directories from the bottom up. No package imports one of a higher layer, whatever its wall allows.
var layers = []struct {
	name        string
	directories []string
}{
	{"foundation", []string{"internal/foundation", "process", "crds"}},
	{"service", []string{"internal/control", "federation", "unitization", "xds-relay", "agents", "sidecar", "client"}},
	{"presentation", []string{"internal/presentation"}},
	{"tooling", []string{"internal/tooling", "federation/sim", "cmd", "dev", "ops", "e2e-multicluster", "tools"}},
}

// layerOf returns the index of the layer with the deepest directory that contains a package, or -1.
func layerOf(pkg string) int {
	found, deepest := -1, ""
	for i, layer := range layers {
		for _, directory := range layer.directories {
			if within(pkg, directory) && len(directory) > len(deepest) {
				found, deepest = i, directory
			}
		}
	}
	return found
}

// upward returns the reason why an import goes against the order of the layers, or an empty string.
func upward(pkg, target string) string {
	from, to := layerOf(pkg), layerOf(target)
	switch {
	case from < 0 || to < 0:
		return fmt.Sprintf("%s or %s is in no layer: move it into a directory of one", pkg, target)
	case to > from:
		return fmt.Sprintf("%s (%s) imports %s, which is in the higher layer %s", pkg, layers[from].name, target, layers[to].name)
	}
	return ""
}

// shared lists the packages that any package may import.
var shared = []string{
	"internal/foundation/await",
	"internal/foundation/elide",
	"internal/foundation/podconfig",
	"internal/foundation/reason",
	"internal/foundation/system",
	"internal/foundation/yamlfile",
	"process/planted",
}

// breach returns the reason why the package in folder pkg must not import imported, or an empty string.
func breach(pkg, imported string) string {
	for folder, forbidden := range pure {
		if within(pkg, folder) && !slices.Contains(shells, pkg) && slices.Contains(forbidden, imported) {
			return fmt.Sprintf("%s must be pure, but imports %s", folder, imported)
		}
	}
	for dependency, folders := range heavy {
		if folders != nil && within(imported, dependency) && !slices.ContainsFunc(folders, func(f string) bool { return within(pkg, f) }) {
			return fmt.Sprintf("%s imports %s, which only packages in %v may import", pkg, dependency, folders)
		}
	}
	target, ours := strings.CutPrefix(imported, module)
	if !ours || slices.Contains(shared, target) {
		return ""
	}
	if why := upward(pkg, target); why != "" {
		return why
	}
	best := wall{}
	for _, w := range walls {
		if within(pkg, w.folder) && len(w.folder) > len(best.folder) {
			best = w
		}
	}
	if best.folder == "" {
		return fmt.Sprintf("%s has no wall: add one to walls_test.go", pkg)
	}
	for folder, forbidden := range never {
		if within(pkg, folder) && slices.ContainsFunc(forbidden, func(f string) bool { return within(target, f) }) {
			return fmt.Sprintf("%s must never import %s", folder, target)
		}
	}
	if within(target, best.folder) || slices.ContainsFunc(best.may, func(may string) bool { return within(target, may) }) {
		return ""
	}
	return fmt.Sprintf("%s imports %s, but of Pentad it may import only %v", pkg, target, best.may)
}

var (
	// harmlessYAML matches the names of YAML libraries that decode nothing.
	harmlessYAML = regexp.MustCompile(`^(Marshal|JSONToYAML|\w*Node)$`)
	// kubeconfigLoader matches the names with which client-go reads a kubeconfig.
	kubeconfigLoader = regexp.MustCompile(`Load|ConfigFrom`)
)

// unboundedYAML returns a name with which a file decodes YAML itself, or an empty string. A function may let client-go read
// a kubeconfig if it calls yamlfile.CheckFiles. The test clusters are exempt, because they only read what tests have written.
func unboundedYAML(name string, file *ast.File) string {
	if within(name, "internal/foundation/yamlfile") || within(name, "e2e-multicluster/kube") {
		return ""
	}

	libraries := map[string]bool{"yaml": true}
	for _, spec := range file.Imports {
		if spec.Name != nil && strings.Contains(spec.Path.Value, "yaml") {
			libraries[spec.Name.Name] = true
		}
	}

	for _, declaration := range file.Decls {
		checked, loader := false, ""
		for node := range ast.Preorder(declaration) {
			selector, ok := node.(*ast.SelectorExpr)
			if !ok {
				continue
			}

			switch pkg, member := fmt.Sprint(selector.X), selector.Sel.Name; {
			case pkg == "yamlfile" && member == "CheckFiles":
				checked = true
			case pkg == "clientcmd" && kubeconfigLoader.MatchString(member):
				loader = pkg + "." + member
			case libraries[pkg] && !harmlessYAML.MatchString(member), member == "UniversalDeserializer":
				return pkg + "." + member
			}
		}
		if loader != "" && !checked {
			return loader
		}
	}
	return ""
}

func TestUnboundedYAMLIsFound(t *testing.T) {
	for source, want := range map[string]string{
		`func f() { yaml.Unmarshal(nil, nil) }`:                          "yaml.Unmarshal",
		`import v2 "go.yaml.in/yaml/v2"; var f = v2.NewDecoder`:          "v2.NewDecoder",
		`func f() { clientcmd.LoadFromFile(p) }`:                         "clientcmd.LoadFromFile",
		`func f() { yamlfile.CheckFiles(p); clientcmd.LoadFromFile(p) }`: "",
		`func f() { yaml.Marshal(nil) }`:                                 "",
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p;"+source, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := unboundedYAML("client/file.go", file); got != want {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}
}

// isModule reports whether a folder is a separate Go module.
func isModule(folder string) bool {
	_, err := os.Stat(filepath.Join(folder, "go.mod"))
	return err == nil
}

func TestImportWallsHold(t *testing.T) {
	files := 0
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && strings.HasPrefix(entry.Name(), "."), entry.IsDir() && entry.Name() == "testdata", name == "tools":
			return filepath.SkipDir
		case entry.IsDir() && name != "." && isModule(name):
			return filepath.SkipDir // a separate module is not linked into Pentad
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		files++
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		if use := unboundedYAML(filepath.ToSlash(name), file); use != "" {
			t.Errorf("%s: %s decodes YAML without limits: use internal/foundation/yamlfile", name, use)
		}
		for _, spec := range file.Imports {
			imported, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				return err
			}
			if pkg := path.Dir(filepath.ToSlash(name)); pkg != "." {
				if why := breach(pkg, imported); why != "" {
					t.Errorf("%s: %s", name, why)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if files < 10 {
		t.Fatalf("only %d files read", files)
	}
}

// A name that matches no directory would allow or forbid nothing, and nobody would notice.
func TestWallsNameDirectoriesThatExist(t *testing.T) {
	names := slices.AppendSeq(slices.Concat(shells, shared), maps.Keys(pure))
	for _, layer := range layers {
		names = append(names, layer.directories...)
	}
	for _, w := range walls {
		names = append(append(names, w.folder), w.may...)
	}
	for folder, forbidden := range never {
		names = append(append(names, folder), forbidden...)
	}
	for dependency, folders := range heavy {
		names = append(names, folders...)
		if ours, ok := strings.CutPrefix(dependency, module); ok {
			names = append(names, ours)
		}
	}
	for _, name := range names {
		if info, err := os.Stat(name); err != nil || !info.IsDir() {
			t.Errorf("walls_test.go names %s, which is not a directory: correct the name or remove it", name)
		}
	}
}

// goroutines returns the positions at which the package in a folder starts goroutines.
func goroutines(folder string) (found []string, err error) {
	files, err := filepath.Glob(filepath.Join(folder, "*.go"))
	if err != nil {
		return nil, err
	}
	set := token.NewFileSet()
	for _, name := range files {
		file, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			return nil, err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			starts := false
			switch n := n.(type) {
			case *ast.GoStmt:
				starts = true
			case *ast.SelectorExpr: // methods of sync.WaitGroup and errgroup.Group, and time.AfterFunc
				starts = n.Sel.Name == "Go" || n.Sel.Name == "AfterFunc"
			}
			if starts {
				found = append(found, set.Position(n.Pos()).String())
			}
			return true
		})
	}
	return found, nil
}

// make test RACE=1 runs some packages without the race detector. They must not start goroutines, because nothing would find their races.
func TestPackagesWithoutTheRaceDetectorStartNoGoroutine(t *testing.T) {
	packages := 0
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != "main_test.go" {
			return err
		}
		text, err := os.ReadFile(name)
		if err != nil || !strings.Contains(string(text), "suite.SingleThreadedPackage(m)") {
			return err
		}
		packages++
		found, err := goroutines(filepath.Dir(name))
		if len(found) > 0 {
			t.Errorf("%s says that the package starts no goroutine, but it does at %v", name, found)
		}
		return err
	})
	if err != nil || packages == 0 {
		t.Fatalf("%d packages: %v", packages, err)
	}
	if found, err := goroutines("federation/feed"); len(found) == 0 {
		t.Errorf("no goroutine is found in federation/feed, which has some (%v)", err)
	}
}

func TestABreachIsFound(t *testing.T) {
	for _, planted := range []struct {
		pkg, imported string
		found         bool
	}{
		{"federation/feed", module + "federation/model", true},
		{"agents/vm", module + "process/loopback", true},
		{"agents/vm", module + "process/suite", true},
		{"federation/feed", module + "federation/feed/feedpb", false},
		{"federation/feed", module + "process/planted", false},
		{"federation/feed", module + "process", true},
		{"federation/feed", module + "process/peering", false},
		{"federation/intent", "github.com/hashicorp/raft", true},
		{"federation/consensus", "github.com/hashicorp/raft", false},
		{"federation/consensus", module + "federation/intent", true},
		{"xds-relay/serve", module + "federation/intent", true},
		{"xds-relay/render", "net/http", true},
		{"xds-relay", module + "federation/consensus", true},
		{"xds-relay", module + "federation/identity", false},
		{"xds-relay", module + "federation/identity/ca", true},
		{"agents/vm", "k8s.io/client-go/rest", true},
		{"federation/server", module + "dev", true},
		{"client", module + "federation/apiserver", true},
		{"dev/drill", module + "client", false},
		{"unitization/switchover", module + "federation/intent", true},
		{"unitization/switchover", "crypto/rand", true},
		{"unitization/permit/stream", "crypto/tls", false},
		{"unitization/permit", "crypto/tls", true},
		{"federation/controller", module + "federation/consensus", true},
		{"internal/presentation/console", module + "internal/control/overview", false},
		{"internal/presentation/console", module + "internal/tooling/kind", true},
		{"federation/server", module + "federation/sim", true},
		{"cmd/pentad", module + "internal/ungrouped", true},
		{"newpackage", module + "crds/v1alpha1", true},
	} {
		if why := breach(planted.pkg, planted.imported); (why != "") != planted.found {
			t.Errorf("%s importing %s: found %q, want a breach: %v", planted.pkg, planted.imported, why, planted.found)
		}
	}
}
