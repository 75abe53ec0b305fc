package doctor

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/internal/control/checkup"
)

func newDiskCommand() *cobra.Command {
	return &cobra.Command{
		Use: "disk DIRECTORY", Short: "Measure a disk for pentad doctor machine", Hidden: true, Args: cli.ExactArgs("DIRECTORY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return json.NewEncoder(cmd.OutOrStdout()).Encode(checkup.MeasureDisk(args[0]))
		},
	}
}

// measureInChild measures a disk in another process, and doesn't wait for its end. A process that writes to a hanging disk can still
// print, but it can't exit, even if it is killed.
func measureInChild(directory string) (disk checkup.Disk, _ error) {
	self, err := os.Executable()
	if err != nil {
		return disk, err
	}
	child := exec.Command(self, "doctor", "disk", "--", directory)
	out, err := child.StdoutPipe()
	if err != nil {
		return disk, err
	}
	if err := child.Start(); err != nil {
		return disk, err
	}
	defer out.Close()
	if err := json.NewDecoder(out).Decode(&disk); err != nil {
		return disk, fmt.Errorf("read the measurement: %w", err)
	}
	return disk, child.Process.Release()
}

// unreadable returns the paths in the first two levels of a data directory that this user may not open. A command that ran as root
// leaves such files.
func unreadable(dir fs.FS) (paths []string) {
	_ = fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, walkErr error) error {
		if walkErr == nil && path != "lost+found" && (entry.IsDir() || entry.Type().IsRegular()) {
			if file, err := dir.Open(path); err == nil {
				_ = file.Close()
			} else if errors.Is(err, fs.ErrPermission) {
				paths = append(paths, path)
			}
			if entry.IsDir() && strings.Contains(path, "/") {
				return fs.SkipDir
			}
		}
		return nil
	})
	return paths
}
