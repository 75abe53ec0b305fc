package runner

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar/primary"
)

// tokensFile has the fencing token of each store at the cell's last valid permit.
const tokensFile = "permitted-tokens.json"

// Tokens notices that a store has moved on while the cell had no permit. With isolation Keep, that is the only sign that another cell may
// be active. It reads the files of the forwarders, which may run in another process.
type Tokens struct {
	// Dir is the sidecar's data directory.
	Dir    string
	Stores []primary.Store

	permitted map[string]uint64
}

// superseded returns why the program must stop, or an empty string.
func (t *Tokens) superseded(hasPermit bool) string {
	path := filepath.Join(t.Dir, tokensFile)
	if t.permitted == nil {
		data, _ := os.ReadFile(path)
		if json.Unmarshal(data, &t.permitted) != nil || t.permitted == nil { // without the file, nothing is known to be newer
			t.permitted = map[string]uint64{}
		}
	}

	now := map[string]uint64{}
	for _, store := range t.Stores {
		token := store.SavedToken(t.Dir)
		if before, known := t.permitted[store.Label()]; known && token > before && !hasPermit {
			return fmt.Sprintf("it has no permit, and store %s has a newer fencing token", store.Name)
		}
		now[store.Label()] = token
	}

	if hasPermit && !maps.Equal(now, t.permitted) {
		t.permitted = now
		data, _ := json.Marshal(now)               // numbers can always be encoded
		_ = process.ReplaceFile(path, data, 0o644) // only a restart without a permit needs the file
	}
	return ""
}
