// Package config is the command pentad config. It has no parsers of its own: each kind of file is read by the package that uses it.
package config

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

// maxSize is the size of the largest file in bytes, which is a registry file.
const maxSize = 64 << 20

// NewCommand returns the command with its subcommands.
func NewCommand() *cobra.Command {
	var o options
	check := &cobra.Command{
		Use:   "check FILE",
		Short: "Check a configuration file, and the files that it names",
		Long: `Read a configuration file as its process would, with the certificates, credentials and registry files that it names. The command
starts nothing, connects to nothing and changes nothing, and it lists what it could not check. Run it as the process's user and in
its working directory, where relative paths begin.

Exit status: 0 no mistake was found, 2 the file has a mistake.`,
		Example: "  pentad config check /etc/pentad/server.yaml\n  pentad config check --kind relay --fields-only relay.yaml",
		Args:    cli.ExactArgs("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cli.RefuseKubeconfig(cmd, "it reads only files"); err != nil {
				return err
			}
			r, err := o.check(args[0])
			if err != nil {
				return &process.UsageError{Err: err}
			}
			return cli.Print(cmd, r, write)
		},
	}
	check.Flags().StringVar(&o.kind, "kind", "", "the `kind` of the file: "+names(kinds())+" (default: the one that has most of the file's fields)")
	check.Flags().BoolVar(&o.fieldsOnly, "fields-only", false, "don't read the files that FILE names, because they are on another machine")
	cli.OutputFlag(check)
	cmd := &cobra.Command{Use: "config", Short: "Check configuration files", Args: cli.ExactArgs()}
	cmd.AddCommand(check)
	return cmd
}

type options struct {
	kind       string
	fieldsOnly bool
}

// result describes a file in which no mistake was found.
type result struct {
	File       string   `json:"file"`
	Kind       string   `json:"kind"`
	NotChecked []string `json:"notChecked"`
}

func write(out io.Writer, r result) error {
	fmt.Fprintf(out, "%s (kind %s): no mistake found\nNot checked:\n", r.File, r.Kind)
	for _, what := range r.NotChecked {
		fmt.Fprintln(out, "  -", what)
	}
	return nil
}

// Check checks a file as pentad config check does. It returns the file's kind, which it finds out if kind is empty.
func Check(path, kind string, fieldsOnly bool) (string, error) {
	r, err := options{kind, fieldsOnly}.check(path)
	return r.Kind, err
}

// readFields returns the fields at the top of a file.
func (o options) readFields(path string) (map[string]any, error) {
	switch info, err := os.Stat(path); {
	case err != nil: // reading the file reports it
	case info.IsDir() && o.kind == "registry":
		return map[string]any{}, nil
	case !info.Mode().IsRegular() || info.Size() > maxSize:
		return nil, fmt.Errorf("%s must be a regular file of at most %d MiB, or a directory with --kind registry", path, maxSize>>20)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var content any
	if err := yamlfile.Large().Unmarshal(data, &content); err != nil && o.kind == "" { // otherwise the kind's loader decides
		return nil, fmt.Errorf("%s: %w", path, process.ExplainYAML(data, err))
	}
	fields, _ := content.(map[string]any)
	return fields, nil
}

func (o options) check(path string) (result, error) {
	fields, err := o.readFields(path)
	if err != nil {
		return result{}, err
	}
	k, err := choose(o.kind, path, fields)
	if err != nil {
		return result{}, err
	}
	r := result{File: path, Kind: k.name}
	checkFiles, err := k.load(path)
	if err != nil {
		return r, fmt.Errorf("%w\n(checked as kind %s; --kind chooses another)", err, k.name)
	}
	switch {
	case checkFiles == nil:
	case o.fieldsOnly:
		r.NotChecked = []string{"the files that it names, because of --fields-only"}
	default:
		r.NotChecked, err = checkFiles()
	}
	if err = errors.Join(checkListeners(fields), err); err != nil {
		return r, fmt.Errorf("%s (kind %s): %w", path, k.name, err)
	}
	r.NotChecked = append(r.NotChecked, k.unchecked...)
	return r, nil
}

// checkListeners finds the addresses in the field listen that no machine can bind. A process learns this only from the kernel.
func checkListeners(fields map[string]any) (all error) {
	listen, _ := fields["listen"].(map[string]any)
	taken := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(listen)) {
		address, _ := listen[name].(string)
		_, port, err := net.SplitHostPort(address)
		if err != nil || address[0] == '/' {
			continue // a Unix socket, or none
		}
		if number, err := net.LookupPort("tcp", port); err != nil {
			all = errors.Join(all, fmt.Errorf("listen.%s: %q must have a port of at most 65535", name, address))
		} else if other := taken[address]; other != "" && number != 0 {
			all = errors.Join(all, fmt.Errorf("listen.%s: %q is also listen.%s: give each its own port", name, address, other))
		}
		taken[address] = name
	}
	return all
}
