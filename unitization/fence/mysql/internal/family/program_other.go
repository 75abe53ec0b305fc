//go:build !linux

package family

import "syscall"

// childAttributes give a program its own process group.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
