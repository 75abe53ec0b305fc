package main

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

type metric struct{ name, kind, labels, help string }

var constructor = regexp.MustCompile(`^New(Counter|Gauge|Histogram|Summary|Untyped|Desc)(Vec|Func)?$`)

// A value is a string, a []any, a map[string]any for a literal with keys, or nil if it isn't constant. bound has the values of parameters.
type bound map[types.Object]any

type function struct {
	signature *ast.FuncType
	body      *ast.BlockStmt
}

// reader finds the metrics of one package. A helper is a function that defines a metric from its parameters: it is read at each call.
type reader struct {
	info      types.Info
	functions map[types.Object]function
	variables map[types.Object]ast.Expr
	helpers   map[types.Object]bool
	called    map[types.Object]bool
	found     []metric
}

func read(dir string) ([]metric, error) {
	set := token.NewFileSet()
	names, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	var files []*ast.File
	for _, name := range slices.DeleteFunc(names, func(n string) bool { return strings.HasSuffix(n, "_test.go") }) {
		file, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	r := reader{
		info:      types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}},
		functions: map[types.Object]function{}, variables: map[types.Object]ast.Expr{},
		helpers: map[types.Object]bool{}, called: map[types.Object]bool{},
	}
	// Imports are not loaded, so there are type errors. The package's own names are resolved all the same.
	_, _ = (&types.Config{Error: func(error) {}}).Check(dir, set, files, &r.info)
	for _, file := range files {
		ast.Inspect(file, r.declare)
	}
	// A function literal comes before the function around it, which would otherwise be taken for a helper too.
	innerFirst := slices.SortedFunc(maps.Keys(r.functions), func(a, b types.Object) int {
		return int(r.functions[a].body.End() - r.functions[b].body.End())
	})
	for known := -1; known != len(r.helpers); {
		known = len(r.helpers)
		for _, object := range innerFirst {
			if !r.helpers[object] && r.scan(r.functions[object].body, nil, 0).IsValid() {
				r.helpers[object] = true
			}
		}
	}
	r.found = nil
	var unread token.Pos
	for _, file := range files {
		unread = max(unread, r.scan(file, nil, 0))
	}
	for object := range r.helpers {
		if !r.called[object] || object.Exported() {
			unread = max(unread, r.scan(r.functions[object].body, nil, 0))
		}
	}
	if unread.IsValid() {
		return nil, fmt.Errorf("%s: can't read this metric: make its name, help and label names constants of the package", set.Position(unread))
	}
	return r.found, nil
}

func (r *reader) declare(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.FuncDecl:
		if object := r.info.Defs[n.Name]; n.Recv == nil && n.Body != nil && object != nil {
			r.functions[object] = function{n.Type, n.Body}
		}
	case *ast.AssignStmt:
		if name, ok := n.Lhs[0].(*ast.Ident); ok && len(n.Lhs) == 1 && r.info.Defs[name] != nil {
			switch value := n.Rhs[0].(type) {
			case *ast.FuncLit:
				r.functions[r.info.Defs[name]] = function{value.Type, value.Body}
			case *ast.CompositeLit:
				r.variables[r.info.Defs[name]] = value
			}
		}
	}
	return true
}

// scan records the metrics below root, and returns the position of one that it can't read.
func (r *reader) scan(root ast.Node, b bound, depth int) (unread token.Pos) {
	ast.Inspect(root, func(n ast.Node) bool {
		for object := range r.helpers {
			if n != root && n == ast.Node(r.functions[object].body) {
				return false
			}
		}
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		switch f := call.Fun.(type) {
		case *ast.Ident:
			if object := r.info.Uses[f]; r.helpers[object] {
				r.called[object] = true
				if depth > 8 || r.scan(r.functions[object].body, r.bind(r.functions[object], call, b), depth+1).IsValid() {
					unread = call.Pos()
				}
			}
		case *ast.SelectorExpr:
			if m := constructor.FindStringSubmatch(f.Sel.Name); m != nil && len(call.Args) > 0 && !r.record(m[1], m[2] == "Vec", call.Args, b) {
				unread = call.Pos()
			}
		}
		return true
	})
	return unread
}

