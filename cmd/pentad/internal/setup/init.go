package setup

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/process"
)

// none answers a question whose field is optional.
const none = "none"

// question is one flag of pentad setup init.
type question struct {
	flag, text string
	// usual returns the default from the earlier answers. It is nil if there is none.
	usual func(replies) string
}

// replies has the answers by the names of their flags.
type replies map[string]string

var questions = []question{
	{"domain", "A DNS name for the whole estate, such as example.com", nil},
	{"home", "The region in which the application runs today, as in east: e1=10.1.0.5 e2=10.1.0.6", nil},
	{"standby", "The region that takes over, in the same form", nil},
	{"arbiter", "A third region with one small machine, which only votes", nil},
	{"application", "The application's name", nil},
	{"machines", "Its machines in both regions", func(r replies) string { return r.machine("home", 0) + " " + r.machine("standby", 0) }},
	{"unit", "Its systemd unit", func(r replies) string { return r["application"] + ".service" }},
	{"port", "Its HTTP port", nil},
	{"health", "The path of its health check, or none", func(replies) string { return none }},
	{"host", "The host name that its users know", func(r replies) string { return r["application"] + "." + r["domain"] }},
	{"state", "What it keeps outside its database, such as uploads or sessions in files; separate several by ; or answer none", nil},
	{"type", "Its database: postgres or mariadb", func(replies) string { return setup.Postgres }},
	{"primary", "The database's machine", func(r replies) string { return r.machine("home", -1) }},
	{"replica", "The machine for its standby", func(r replies) string { return r.machine("standby", -1) }},
}

func newInitCommand() *cobra.Command {
	var path string
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Write a setup file from a few questions or flags",
		Long: `Write a setup file for one application and its database. The command asks for everything that no flag says. With --yes, it asks
nothing, and takes the usual answers.`,
		Example: `  pentad setup init --yes --domain example.com --application gitea --port 3000 --state repositories \
    --home 'east: e1=10.1.0.5 e2=10.1.0.6' --standby 'west: w1=10.2.0.5 w2=10.2.0.6' --arbiter 'north: n1=10.3.0.5'`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := os.Stat(path); err == nil {
				return process.Usagef("%s exists: edit it, or name another file with --file", path)
			}
			answers, err := ask(cmd)
			if err != nil {
				return err
			}

			text := answers.file()
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				return &process.UsageError{Err: err}
			}

			// The file stays even if it is wrong, because correcting it is quicker than answering again.
			file := &setup.File{}
			if err = process.ParseConfig(path, []byte(text), file); err == nil {
				_, err = setup.NewLayout(file, setup.History{})
			}
			if err != nil {
				return process.Usagef("wrote %s, but you must correct it: %w", path, err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "\n%s\nWrote %s. Now run `pentad setup`.\n", text, path)
			return nil
		},
	}

	fileFlag(cmd, &path)
	cmd.Flags().Bool("yes", false, "ask nothing, and take the usual answers")
	for _, q := range questions {
		cmd.Flags().String(q.flag, "", strings.ToLower(q.text[:1])+q.text[1:])
	}
	return cmd
}

// ask takes each answer from its flag, or else from the terminal.
func ask(cmd *cobra.Command) (replies, error) {
	yes, _ := cmd.Flags().GetBool("yes")
	answers, input := replies{}, bufio.NewReader(io.LimitReader(cmd.InOrStdin(), 1<<20))

	for _, q := range questions {
		usual, prompt := "", q.text
		if q.usual != nil {
			usual = q.usual(answers)
			prompt += " [" + usual + "]"
		}

		answer, _ := cmd.Flags().GetString(q.flag)
		for ended := yes; answer == "" && !ended; {
			fmt.Fprintf(cmd.OutOrStdout(), "%s\n> ", prompt)
			line, err := readLine(cmd.Context(), input)
			answer, ended = cmp.Or(line, usual), err != nil
		}

		if answers[q.flag] = strings.TrimSpace(cmp.Or(answer, usual)); answers[q.flag] == "" || cmd.Context().Err() != nil {
			return nil, process.Usagef("--%s is required: %s", q.flag, strings.ToLower(q.text[:1])+q.text[1:])
		}
	}
	return answers, nil
}

