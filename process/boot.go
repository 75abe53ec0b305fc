package process

import (
	"os"
	"strings"
)

// BootID identifies this start of the machine. Containers share it with their machine. It is empty if the system doesn't tell.
func BootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}
