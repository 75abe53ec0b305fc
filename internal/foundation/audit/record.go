// Package audit defines the records of the audit trail, chains them by their hashes, and verifies them. It does no I/O. See DESIGN.md.
package audit

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

const (
	// Level is the level of the estate at which the trail begins.
	Level = 5
	// MaxLine is above the size of any record, in bytes.
	MaxLine = 1 << 20
	// Restore is the verb of the record that begins a new incarnation.
	Restore = "restore"

	hashField = `,"hash":"`
)

// Position orders records. A restore repeats the sequences after its backup, but in a higher incarnation.
type Position struct {
	Sequence    uint64 `json:"sequence"`
	Incarnation uint64 `json:"incarnation"`
}

// Compare returns a negative number if p is before q, and a positive one if it is after q.
func (p Position) Compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Incarnation, q.Incarnation), cmp.Compare(p.Sequence, q.Sequence))
}

// After reports whether p is after a reader's cursor. A cursor without an incarnation compares only sequences.
func (p Position) After(cursor Position) bool {
	cursor.Incarnation = cmp.Or(cursor.Incarnation, p.Incarnation)
	return p.Compare(cursor) > 0
}

// Record is one accepted command. Every replica encodes it, so a change to its JSON needs a new level.
type Record struct {
	Position
	// Time is from the clock of the server that proposed the command.
	Time time.Time `json:"time"`
	// User is empty for a restore, which doesn't go through the API.
	User         string   `json:"user,omitempty"`
	Groups       []string `json:"groups,omitempty"`
	Impersonated string   `json:"impersonated,omitempty"`
	Verb         string   `json:"verb"`
	Kind         string   `json:"kind,omitempty"`
	Name         string   `json:"name,omitempty"`
	Revision     uint64   `json:"revision,string"`
	Reason       string   `json:"reason,omitempty"`
	// BreakGlass is the reason of the user's break-glass, if one was active.
	BreakGlass string `json:"breakGlass,omitempty"`
	// Diff has a line for each changed field, or the parameters of a decision.
	Diff     string `json:"diff,omitempty"`
	Previous string `json:"previous"`
	// Hash is the SHA-256 of the record's line, up to the comma before this field.
	Hash string `json:"hash,omitempty"`
}

// Head returns SEQUENCE:HASH, which identifies the trail up to r. It is empty for the zero Record.
func (r Record) Head() string {
	if r.Sequence == 0 {
		return ""
	}
	return fmt.Sprintf("%d:%s", r.Sequence, r.Hash)
}

// Follows reports whether r comes directly after previous. The first record follows the zero Record.
func (r Record) Follows(previous Record) bool {
	return r.Sequence == previous.Sequence+1 && r.Previous == previous.Hash
}

// seal sets the record's hash and returns its line.
func (r *Record) seal() string {
	r.Hash = ""
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(r); err != nil { // only for a year after 9999, which no command has
		panic(fmt.Sprintf("audit: encode record %d: %v", r.Sequence, err))
	}
	content := bytes.TrimSuffix(out.Bytes(), []byte("}\n"))
	r.Hash = hashOf(content)
	return string(content) + hashField + r.Hash + `"}`
}

func hashOf(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}

// Parse decodes a line and checks its hash. With an error, the Record has what could be read.
func Parse(line string) (r Record, err error) {
	if json.Unmarshal([]byte(line), &r) != nil || r.Sequence == 0 {
		return r, errors.New("a line is not a record")
	}
	if content, ok := strings.CutSuffix(line, hashField+r.Hash+`"}`); !ok || hashOf([]byte(content)) != r.Hash {
		return r, fmt.Errorf("record %d does not match its hash", r.Sequence)
	}
	return r, nil
}

// ParseAll is Parse for many lines. It stops at the first error.
func ParseAll(lines []string) ([]Record, error) {
	records := make([]Record, 0, len(lines))
	for _, line := range lines {
		r, err := Parse(line)
		if err != nil {
			return records, fmt.Errorf("%w: run `pentad audit verify`", err)
		}
		records = append(records, r)
	}
	return records, nil
}
