//go:build !linux

package conformance

import "syscall"

// endsWithParent does nothing, because only Linux signals a process when its parent dies.
func endsWithParent(syscall.Signal) *syscall.SysProcAttr { return nil }
