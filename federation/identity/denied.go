package identity

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// maxDenied is the size limit of the file of denied identities, in bytes.
const maxDenied = 1 << 20

// deniable holds the roles that can be denied. "cluster" denies the agent, the relays and the pods of one cluster.
var deniable = []string{"cluster", string(RoleAgent), string(RoleRelay), string(RoleWorkload), string(RoleServer), string(RoleOperator)}

// deniedFile returns the path of the file of denied identities. It is next to the file of authorities, with the
// extension .deny: ca.deny for ca.crt.
func (f Files) deniedFile() string { return strings.TrimSuffix(f.CA, filepath.Ext(f.CA)) + ".deny" }

// readDenied reads the file again if it has changed. The file may be absent.
func (r *Register) readDenied(path string) error {
	info, err := os.Stat(path)
	at := time.Time{}
	switch {
	case err == nil:
		at = info.ModTime()
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	r.mu.Lock()
	same := at.Equal(r.deniedAt)
	r.mu.Unlock()
	if same {
		return nil
	}
	denied := map[string]bool{}
	if !at.IsZero() {
		if denied, err = loadDenied(path); err != nil {
			return err
		}
	}
	r.mu.Lock()
	r.denied, r.deniedAt, r.lockedOut = denied, at, nil
	r.mu.Unlock()
	r.endRevoked()
	return nil
}

func loadDenied(path string) (map[string]bool, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxDenied+1))
	if err != nil {
		return nil, err
	}
	denied, err := parseDenied(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return denied, nil
}

// parseDenied reads one identity per line, such as agent/hz-a-vm. It ignores empty lines and lines that begin with #.
func parseDenied(data []byte) (map[string]bool, error) {
	switch {
	case len(data) > maxDenied:
		return nil, fmt.Errorf("it must have at most %d bytes", maxDenied)
	case bytes.HasPrefix(data, []byte("\xff\xfe")), bytes.HasPrefix(data, []byte("\xfe\xff")):
		return nil, errors.New("it is saved as UTF-16: save it as UTF-8, or as plain text")
	}
	data = bytes.ReplaceAll(bytes.TrimPrefix(data, []byte("\xef\xbb\xbf")), []byte("\r"), []byte("\n"))
	denied := map[string]bool{}
	lines := bufio.NewScanner(bytes.NewReader(data))
	lines.Buffer(nil, maxDenied+1)
	for lines.Scan() {
		line := strings.TrimSpace(lines.Text())
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if role, name, _ := strings.Cut(line, "/"); name == "" || !slices.Contains(deniable, role) || strings.ContainsAny(line, " \t") {
			return nil, fmt.Errorf("%.80q: each line must be one identity, such as agent/hz-a-vm, with one of the roles %s",
				line, strings.Join(deniable, ", "))
		}
		denied[line] = true
	}
	return denied, lines.Err()
}
