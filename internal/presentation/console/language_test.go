package console

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestEveryTextHasOneTranslation(t *testing.T) {
	verbs := func(text string) (all []string) {
		for _, verb := range regexp.MustCompile(`%[\[\]\d.+]*([a-z%])`).FindAllStringSubmatch(text, -1) {
			all = append(all, verb[1])
		}
		slices.Sort(all)
		return all
	}
	translated := map[string]string{}
	locales, _ := filepath.Glob("locales/*")
	for _, name := range locales {
		var texts map[string]string
		content, _ := os.ReadFile(name)
		if err := json.Unmarshal(content, &texts); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for key, text := range texts {
			if other, ok := translated[key]; ok && other != text {
				t.Errorf("%s: %q is %q, but %q in another file", name, key, text, other)
			}
			if !slices.Equal(verbs(key), verbs(text)) {
				t.Errorf("%s: %q and %q have different arguments", name, key, text)
			}
			translated[key] = text
		}
	}

	sources, _ := filepath.Glob("*.go")
	texts, set := 0, token.NewFileSet()
	for _, name := range slices.DeleteFunc(sources, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			call, ok := node.(*ast.CallExpr)
			if !ok || !translates(call.Fun) {
				continue
			}
			texts++
			if literal, ok := call.Args[0].(*ast.BasicLit); !ok {
				t.Errorf("%s: the text must be a literal; use msg and Word", set.Position(call.Pos()))
			} else if text, _ := strconv.Unquote(literal.Value); translated[text] == "" {
				t.Errorf("%s: no Chinese for %q", name, text)
			}
		}
	}
	if texts < 50 {
		t.Errorf("found only %d texts", texts)
	}
}

func translates(function ast.Expr) bool {
	if method, ok := function.(*ast.SelectorExpr); ok {
		return method.Sel.Name == "T"
	}
	name, ok := function.(*ast.Ident)
	return ok && name.Name == "msg"
}

func TestUsersChooseLanguageAndTimeZone(t *testing.T) {
	f := newFixture(t)
	f.putStores(failingStore("users-1"))
	if page := f.get("/stores", "Accept-Language", "de, zh-CN;q=0.8, en;q=0.5"); !strings.Contains(page, "1 个存储无法写入") {
		t.Errorf("a browser that prefers Chinese got %s", textOf(page))
	}
	saved := f.post("/preferences", "language", "en", "zone", "Asia/Shanghai", "path", "//stores", "query", "q=a")
	if got := saved.Header().Get("Location"); got != "/stores?q=a" {
		t.Errorf("got a redirect to %q", got)
	}
	cookie, _, _ := strings.Cut(saved.Header().Get("Set-Cookie"), ";")
	if page := f.get("/stores/users-1", "Cookie", cookie, "Accept-Language", "zh"); !strings.Contains(page, "Since 2026-11-11 10:59:18 CST") {
		t.Errorf("want English and the time in Shanghai, got %s", textOf(page))
	}
	if got := f.post("/preferences", "zone", "Mars/Olympus"); got.Code != http.StatusUnprocessableEntity || got.Header().Get("Set-Cookie") != "" {
		t.Errorf("an unknown zone got %d, %v", got.Code, got.Header())
	}
}
