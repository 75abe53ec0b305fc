package pentad

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// mayMatchText lists the files and directories that may look into a message, each with its reason.
var mayMatchText = map[string]string{
	"internal/foundation/reason/released.go": "the texts of released builds",

	// Other programs give no code for these errors and states.
	"agents/consul/client.go":                   "Consul",
	"agents/kubernetes/access.go":               "Kubernetes",
	"agents/kubernetes/apply":                   "Kubernetes",
	"agents/mcs":                                "Kubernetes",
	"agents/queries/answer.go":                  "Prometheus",
	"agents/redis/watch.go":                     "go-redis",
	"dev/sample/cause.go":                       "gRPC",
	"federation/apiserver/registry/redact.go":   "k8s.io/apiserver",
	"federation/apiserver/registry/rest.go":     "k8s.io/apiserver",
	"federation/identity/pem.go":                "the types of PEM blocks",
	"internal/tooling/kind":                     "Docker",
	"unitization/fence/mysql":                   "MariaDB and MySQL",
	"unitization/fence/postgres/connections.go": "PostgreSQL",
	"unitization/fence/quorum/client.go":        "etcd",
	"unitization/guard/attempt.go":              "gRPC and Envoy",

	// These work with any wording.
	"client/failover.go": "omits a repeated message",
	"federation/internal/controllers/entry/controller.go": "omits a repeated message",
	"internal/control/overview/users.go":                  "omits a repeated message",

	// These are tests, and check what people read.
	"agents/registry/conformance":     "tests",
	"agents/registry/dubbo/dubbotest": "tests",
	"dev/drill":                       "tests",
	"e2e-multicluster":                "tests",
}

var (
	// messageName matches the names of fields, methods and variables that hold text for people.
	messageName = regexp.MustCompile(`^(Get)?(Error|[mM]essage|[wW]hy|[fF]ailure|[pP]roblem|Detail|Finding|Remedy|Waits)$`)
	// searchName matches the functions of strings and regexp that look for something in a text.
	searchName = regexp.MustCompile(`^(Contains|Count|Has(Prefix|Suffix)|Cut(Prefix|Suffix)?|(Last)?Index|` +
		`EqualFold|MatchString|Find\w*String\w*)$`)
	// sentence matches a literal with at least two words.
	sentence = regexp.MustCompile(`\pL[,:]? \pL`)
)

// lastName returns c for the expressions c, a.b.c, a.c() and strings.ToLower(a.c).
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.CallExpr:
		if len(e.Args) > 0 {
			return lastName(e.Args[0])
		}
		return lastName(e.Fun)
	}
	return ""
}

// sentenceConstants adds the names of a file's top-level constants that hold a sentence.
func sentenceConstants(file *ast.File, names map[string]bool) {
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.CONST {
			continue
		}

		for _, spec := range group.Specs {
			constant := spec.(*ast.ValueSpec)
			for i, value := range constant.Values {
				if isSentence(value, nil) {
					names[constant.Names[i].Name] = true
				}
			}
		}
	}
}

func isSentence(e ast.Expr, constants map[string]bool) bool {
	switch e := e.(type) {
	case *ast.BasicLit:
		return sentence.MatchString(e.Value)
	case *ast.BinaryExpr:
		return isSentence(e.X, constants) || isSentence(e.Y, constants)
	case *ast.CallExpr:
		return false
	}

	name := types.ExprString(e)
	released := strings.HasPrefix(name, "reason.") && strings.HasSuffix(name, "Text")
	return released || constants[lastName(e)]
}

// textMatches returns the expressions that search a message, or compare it with a fixed sentence. It goes by names, not by types.
// Comparing two messages to notice a change is fine, and so is cutting a message at punctuation to shorten it.
func textMatches(file *ast.File, constants map[string]bool) (found []ast.Expr) {
	isMessage := func(e ast.Expr) bool { return messageName.MatchString(lastName(e)) }
	compares := func(a, b ast.Expr) bool { return isMessage(a) && isSentence(b, constants) }

	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.CallExpr:
			name := lastName(n.Fun)
			if !searchName.MatchString(name) || len(n.Args) == 0 {
				continue
			}

			needle := n.Args[len(n.Args)-1]
			shortens := name == "Cut" && slices.Contains([]string{`"\n"`, `": "`}, types.ExprString(needle))
			if isMessage(n.Args[0]) && !shortens || isSentence(needle, nil) {
				found = append(found, n)
			}
		case *ast.BinaryExpr:
			if (n.Op == token.EQL || n.Op == token.NEQ) && (compares(n.X, n.Y) || compares(n.Y, n.X)) {
				found = append(found, n)
			}
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				for _, value := range clause.(*ast.CaseClause).List {
					if compares(n.Tag, value) {
						found = append(found, value)
					}
				}
			}
		}
	}
	return found
}

func TestNoDecisionRestsOnTheTextOfAMessage(t *testing.T) {
	set := token.NewFileSet()
	files := map[string]*ast.File{}
	constants := map[string]bool{}

	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (strings.HasPrefix(entry.Name(), ".") || entry.Name() == "testdata" || isModule(name)):
			return filepath.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}

		file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
		if err == nil {
			files[filepath.ToSlash(name)] = file
			sentenceConstants(file, constants)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	used := map[string]bool{}
	for name, file := range files {
		for _, match := range textMatches(file, constants) {
			place := name
			for place != "." && mayMatchText[place] == "" {
				place = filepath.ToSlash(filepath.Dir(place))
			}

			used[place] = true
			if place == "." {
				t.Errorf("%s: %s decides by text: use a reason code or a typed error (docs/contributing/reasons.md)",
					set.Position(match.Pos()), types.ExprString(match))
			}
		}
	}

	for place := range mayMatchText {
		if !used[place] {
			t.Errorf("%s matches no text: remove it from mayMatchText", place)
		}
	}
}

func TestMatchingOnTextIsFound(t *testing.T) {
	for source, want := range map[string]int{
		`strings.Contains(err.Error(), "quorum")`:               1,
		`strings.HasPrefix(strings.ToLower(s.Message), prefix)`: 1,
		`strings.HasSuffix(line, "has no leader")`:              1,
		`pattern.MatchString(report.GetError())`:                1,
		`_ = s.Message != done`:                                 1,
		`switch err.Error() { case "no leader": }`:              1,
		`_ = s.Message == "" || s.Message != old.Message`:       0,
		`_ = s.Message == reason.AsPlannedText`:                 1,
		`strings.Cut(err.Error(), "\n")`:                        0,
		`strings.HasPrefix(name, "relay/")`:                     0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", `package p; const done = "all is done"; func f() {`+source+`}`, 0)
		if err != nil {
			t.Fatal(err)
		}

		constants := map[string]bool{}
		sentenceConstants(file, constants)
		if got := len(textMatches(file, constants)); got != want {
			t.Errorf("%s: got %d matches, want %d", source, got, want)
		}
	}
}
