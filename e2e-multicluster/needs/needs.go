//go:build linux

package needs

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"pentad.dev/pentad/process/suite"
)

// room is what a run writes into the temporary folder, with some to spare.
const room = 2 << 30

// Run runs tests where the machine has everything and also is nil, and returns the exit status of their process.
func Run(tests func() int, also ...error) int {
	return Unless(Denied(), errors.Join(append([]error{Missing()}, also...)...), tests)
}

// Missing says what can be installed or given, and is not there.
func Missing() error {
	errs := []error{suite.Command("ip", "iproute2"), suite.Command("mkfs.ext4", "e2fsprogs"), suite.Command("mount", "mount")}
	var fs unix.Statfs_t
	if err := unix.Statfs(os.TempDir(), &fs); err != nil {
		errs = append(errs, fmt.Errorf("temporary folder %s: %w", os.TempDir(), err))
	} else if free := fs.Bavail * uint64(fs.Bsize); free < room {
		errs = append(errs, fmt.Errorf("%s has room for %d MiB, the servers' disks need %d: set TMPDIR to a folder with more",
			os.TempDir(), free>>20, uint64(room)>>20))
	}
	return errors.Join(errs...)
}

// Denied says what the kernel does not let this process do. Some containers in which CI runs have no such rights.
func Denied() error {
	if os.Geteuid() != 0 {
		return errors.New("this is not root: namespaces, mounts and tun devices need it")
	}
	var errs []error
	if tun, err := os.OpenFile("/dev/net/tun", os.O_RDWR, 0); err != nil {
		errs = append(errs, fmt.Errorf("no tun device: %w", err))
	} else {
		_ = tun.Close()
	}
	if err := loopDevice(); err != nil {
		errs = append(errs, fmt.Errorf("no loop device: %w", err))
	}
	return errors.Join(append(errs, Namespaces())...)
}

// loopDevice opens a free loop device, as mount does.
func loopDevice() error {
	control, err := os.OpenFile("/dev/loop-control", os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer control.Close()
	number, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err != nil {
		return err
	}
	device, err := os.OpenFile("/dev/loop"+strconv.Itoa(number), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return device.Close()
}

// Namespaces starts a process in the kinds of namespaces that tests need, and says why that fails.
func Namespaces() error {
	cmd := exec.Command("true")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("no network namespace can be made (a container needs CAP_SYS_ADMIN and CAP_NET_ADMIN): %w", err)
	}
	return nil
}
