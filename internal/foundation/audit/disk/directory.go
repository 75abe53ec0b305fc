// Package disk keeps records of the audit trail in files, one record in each line.
package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"pentad.dev/pentad/internal/foundation/audit"
)

const (
	// FileSize is the size in bytes at which a Directory begins its next file. One answer of the API holds a whole file.
	FileSize = 1 << 20
	// nameFormat has the position of a file's first record, so names sort like records.
	nameFormat = "%010d-%012d.jsonl"
)

// Directory is a server's copy of the trail. One goroutine may call Copy, while others read.
type Directory struct {
	Path string
	// Keep is the number of files that stay.
	Keep int

	// current is the file that grows. It is empty until the directory was read, and again after an error.
	current string
	size    int64
	last    audit.Position
}

// Start returns the position of the first record in the file with this name, or the zero Position for any other name.
func Start(name string) (p audit.Position) {
	if _, err := fmt.Sscanf(name, nameFormat, &p.Incarnation, &p.Sequence); err != nil || name != nameOf(p) {
		return audit.Position{}
	}
	return p
}

func nameOf(p audit.Position) string { return fmt.Sprintf(nameFormat, p.Incarnation, p.Sequence) }

func (d *Directory) names() (names []string, err error) {
	entries, err := os.ReadDir(d.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		if Start(entry.Name()).Sequence > 0 {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// Copy appends the records that the files lack. It returns the sequence of the last record in the files, and how many records it had to
// skip because the trail no longer has them.
func (d *Directory) Copy(trail audit.Trail) (copied, skipped uint64, err error) {
	if d.current == "" {
		err = d.resume()
	}
	before := d.last
	for lines := trail.After(d.last); err == nil && len(lines) > 0; {
		lines, err = d.write(lines)
	}
	if err != nil {
		d.current = ""
	}
	if d.last != before && before.Sequence > 0 && trail.Oldest() > before.Sequence {
		skipped = trail.Oldest() - before.Sequence - 1
	}
	return d.last.Sequence, skipped, err
}

// resume finds the end of the files, and removes the unfinished line that a crash or a full disk may have left.
func (d *Directory) resume() error {
	names, err := d.names()
	if err != nil {
		return err
	}
	if len(names) == 0 {
		d.last = audit.Position{}
		return nil
	}
	name := names[len(names)-1]
	path := filepath.Join(d.Path, name)
	last, size, err := Last(path)
	if err != nil {
		return err
	}
	if last.Sequence == 0 {
		last.Position = Start(name)
		last.Sequence--
	}
	d.current, d.size, d.last = path, size, last.Position
	return os.Truncate(path, size)
}

// write fills one file, and returns the remaining lines.
func (d *Directory) write(lines []string) (rest []string, err error) {
	if d.current == "" || d.size >= FileSize {
		if err := d.makeRoom(); err != nil {
			return nil, err
		}
		first, _ := audit.Parse(lines[0]) // a damaged record is copied too, as evidence
		d.current, d.size = filepath.Join(d.Path, nameOf(first.Position)), 0
	}
	n := 0
	for ; n < len(lines) && d.size < FileSize; n++ {
		d.size += int64(len(lines[n])) + 1
	}
	if err := Append(d.current, lines[:n]); err != nil {
		return nil, err
	}
	last, _ := audit.Parse(lines[n-1])
	d.last = last.Position
	return lines[n:], nil
}

// makeRoom deletes the oldest files, so that one more fits.
func (d *Directory) makeRoom() error {
	if err := os.MkdirAll(d.Path, 0o700); err != nil {
		return err
	}
	names, err := d.names()
	for ; err == nil && len(names) >= d.Keep; names = names[1:] {
		err = os.Remove(filepath.Join(d.Path, names[0]))
	}
	return err
}

// Next returns the first file whose name sorts after the given one, with its lines unchecked. The name is empty if there is none.
func (d *Directory) Next(after string) (name string, lines []string, err error) {
	names, err := d.names()
	i := slices.IndexFunc(names, func(name string) bool { return name > after })
	if err != nil || i < 0 {
		return "", nil, err
	}
	_, err = Scan(filepath.Join(d.Path, names[i]), func(line string) { lines = append(lines, line) })
	return names[i], lines, err
}

// Between returns the intact records after a cursor and below a sequence, from the first file that has any.
func (d *Directory) Between(cursor audit.Position, below uint64) (lines []string, err error) {
	names, err := d.names()
	for i := 0; err == nil && len(lines) == 0 && i < len(names) && Start(names[i]).Sequence < below; i++ {
		if i+1 < len(names) && !Start(names[i+1]).After(cursor) {
			continue
		}
		_, err = Scan(filepath.Join(d.Path, names[i]), func(line string) {
			if r, err := audit.Parse(line); err == nil && r.After(cursor) && r.Sequence < below {
				lines = append(lines, line)
			}
		})
	}
	return lines, err
}
