package mysql

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"time"

	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// optionsLimit is how long the server's program may take to print its options.
const optionsLimit = 10 * time.Second

// options are the operator's values of the settings that the driver overrides at a start, and gives back later.
type options struct {
	initConnect string
	scheduler   bool
}

// startGuards returns the arguments with which the server starts without applications and without events. It never prevents a start.
func (d *Driver) startGuards(ctx context.Context) (args []string) {
	configured, err := d.readOptions(ctx)
	if err != nil {
		d.site.Log.Warn("the server's command fails with --help --verbose, so the member serves reads before it follows", "error", err)
		return nil
	}
	suspend := false
	err = d.note(func(n *notes) {
		suspend = configured.scheduler && n.Events.Granted
		n.Events.Suspended = suspend
	})
	if err == nil && suspend {
		args = append(args, "--event-scheduler=OFF")
	}
	return append(args, "--init-connect="+refuseLogin+configured.initConnect)
}

// readOptions asks the server's program, because only it knows all its option files. The other arguments keep it away from the data.
func (d *Driver) readOptions(ctx context.Context) (options, error) {
	ctx, cancel := context.WithTimeout(ctx, optionsLimit)
	defer cancel()
	args := slices.DeleteFunc(slices.Clone(d.site.Command[1:]), readOnlyArgument.MatchString)
	cmd := family.Command(ctx, nil, d.site.Command[0], slices.Concat(args, []string{
		"--datadir=" + d.site.Folder, "--aria-log-dir-path=" + d.site.Folder, "--skip-log-bin", "--help", "--verbose",
	})...)
	out, err := cmd.Output()
	configured, ok := parseOptions(string(out))
	if !ok {
		return configured, errors.Join(err, errors.New("its output has no table of options"))
	}
	d.ownStart.note(string(out))
	return configured, nil // the status may be an error for the options of plugins that only the real data directory names
}

// optionTable matches a table that is sorted by name. A value may have several lines.
var optionTable = regexp.MustCompile(`(?s)\nevent-scheduler +(\w+)\n.*?\ninit-connect +(.*)\ninit-file `)

func parseOptions(help string) (options, bool) {
	found := optionTable.FindStringSubmatch(help)
	if found == nil {
		return options{}, false
	}
	if found[2] == "(No default value)" {
		found[2] = ""
	}
	return options{initConnect: found[2], scheduler: found[1] == "ON"}, true
}
