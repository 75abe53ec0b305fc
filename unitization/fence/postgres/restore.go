package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"pentad.dev/pentad/process"
)

// A shared archive also has WAL that the store has lost, and timelines that don't continue this member's data. PostgreSQL would replay both.
// So the server's restore_command is a filter in the driver's directory, which calls the operator's command (rule 30 of stores). While the
// filter's file is missing, the server reads nothing from the archive.
const (
	filterName  = "restore-filter.sh"
	commandName = "restore-command.sh"
	// fetchPrefix begins the name of a file in pg_wal that the driver has fetched for itself.
	fetchPrefix = "pgsql_tmp.pentad-fetch."
	// fetchLimit is how long the operator's command may take for one file.
	fetchLimit = time.Minute
)

// filterScript refuses history files above a timeline, and each segment that reaches beyond the end of its timeline. The ends come from the
// driver, and from the newest history file, because each restart of the primary begins a timeline.
const filterScript = `case $1 in
*.history) [ $((0x${1%.*})) -le "$histories" ] || exit 1 ;;
*)
	number=${1#????????}
	timeline=${1%"$number"}
	end=$(((0x${number%????????} << 32) + (0x${number#????????} + 1) * size))
	for newest in pg_wal/*.history; do :; done
	{ echo "$ends"; cat "$newest" 2>/dev/null; } | while read -r parent at _; do
		[ "$parent" != $((0x$timeline)) ] || [ "$end" -le $(((0x${at%/*} << 32) + 0x${at#*/})) ] || exit 1
	done || exit 1 ;;
esac
command=${0%/*}/` + commandName + `
[ -s "$command" ] && . "$command"
`

func (d *Driver) ownFile(name string) string { return filepath.Join(d.site.Folder, name) }

func shellQuoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// restoreCommand returns the server's restore_command. A shell that can't open its script may exit with 127, which would end the server.
func (d *Driver) restoreCommand() string {
	path := strings.ReplaceAll(shellQuoted(d.ownFile(filterName)), "%", "%%")
	return fmt.Sprintf(`test -f %s && exec /bin/sh -c "$(cat %[1]s || echo false)" %[1]s %%f %%p %%r`, path)
}

// commandScript returns a script that runs a restore_command with its three arguments in place of %f, %p and %r.
func commandScript(command string) string {
	if command == "" {
		return ""
	}
	return "exec /bin/sh -c " + strings.NewReplacer("%%", "%", "%f", `'"$1"'`, "%p", `'"$2"'`, "%r", `'"$3"'`).Replace(shellQuoted(command)) + "\n"
}

// writeIfChanged replaces a private file unless it has the content already.
func writeIfChanged(path, content string) error {
	if old, err := os.ReadFile(path); err == nil && string(old) == content {
		return nil
	}
	return process.ReplaceFile(path, []byte(content), 0o600)
}

// readRestoreCommand copies the operator's restore_command from the server's configuration.
func (d *Driver) readRestoreCommand(ctx context.Context) error {
	command, err := d.configured(ctx, "restore_command")
	if err != nil {
		return err
	}
	d.editing.Lock()
	defer d.editing.Unlock()
	return writeIfChanged(d.ownFile(commandName), commandScript(command))
}

// restores reports whether the operator has set a restore_command.
func (d *Driver) restores() bool {
	info, err := os.Stat(d.ownFile(commandName))
	return err == nil && info.Size() > 0
}

// filter returns the script that admits the segments of a WAL, and the history files up to a timeline. If grows is false, the last timeline
// ends where the WAL ends now.
func filter(w *wal, grows bool, histories uint32) string {
	var ends strings.Builder
	for i, s := range w.spans {
		if i+1 < len(w.spans) {
			fmt.Fprintf(&ends, "%d %s\n", s.timeline, w.spans[i+1].begin)
		} else if !grows {
			fmt.Fprintf(&ends, "%d %s\n", s.timeline, w.end)
		}
	}
	return fmt.Sprintf("size=%d histories=%d ends='%s'\n%s", uint64(w.segmentSize), histories, &ends, filterScript)
}

// admitArchive lets the server restore the segments of a WAL that continues its own.
func (d *Driver) admitArchive(w *wal, grows bool) error {
	return writeIfChanged(d.ownFile(filterName), filter(w, grows, 0))
}

// blockArchive makes each further call of the server's restore_command fail. It works on a full disk.
func (d *Driver) blockArchive() error {
	if err := os.Remove(d.ownFile(filterName)); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return syncFolder(d.site.Folder)
}

// prepareArchive runs before each start. Only a restored backup reads the archive before it was compared, because it can't answer without.
func (d *Driver) prepareArchive(ctx context.Context, found control) error {
	if !d.fencing.Load() {
		if err := d.readRestoreCommand(ctx); err != nil {
			d.site.Log.Warn("can't read restore_command, so the member keeps the previous one", "error", err)
		}
	}
	if d.notes.read().FromBackup {
		return writeIfChanged(d.ownFile(filterName), filter(&wal{}, true, found.timeline))
	}
	if err := d.blockArchive(); err != nil || d.data.has(backupLabel) {
		return err
	}
	reached, err := d.reachedTimeline(ctx, found)
	if err != nil {
		return err
	}
	return d.dropTimelinesAfter(reached)
}

// fetch runs the operator's restore_command, and reports whether it has delivered the file. If so, it calls use with a temporary copy. use may
// be nil. As for PostgreSQL, a status from 1 to 125 means that the archive lacks the file.
func (d *Driver) fetch(ctx context.Context, name string, use func(path string)) (bool, error) {
	if !d.restores() {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, fetchLimit)
	defer cancel()
	into := filepath.Join(walFolder, fetchPrefix+name)
	_ = os.Remove(d.data.path(into)) // a killed keeper may have left it
	defer os.Remove(d.data.path(into))
	// A command may delete the files before %r, so it gets the lowest name.
	cmd := exec.CommandContext(ctx, "/bin/sh", d.ownFile(commandName), name, into, strings.Repeat("0", segmentNameSize))
	cmd.Dir = string(d.data)
	if err := run(cmd, nil, nil, nil); err != nil {
		// The command's output may have secrets.
		if code := cmd.ProcessState.ExitCode(); code < 1 || code > 125 {
			return false, errors.Join(fmt.Errorf("restore_command has failed for %s (%v)", name, cmd.ProcessState), ctx.Err())
		}
		return false, nil
	}
	found := d.data.has(into)
	if found && use != nil {
		use(d.data.path(into))
	}
	return found, nil
}
