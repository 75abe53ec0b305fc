//go:build !linux || portable

package keeper

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"pentad.dev/pentad/process"
)

func TestTheKeeperSaysThatItNeedsLinux(t *testing.T) {
	err := Serve(t.Context(), "missing.yaml", nil, slog.New(slog.DiscardHandler))
	if _, usage := errors.AsType[*process.UsageError](err); !usage || !strings.Contains(err.Error(), "the keeper needs Linux") {
		t.Errorf("got %v, want a usage error that names Linux", err)
	}
}
