//go:build !linux

package kind

import "syscall"

func childAttributes() *syscall.SysProcAttr { return nil }
