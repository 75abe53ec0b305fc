// Command apicheck runs apidiff on packages in two copies of a module, and fails if a change is incompatible.
//
//	apicheck OLD-DIRECTORY NEW-DIRECTORY PATTERN...
//
// Unlike the command apidiff, it accepts a type that has moved to another package and left an alias, and compares its fields and methods.
package main

import (
	"errors"
	"fmt"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

const advice = `Programs that use the released packages would no longer compile. Keep the old declaration, and add a new one beside it:
put a new slice or map in a comparable struct behind a pointer, and a new method in a new interface.`

func main() {
	if len(os.Args) < 4 {
		fmt.Fprintln(os.Stderr, "usage: apicheck OLD-DIRECTORY NEW-DIRECTORY PATTERN...")
		os.Exit(2)
	}
	breaks, err := compare(os.Args[1], os.Args[2], os.Args[3:])
	if err == nil && len(breaks) > 0 {
		err = errors.New(strings.Join(append(breaks, advice), "\n"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println("the Go packages for users are compatible with the released ones")
}

// compare returns the incompatible changes.
func compare(oldDir, newDir string, patterns []string) (breaks []string, err error) {
	before, err := load(oldDir, patterns)
	if err != nil {
		return nil, err
	}
	for _, path := range slices.Sorted(maps.Keys(before)) {
		// takeBack changes types that packages share, so each package is loaded on its own.
		after, err := load(newDir, []string{path})
		if err != nil {
			return nil, err
		}
		if after[path] == nil {
			breaks = append(breaks, path+": removed")
			continue
		}
		for _, change := range apidiff.Changes(before[path], takeBack(before[path], after[path])).Changes {
			if !change.Compatible {
				breaks = append(breaks, path+": "+change.Message)
			}
		}
	}
	return breaks, nil
}

// load returns the types of the packages that programs can import, by path.
func load(dir string, patterns []string) (map[string]*types.Package, error) {
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, patterns...)
	if err != nil {
		return nil, fmt.Errorf("load the packages in %s: %w", dir, err)
	}
	all := map[string]*types.Package{}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("load %s in %s: %w", p.PkgPath, dir, p.Errors[0])
		}
		if p.Name != "main" && !strings.Contains(p.PkgPath+"/", "/internal/") {
			all[p.PkgPath] = p.Types
		}
	}
	return all, nil
}

// takeBack makes each type that has moved out of a package and left an alias look as if the package still declared it. Signatures refer to
// that type, so it is changed in place.
func takeBack(before, after *types.Package) *types.Package {
	for _, name := range after.Scope().Names() {
		old, _ := before.Scope().Lookup(name).(*types.TypeName)
		alias, _ := after.Scope().Lookup(name).(*types.TypeName)
		if old == nil || old.IsAlias() || alias == nil || !alias.IsAlias() {
			continue
		}
		if moved, ok := types.Unalias(alias.Type()).(*types.Named); ok && moved.Obj().Pkg() != after {
			*moved.Obj() = *types.NewTypeName(moved.Obj().Pos(), after, name, moved)
		}
	}
	return after
}
