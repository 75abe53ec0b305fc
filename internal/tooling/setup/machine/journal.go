package machine

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/process"
)

const (
	stateDir    = "/var/lib/pentad-setup"
	journalFile = stateDir + "/journal.json"
)

// journal records what was installed, and how the machine was before. It is written before the first change.
type journal struct {
	Machine setup.Machine `json:"machine"`
	// Servers has the database servers by the names of their databases, and Units the applications' units by the names of these.
	Servers map[string]*server      `json:"servers"`
	Units   map[string]*unitHistory `json:"units"`
	// Removing says that a removal has passed its checks.
	Removing bool `json:"removing,omitempty"`
}

// unitHistory is the state of an application's unit before the installation.
type unitHistory struct {
	Active  bool `json:"active"`
	Enabled bool `json:"enabled"`
}

// Installed reports whether pentad setup has installed anything on this machine, as far as this user can see.
func Installed() bool { return exists(stateDir) }

// readJournal returns an empty journal if there is none.
func readJournal() (*journal, error) {
	j := &journal{Servers: map[string]*server{}, Units: map[string]*unitHistory{}}

	data, err := os.ReadFile(journalFile)
	if errors.Is(err, fs.ErrNotExist) {
		return j, nil
	}
	if err == nil {
		err = json.Unmarshal(data, j)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", journalFile, err)
	}
	return j, nil
}

func (j *journal) encode() []byte {
	data, _ := json.MarshalIndent(j, "", "  ") // its types can always be encoded
	return data
}

func (j *journal) save() error { return process.ReplaceFile(journalFile, j.encode(), 0o600) }

// mark names a step whose result can't be read from the machine, such as a restart with new files. Its file has a digest of what the step
// has put into effect.
type mark string

func (m mark) path() string { return filepath.Join(stateDir, "done-"+string(m)) }

func (m mark) is(digest string) bool {
	data, err := os.ReadFile(m.path())
	return err == nil && string(data) == digest
}

func (m mark) set(digest string) error { return process.ReplaceFile(m.path(), []byte(digest), 0o600) }

func (m mark) clear() error { return os.RemoveAll(m.path()) }

func digestOf(parts ...[]byte) string {
	sum := sha256.New()
	for _, part := range parts {
		fmt.Fprintf(sum, "%d:%s", len(part), part)
	}
	return hex.EncodeToString(sum.Sum(nil))
}
