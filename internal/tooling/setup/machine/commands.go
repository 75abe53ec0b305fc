package machine

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// commandTimeout allows for a database that stops slowly.
const commandTimeout = 20 * time.Minute

// command is a program of this machine. Secrets go into input or env, because every user can read args.
type command struct {
	args  []string
	input string
	env   []string
	// user runs it. Empty: root.
	user string
}

// run returns the standard output without its last line break. An error has what the program has written.
func (c command) run(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()

	args := c.args
	if c.user != "" {
		args = append([]string{"runuser", "-u", c.user, "--"}, args...)
	}

	var out, complaint bytes.Buffer
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Env = "/", append(append(os.Environ(), "LC_ALL=C"), c.env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(c.input), &out, &complaint

	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s: %s", filepath.Base(c.args[0]), cmp.Or(strings.TrimSpace(complaint.String()), err.Error()))
	}
	return strings.TrimSuffix(out.String(), "\n"), nil
}

// systemctl runs one command for each of its arguments, such as "enable pentad-agent", and stops at the first failure.
func systemctl(ctx context.Context, commands ...string) error {
	for _, line := range commands {
		_, err := command{args: append([]string{"systemctl"}, strings.Fields(line)...)}.run(ctx)
		if verb, name, _ := strings.Cut(line, " "); err != nil && strings.HasSuffix(verb, "start") {
			return fmt.Errorf("%s has not started. %s", name, endOfLog(ctx, name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// endOfLog quotes a unit's last messages.
func endOfLog(ctx context.Context, name string) string {
	log, _ := command{args: []string{"journalctl", "--output", "cat", "--lines", "8", "--unit", name}}.run(context.WithoutCancel(ctx))
	return "Its log ends with:\n" + log
}

// unit has the properties of a systemd unit, as systemctl show prints them.
type unit map[string]string

// showUnit returns no properties if systemd doesn't answer.
func showUnit(ctx context.Context, name string) unit {
	out, _ := command{args: []string{"systemctl", "show", "--", name}}.run(ctx)

	u := unit{}
	for line := range strings.Lines(out) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		u[key] = value
	}
	return u
}

func (u unit) loaded() bool { return u["LoadState"] == "loaded" }

func (u unit) active() bool { return u["ActiveState"] == "active" }

func (u unit) enabled() bool { return u["UnitFileState"] == "enabled" }

// dropIn returns the path of setup's changes to a unit. The name sorts after those of other tools.
func dropIn(unit string) string { return "/etc/systemd/system/" + unit + ".d/zz-pentad.conf" }

// removeDropIn also removes its directory, if that is empty then.
func removeDropIn(unit string) error {
	err := os.RemoveAll(dropIn(unit))
	_ = os.Remove(filepath.Dir(dropIn(unit)))
	return err
}
