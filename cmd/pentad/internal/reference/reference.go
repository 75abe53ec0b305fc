// Package reference writes docs/reference/cli.md from the tree of commands. The page depends on nothing but that tree.
package reference

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
)

const head = `<!-- Generated from the commands in cmd/pentad by "make generate". Don't edit. -->

# Command line

Every command has the help on this page: ~pentad COMMAND --help~. A noun has ~list~ and ~show NAME~; plans and routes have ~explain~.

Every read takes ~-o json~ and ~-o yaml~, with the same fields and the same exit status as its text. Fields that hold a duration as a number count
nanoseconds. Exit status, unless a command says otherwise: 0 done, 1 failed, 2 a wrong command, flag, file or object (nothing was started or changed).
An object that doesn't exist gives 1 or 2, depending on the command.

These flags may stand before or after the command. Commands that work on local files ignore them; processes, ~relay clients~ and ~kubefed~
refuse them.
`

const olderHead = `
## Older spellings

These keep working, with the output that they had. The help doesn't list them. A service or a registry that is called ~list~ needs the present
spelling: ~pentad service show list~.

| older | now |
|---|---|
`

// Markdown returns the page.
func Markdown(root *cobra.Command) string {
	b := &strings.Builder{}
	b.WriteString(strings.ReplaceAll(head, "~", "`"))
	writeFlags(b, root.PersistentFlags())
	b.WriteString("\n| group | command | what it does |\n|---|---|---|\n")
	for _, group := range root.Groups() {
		title := group.ID
		for _, cmd := range shown(root, group.ID) {
			fmt.Fprintf(b, "| %s | [%s](#pentad-%[2]s) | %s |\n", title, cmd.Name(), cell(cmd.Short))
			title = ""
		}
	}
	for _, group := range root.Groups() {
		fmt.Fprintf(b, "\n## %s\n", group.ID)
		for _, cmd := range shown(root, group.ID) {
			writeCommand(b, cmd, "###")
		}
	}
	b.WriteString(strings.ReplaceAll(olderHead, "~", "`"))
	writeOlder(b, root)
	return b.String()
}

// shown returns the commands of a group that the help lists. Below the root, the group is empty.
func shown(parent *cobra.Command, group string) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(parent.Commands()), func(cmd *cobra.Command) bool { return cmd.Hidden || cmd.GroupID != group })
}

func writeCommand(b *strings.Builder, cmd *cobra.Command, heading string) {
	fmt.Fprintf(b, "\n%s %s\n\n", heading, cmd.CommandPath())
	if !cli.IsGroup(cmd) {
		fmt.Fprintf(b, "```\n%s %s\n```\n\n", cmd.Parent().CommandPath(), cmd.Use)
	}
	for i, paragraph := range strings.Split(cmp.Or(cmd.Long, cmd.Short+"."), "\n\n") {
		if i > 0 {
			b.WriteString("\n")
		}
		if strings.HasPrefix(paragraph, " ") || strings.Contains(paragraph, "\n  ") { // aligned by hand
			fmt.Fprintf(b, "```\n%s\n```\n", paragraph)
		} else {
			fmt.Fprintln(b, markup.Replace(paragraph))
		}
	}
	if cmd.Example != "" {
		fmt.Fprintf(b, "\n```sh%s\n```\n", strings.ReplaceAll("\n"+cmd.Example, "\n  ", "\n"))
	}
	writeFlags(b, cmd.LocalFlags())
	for _, below := range shown(cmd, "") {
		writeCommand(b, below, "####")
	}
}

func writeFlags(b *strings.Builder, flags *pflag.FlagSet) {
	titles := "\n| flag | default | meaning |\n|---|---|---|\n"
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		preset := ""
		if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue) {
			preset = "`" + f.DefValue + "`"
		}
		fmt.Fprintf(b, "%s| `%s` | %s | %s |\n", titles, strings.TrimSpace(spelling(f)+" "+value), preset, cell(usage))
		titles = ""
	})
}

func spelling(f *pflag.Flag) string {
	if f.Shorthand == "" {
		return "--" + f.Name
	}
	return "-" + f.Shorthand + ", --" + f.Name
}

// writeOlder writes a row for each older spelling of cmd, its flags, and the commands below it.
func writeOlder(b *strings.Builder, cmd *cobra.Command) {
	row := func(older, now string) { fmt.Fprintf(b, "| `%s` | `%s` |\n", older, now) }
	path := cmd.CommandPath()
	if now := cmd.Annotations[cli.NowAnnotation]; now != "" {
		row(path, "pentad "+now)
	}
	if older := cmd.Annotations[cli.ShortAnnotation]; older != "" {
		if strings.Contains(older, "[NAME]") {
			row(path, path+" list")
		}
		row(path+" NAME", path+" show NAME")
	}
	for _, alias := range cmd.Aliases {
		row(cmd.Parent().CommandPath()+" "+alias, path)
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		for _, now := range f.Annotations[cli.NowAnnotation] {
			row(path+" "+spelling(f), path+" --"+now)
		}
	})
	for _, below := range cmd.Commands() {
		writeOlder(b, below)
	}
}

// markup escapes the characters of a help text that Markdown would interpret.
var markup = strings.NewReplacer("*", `\*`, "<", `\<`, "$", `\$`)

func cell(text string) string { return strings.ReplaceAll(markup.Replace(text), "|", `\|`) }
