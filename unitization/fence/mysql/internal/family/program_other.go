//go:build !linux

package family

import (
	"syscall"

	"pentad.dev/pentad/internal/foundation/system"
)

// childAttributes give a program its own process group.
func childAttributes() *syscall.SysProcAttr { return system.InGroup(0) }
