package cli

import (
	"log/slog"
	"os"

	"pentad.dev/pentad/process"
)

// NewLogger returns a logger that writes to standard error. level is the value of --log-level.
func NewLogger(level string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, process.Usagef("--log-level: %q is not one of debug, info, warn, error", level)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: l})), nil
}
