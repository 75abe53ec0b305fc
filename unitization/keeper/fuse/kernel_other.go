//go:build !linux

package fuse

import (
	"os"
	"runtime"
	"syscall"
	"time"

	"pentad.dev/pentad/process"
)

// supported makes New fail, so no Fuse calls the other functions of this file.
func supported() error {
	return process.Usagef("a keeper can run a database server only on Linux, and this is %s", runtime.GOOS)
}

func bootTime() time.Duration                              { return 0 }
func openProgram(string) (*os.File, error)                 { return nil, supported() }
func childAttributes(bool) *syscall.SysProcAttr            { return nil }
func serverAttributes(syscall.Signal) *syscall.SysProcAttr { return nil }
func hasCapabilities(string) bool                          { return false }
func closeOnExec(int)                                      {}
func sessionOf(int) (int, error)                           { return 0, supported() }

// Init returns at once, because only a Linux container runs the fuse as process 1.
func Init() {}