// readLine also returns when ctx ends. The read itself can't be cancelled, and ends with the process.
func readLine(ctx context.Context, input *bufio.Reader) (string, error) {
	var line string
	read := make(chan error, 1)
	go func() {
		var err error
		line, err = input.ReadString('\n')
		read <- err
	}()

	select {
	case err := <-read:
		return strings.TrimSpace(strings.TrimPrefix(line, "\ufeff")), err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// words splits an answer at spaces and commas.
func words(answer string) []string { return strings.Fields(strings.ReplaceAll(answer, ",", " ")) }

// region returns the name of a region, and its machines as pairs of a name and an address.
func (r replies) region(flag string) (name string, machines [][2]string) {
	name, rest, _ := strings.Cut(r[flag], ":")
	for _, word := range words(rest) {
		machine, address, _ := strings.Cut(word, "=")
		machines = append(machines, [2]string{machine, address})
	}
	return strings.TrimSpace(name), machines
}

// machine returns the name of a region's first machine for the index 0, and of its last for -1.
func (r replies) machine(flag string, index int) string {
	_, machines := r.region(flag)
	if len(machines) == 0 {
		return ""
	}
	return machines[(index+len(machines))%len(machines)][0]
}

// file returns the setup file.
func (r replies) file() string {
	var b strings.Builder
	line := func(format string, values ...string) {
		var args []any
		for _, value := range values {
			args = append(args, scalar(value))
		}
		fmt.Fprintf(&b, format+"\n", args...)
	}

	line("domain: %s\nregions:", r["domain"])
	for _, flag := range []string{"home", "standby", "arbiter"} {
		name, machines := r.region(flag)
		var pairs []string
		for _, m := range machines {
			pairs = append(pairs, scalar(m[0])+": "+scalar(m[1]))
		}
		fmt.Fprintf(&b, "  %s: {machines: {%s}%s}\n", scalar(name), strings.Join(pairs, ", "),
			map[string]string{"arbiter": ", arbiter: true"}[flag])
	}

	name := r["application"]
	line("databases:\n  %s: {type: %s, primary: %s, standbys: [%s]}", name, r["type"], r["primary"], r["replica"])
	line("applications:\n  %s:\n    database: %s\n    unit: %s", name, name, r["unit"])
	fmt.Fprintf(&b, "    machines: [%s]\n", list(words(r["machines"]), ""))
	port := scalar(r["port"])
	if n, err := strconv.Atoi(r["port"]); err == nil {
		port = strconv.Itoa(n)
	}
	fmt.Fprintf(&b, "    port: %s\n    host: %s\n", port, scalar(r["host"]))
	if r["health"] != none {
		line("    health: %s", r["health"])
	}

	var state []string
	if r["state"] != none {
		state = strings.FieldsFunc(r["state"], func(c rune) bool { return c == ';' })
	}
	fmt.Fprintf(&b, "    state: [%s]\n", list(state, "name"))
	return b.String()
}

// list joins scalars. With a field, each becomes an object with that field.
func list(values []string, field string) string {
	var items []string
	for _, value := range values {
		item := scalar(strings.TrimSpace(value))
		if field != "" {
			item = "{" + field + ": " + item + "}"
		}
		items = append(items, item)
	}
	return strings.Join(items, ", ")
}

// scalar quotes a value unless YAML reads it as it is typed.
func scalar(value string) string {
	var read any
	err := yamlfile.Default().Unmarshal([]byte(value), &read)
	if err != nil || read != value || strings.Trim(value, "abcdefghijklmnopqrstuvwxyz0123456789./_-") != "" {
		return strconv.Quote(value)
	}
	return value
}
