package config

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/agents/dns"
	"pentad.dev/pentad/agents/queries"
	"pentad.dev/pentad/agents/registries"
	"pentad.dev/pentad/agents/vm"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar"
	"pentad.dev/pentad/unitization/keeper"
	relay "pentad.dev/pentad/xds-relay"
)

// kind is a kind of configuration file.
type kind struct {
	name string
	// shape is a struct with the file's fields.
	shape reflect.Type
	// load reads and validates a file. It returns nil if such files name no others.
	load func(path string) (fileCheck, error)
	// unchecked lists what only the running process can find out.
	unchecked []string
}

// fileCheck reads the files that a configuration names. It also returns what it could not check.
type fileCheck func() (unchecked []string, _ error)

func kinds() []kind {
	running := []string{
		"whether the data directory can be used, and the listeners' addresses can be bound",
		"whether the other processes answer, and accept this one",
	}
	return []kind{
		kindOf("server", (*server.Config).Check, running...),
		kindOf("agent", (*agents.Config).Check, running...),
		kindOf("relay", (*relay.Config).Check, running...),
		kindOf("sidecar", (*sidecar.Config).Check, running...),
		kindOf("keeper", (*keeper.Config).Check, running...),
		kindOf("dns", (*dns.Config).Check, running...),
		{
			name: "registry", shape: reflect.TypeFor[registryFile](),
			load:      func(path string) (fileCheck, error) { return nil, vm.CheckFile(path) },
			unchecked: []string{"whether the instances answer, their units exist, and the Cluster may export these services"},
		},
		{
			name: "registry-credentials", shape: reflect.TypeFor[registries.Settings](), load: loadCredentials,
			unchecked: []string{"whether the registries accept the credentials"},
		},
		kindOf("prometheus", func(c *queries.Config) ([]string, error) { return nil, queries.Runner{Config: c}.CheckFiles() },
			"whether Prometheus answers, and accepts the credentials"),
		kindOf("setup", checkSetup, "the machines: `pentad setup install --dry-run` checks each"),
		kindOf[dev.Estate]("dev-estate", nil, "whether this machine has the programs that the estate needs"),
	}
}

func checkSetup(file *setup.File) ([]string, error) {
	_, err := setup.NewLayout(file, setup.History{})
	return nil, err
}

type registryFile struct {
	Services any `json:"services"`
}

// kindOf describes a file that process.LoadConfig reads. check may be nil.
func kindOf[C any, P interface {
	*C
	process.Validator
}](name string, check func(P) ([]string, error), unchecked ...string) kind {
	return kind{name: name, shape: reflect.TypeFor[C](), unchecked: unchecked, load: func(path string) (fileCheck, error) {
		config := P(new(C))
		if err := process.LoadConfig(path, config); err != nil || check == nil {
			return nil, err
		}
		return func() ([]string, error) { return check(config) }, nil
	}}
}

func loadCredentials(path string) (fileCheck, error) {
	settings, err := registries.LoadSettings(path)
	return func() ([]string, error) { return nil, settings.CheckFiles(filepath.Dir(path)) }, err
}

func names(all []kind) string {
	var out []string
	for _, k := range all {
		out = append(out, k.name)
	}
	return strings.Join(out, ", ")
}

// choose returns the kind with a name. Without a name, it returns the kind that has most of a file's fields, so that a mistyped field is
// reported as such. Among equals, it takes the one with the fewest other fields. It doesn't look for one that accepts the file, because a
// relay's file without its name would pass as an agent's.
func choose(name, path string, fields map[string]any) (kind, error) {
	all := kinds()
	if name != "" {
		if i := slices.IndexFunc(all, func(k kind) bool { return k.name == name }); i >= 0 {
			return all[i], nil
		}
		return kind{}, fmt.Errorf("--kind: %q is not one of %s", name, names(all))
	}
	if fields["apiVersion"] != nil {
		return kind{}, fmt.Errorf("%s has an apiVersion, so it is no configuration of a process: check objects with kubectl apply --dry-run=server", path)
	}
	most := 0
	for _, k := range all {
		most = max(most, known(k.shape, fields))
	}
	if most == 0 {
		return kind{}, fmt.Errorf("%s has no field of any configuration: to see what it lacks, add --kind with one of %s", path, names(all))
	}
	all = slices.DeleteFunc(all, func(k kind) bool { return known(k.shape, fields) < most })
	return slices.MinFunc(all, func(a, b kind) int { return a.shape.NumField() - b.shape.NumField() }), nil
}

// known counts the fields that a struct has, also in the structs that it contains.
func known(shape reflect.Type, fields map[string]any) (count int) {
	for _, f := range reflect.VisibleFields(shape) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		value, there := fields[name]
		if !there {
			continue
		}
		count++
		if inner, ok := value.(map[string]any); ok && f.Type.Kind() == reflect.Struct {
			count += known(f.Type, inner)
		}
	}
	return count
}
