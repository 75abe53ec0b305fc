package drill

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
)

// The resources that a center needs on one machine.
const (
	megabytesPerCenter = 300
	megabytesForShop   = 300
	filesNeeded        = 1024
	diskNeeded         = 500 // megabytes
)

// marker marks the folder of a drill, which the next drill may empty.
const marker = "PENTAD-DRILL"

// estateFolder returns the data folder of the drill's estate.
func estateFolder(data string) string { return filepath.Join(data, "estate") }

// checkMachine refuses to start a drill for which the machine has too few resources.
func checkMachine(cfg Config, shop bool) error {
	estate, err := dev.ReadEstate(cfg.Estate)
	if err != nil {
		return err
	}
	need := megabytesPerCenter * len(estate.Places())
	if shop {
		need += megabytesForShop
	}
	if have := memory("MemAvailable"); have > 0 && have < need {
		return fmt.Errorf(
			"memory: %d MB are available, but a drill with %d centers needs about %d MB",
			have,
			len(estate.Places()),
			need,
		)
	}
	if _, files, err := system.OpenFilesLimit(); err == nil && files < filesNeeded {
		return fmt.Errorf(
			"open files: a process may open %d, but a drill needs %d: raise the limit (ulimit -n)",
			files,
			filesNeeded,
		)
	}
	return nil
}

// memory returns a value from /proc/meminfo in megabytes, or 0 if it can't be read.
func memory(field string) int {
	text, err := system.ReadProc("meminfo")
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, field+":"); ok {
			kilobytes, _ := strconv.Atoi(strings.TrimSuffix(strings.TrimSpace(rest), " kB"))
			return kilobytes / 1024
		}
	}
	return 0
}

// freshFolder removes the files of an earlier drill, and refuses every other folder that is not empty.
func freshFolder(data string) error {
	entries, err := os.ReadDir(data)
	switch {
	case errors.Is(err, os.ErrNotExist):
	case err != nil:
		return &process.UsageError{Err: err}
	case len(entries) > 0:
		if _, err := os.Stat(filepath.Join(data, marker)); err != nil {
			return process.Usagef("data folder %s contains files that don't belong to a drill: use another folder, or empty it", data)
		}
		if err := inUse(data); err != nil {
			return err
		}
		for _, e := range entries {
			if err := os.RemoveAll(filepath.Join(data, e.Name())); err != nil {
				return err
			}
		}
	}
	if err := os.MkdirAll(data, 0o755); err != nil {
		return &process.UsageError{Err: err}
	}
	if disk, err := system.DiskOf(data); err == nil {
		if free := disk.Free >> 20; free < diskNeeded {
			return fmt.Errorf("data folder %s: the disk has %d MB free, but a drill needs %d MB", data, free, diskNeeded)
		}
	}
	return os.WriteFile(filepath.Join(data, marker), []byte("This folder is emptied by the next drill.\n"), 0o644)
}

// inUse refuses a folder that another running drill uses.
func inUse(data string) error {
	lock, err := os.OpenFile(filepath.Join(estateFolder(data), "LOCK"), os.O_RDWR, 0)
	if err != nil {
		return nil // it contains no estate
	}
	defer func() { _ = lock.Close() }()
	if err := system.TryLock(lock); err != nil {
		return process.Usagef("data folder %s: another drill uses it: wait until that has ended, or use another folder", data)
	}
	return nil
}

// thisMachine describes this machine for the report.
func thisMachine(processes int) report.Machine {
	return report.Machine{CPUs: runtime.NumCPU(), MemoryMB: memory("MemTotal"), Processes: processes, Kernel: system.Kernel()}
}
