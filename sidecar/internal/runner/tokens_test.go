package runner

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"pentad.dev/pentad/sidecar/primary"
)

func TestOnlyANewerTokenWithoutAPermitStopsAProgram(t *testing.T) {
	dir, store := t.TempDir(), primary.Store{Name: "orders"}
	for _, c := range []struct {
		when             string
		token            int
		hasPermit, stops bool
	}{
		{"before the first permit", 3, false, false},
		{"with a permit", 3, true, false},
		{"after a failover within the cell", 4, true, false},
		{"without servers", 4, false, false},
		{"after a failover without this cell", 5, false, true},
		{"with a permit again", 5, true, false},
	} {
		saved := fmt.Appendf(nil, `{"token": "%d", "members": [{"name": "a", "address": "a:5432", "keeper": "a:7460"}]}`, c.token)
		if err := os.WriteFile(filepath.Join(dir, "store-"+store.Label()+".json"), saved, 0o600); err != nil {
			t.Fatal(err)
		}

		restarted := &Tokens{Dir: dir, Stores: []primary.Store{store}}
		if why := restarted.superseded(c.hasPermit); (why != "") != c.stops {
			t.Errorf("%s: got %q, want a stop: %t", c.when, why, c.stops)
		}
	}
}
