//go:build !linux || portable

package kind

import "syscall"

func childAttributes() *syscall.SysProcAttr { return nil }
