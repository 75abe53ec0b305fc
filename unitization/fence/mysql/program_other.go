//go:build !linux

package mysql

import "syscall"

// childAttributes give a program its own process group.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