func (r *reader) record(kind string, vector bool, args []ast.Expr, b bound) bool {
	options, _ := r.value(args[0], b).(map[string]any)
	var variable any = []any{}
	if kind == "Desc" {
		options = map[string]any{"Name": r.value(args[0], b), "Help": r.value(args[1], b), "ConstLabels": r.value(args[3], b)}
		variable, kind = r.value(args[2], b), "gauge"
		if name, _ := options["Name"].(string); strings.HasSuffix(name, "_total") { // a Desc has no type, but Prometheus has this convention
			kind = "counter"
		}
	} else if vector {
		variable = r.value(args[1], b)
	}
	ok := options["Name"] != nil
	text := func(v any) string {
		s, is := v.(string)
		ok = ok && is
		return s
	}
	var name, labels []string
	for _, field := range []string{"Namespace", "Subsystem", "Name"} {
		if v, has := options[field]; has {
			name = append(name, text(v))
		}
	}
	list, is := variable.([]any)
	for _, label := range list {
		labels = append(labels, text(label))
	}
	if v, has := options["ConstLabels"]; has {
		fixed, _ := v.(map[string]any)
		labels, is = slices.AppendSeq(labels, maps.Keys(fixed)), is && v != nil
	}
	slices.Sort(labels)
	m := metric{strings.Join(name, "_"), strings.ToLower(kind), strings.Join(labels, ", "), text(options["Help"])}
	r.found = append(r.found, m)
	return ok && is
}

func (r *reader) bind(f function, call *ast.CallExpr, outer bound) bound {
	b, args := bound{}, call.Args
	for _, field := range f.signature.Params.List {
		for _, name := range field.Names {
			if _, variadic := field.Type.(*ast.Ellipsis); variadic && !call.Ellipsis.IsValid() {
				b[r.info.Defs[name]] = r.value(&ast.CompositeLit{Elts: args}, outer)
			} else if len(args) > 0 {
				b[r.info.Defs[name]], args = r.value(args[0], outer), args[1:]
			}
		}
	}
	return b
}

func (r *reader) value(e ast.Expr, b bound) any {
	switch e := e.(type) {
	case *ast.BasicLit:
		if e.Kind == token.STRING {
			return constant.StringVal(constant.MakeFromLiteral(e.Value, e.Kind, 0))
		}
	case *ast.Ident:
		object := r.info.Uses[e]
		if c, ok := object.(*types.Const); ok && c.Val().Kind() == constant.String {
			return constant.StringVal(c.Val())
		} else if e.Name == "nil" {
			return []any{}
		} else if literal, ok := r.variables[object]; ok {
			return r.value(literal, b)
		}
		return b[object]
	case *ast.BinaryExpr:
		x, okX := r.value(e.X, b).(string)
		y, okY := r.value(e.Y, b).(string)
		if okX && okY && e.Op == token.ADD {
			return x + y
		}
	case *ast.CompositeLit:
		list, fields := []any{}, map[string]any{}
		for _, element := range e.Elts {
			pair, ok := element.(*ast.KeyValueExpr)
			if !ok {
				list = append(list, r.value(element, b))
			} else if key, ok := r.value(pair.Key, b).(string); ok {
				fields[key] = r.value(pair.Value, b)
			} else if field, ok := pair.Key.(*ast.Ident); ok && field.IsExported() {
				fields[field.Name] = r.value(pair.Value, b)
			} else {
				return nil
			}
		}
		if len(fields) > 0 {
			return fields
		}
		return list
	case *ast.CallExpr:
		name, _ := e.Fun.(*ast.Ident)
		if name != nil && name.Name == "append" && e.Ellipsis.IsValid() {
			x, okX := r.value(e.Args[0], b).([]any)
			y, okY := r.value(e.Args[1], b).([]any)
			if okX && okY {
				return slices.Concat(x, y)
			}
		} else if f, ok := r.functions[r.info.Uses[name]]; ok && len(f.body.List) == 1 {
			if result, ok := f.body.List[0].(*ast.ReturnStmt); ok && len(result.Results) == 1 {
				return r.value(result.Results[0], r.bind(f, e, b))
			}
		}
	}
	return nil
}
