package system

import (
	"errors"
	"os"
	"syscall"
)

// Only commands that have passed NeedUnix use the names in this file. Their packages must still compile, because other commands
// check their configurations.

const (
	SIGSTOP = syscall.Signal(-1)
	SIGCONT = syscall.Signal(-2)
)

func Kill(int, syscall.Signal) error         { return errors.ErrUnsupported }
func InGroup(int) *syscall.SysProcAttr       { return nil }
func AsUser(*User) *syscall.SysProcAttr      { return nil }
func Become(User, ...int) error              { return errors.ErrUnsupported }
func OpenFilesLimit() (_, _ uint64, _ error) { return 0, 0, errors.ErrUnsupported }
func PeerUser(uintptr) (uint32, error)       { return 0, errors.ErrUnsupported }
func RecordLockHolder(*os.File) (int, bool)  { return 0, false }
func CheckWritable(string) error             { return errors.ErrUnsupported }
func FileID(string) (_, _ uint64, _ error)   { return 0, 0, errors.ErrUnsupported }
func DiskOf(string) (Disk, error)            { return Disk{}, errors.ErrUnsupported }
func Exchange(_, _ string) error             { return errors.ErrUnsupported }
