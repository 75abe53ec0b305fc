package daemon

import (
	"log/slog"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/sidecar"
)

// NewSidecarCommand returns pentad sidecar.
func NewSidecarCommand() *cobra.Command {
	return processCommand("sidecar", "Run a sidecar: it gives the data planes of one workload xDS and their certificate on a Unix socket, and can guard its writes",
		func(config sidecar.Config, log *slog.Logger) (*sidecar.Sidecar, error) {
			return sidecar.New(config, log)
		})
}
