//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"k8s.io/klog/v2"

	"pentad.dev/pentad/internal/foundation/await"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/xds-relay/bootstrap/ipv4"
)

const (
	// patience limits each wait. It is long because the machine may be busy.
	patience = time.Minute
	lookEach = 20 * time.Millisecond
)

// compiled is the folder for the programs that tests compile.
var compiled string

func TestMain(m *testing.M) {
	klog.SetSlogLogger(slog.New(slog.DiscardHandler)) // client-go reports each connection that ends with a server
	ipv4.Register()
	var err error
	if compiled, err = os.MkdirTemp("", "pentad-callers-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(compiled)
	m.Run()
}

// executable returns the file that an environment variable names.
func executable(t testing.TB, variable string) string {
	t.Helper()
	path := os.Getenv(variable)
	if path == "" {
		suite.Need(t, fmt.Errorf("%s is not set: run make e2e-dataplanes", variable))
	}
	return path
}

// until tries until it succeeds.
var until = await.Poll{Within: patience, Every: lookEach}.MustSucceed
